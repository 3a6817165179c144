"""A backend of the storm drill, on socketserver: login.py IP PORT QUEUE serial|parallel MILLISECONDS [PEM]

It behaves as node/login.js does. A serial server reads each request and logs its client in before it accepts the next
connection. A parallel one does so on a thread for each client. One more thread serves all open WebSockets.
After SIGUSR1, a login takes no time.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import http.client
import os
import selectors
import signal
import socket
import socketserver
import ssl
import sys
import threading
import time
from typing import Any, BinaryIO

IP, PORT, QUEUE, MODE, MILLISECONDS, *PEM = sys.argv[1:]
GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455, section 1.3
TEXT, CLOSE, PING, PONG = 1, 8, 9, 10

websockets = selectors.EpollSelector()
hurried = threading.Event()


def respond(conn: socket.socket, stream: BinaryIO) -> bool:
    """Answer one request, and report whether it opened a WebSocket."""
    if not stream.readline():
        return False
    headers = http.client.parse_headers(stream)
    if "Sec-WebSocket-Key" not in headers:
        cookie = "" if "Cookie" in headers else f"Set-Cookie: session={conn.getpeername()[1]}\r\n"
        conn.sendall(f"HTTP/1.1 200 OK\r\nConnection: close\r\n{cookie}Content-Length: {len(IP)}\r\n\r\n{IP}".encode())
        return False
    if client := headers["X-Login"]:
        os.write(1, f"login {client}\n".encode())
        time.sleep(0 if hurried.is_set() else float(MILLISECONDS) / 1000)
    accept = base64.b64encode(hashlib.sha1((headers["Sec-WebSocket-Key"] + GUID).encode()).digest()).decode()
    upgrade = f"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: {accept}"
    conn.sendall(f"HTTP/1.1 101 Switching Protocols\r\n{upgrade}\r\n\r\n".encode())
    return True


def reply(conn: socket.socket, unread: bytearray) -> bool:
    """Reply to masked frames of up to 125 bytes, and report whether the WebSocket is still open."""
    data = conn.recv(4096)
    unread += data
    while len(unread) >= 6 and len(unread) >= (end := 6 + (unread[1] & 0x7F)):
        opcode = unread[0] & 0x0F
        payload = bytes(b ^ unread[2 + i % 4] for i, b in enumerate(unread[6:end]))
        del unread[:end]
        if opcode != PONG:
            opcode, payload = {PING: (PONG, payload), CLOSE: (CLOSE, payload)}.get(opcode, (TEXT, IP.encode()))
            conn.sendall(bytes([0x80 | opcode, len(payload)]) + payload)
        if opcode == CLOSE:
            return False
    return bool(data)


def serve_websockets() -> None:
    while True:
        for key, _ in websockets.select():
            conn, unread = key.data
            with contextlib.suppress(OSError):
                if reply(conn, unread):
                    continue
            websockets.unregister(conn)
            conn.close()


class Server(socketserver.TCPServer):
    allow_reuse_address = True
    request_queue_size = int(QUEUE)
    tls: ssl.SSLContext | None = None

    def process_request(self, request: Any, client_address: Any) -> None:
        if MODE == "serial":
            self.handshake(request)
        else:
            threading.Thread(target=self.handshake, args=(request,), daemon=True).start()

    def handshake(self, conn: socket.socket) -> None:
        with contextlib.suppress(OSError):
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self.tls:
                conn = self.tls.wrap_socket(conn, server_side=True)
            with conn.makefile("rb") as stream:
                upgraded = respond(conn, stream)
            if upgraded:
                websockets.register(conn, selectors.EVENT_READ, (conn, bytearray()))
                return
        conn.close()


signal.signal(signal.SIGUSR1, lambda *_: hurried.set())
threading.Thread(target=serve_websockets, daemon=True).start()
server = Server((IP, int(PORT)), socketserver.BaseRequestHandler)
if PEM:
    server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.tls.load_cert_chain(PEM[0])
os.write(1, b"listening\n")
server.serve_forever()
