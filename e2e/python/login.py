"""A backend of the storm drill, on socketserver: login.py IP PORT QUEUE serial|parallel MILLISECONDS [PEM]

It behaves as node/login.js does. A serial server reads each request and logs its client in before it accepts the next
connection. An open WebSocket always has a thread of its own.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import http.client
import os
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
        time.sleep(float(MILLISECONDS) / 1000)
    accept = base64.b64encode(hashlib.sha1((headers["Sec-WebSocket-Key"] + GUID).encode()).digest()).decode()
    upgrade = f"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: {accept}"
    conn.sendall(f"HTTP/1.1 101 Switching Protocols\r\n{upgrade}\r\n\r\n".encode())
    return True


def converse(conn: socket.socket, stream: BinaryIO) -> None:
    """Reply to masked frames of up to 125 bytes until the WebSocket ends."""
    with conn, stream, contextlib.suppress(OSError):
        while len(head := stream.read(6)) == 6:
            opcode, mask = head[0] & 0x0F, head[2:]
            payload = bytes(b ^ mask[i % 4] for i, b in enumerate(stream.read(head[1] & 0x7F)))
            if opcode == PONG:
                continue
            opcode, payload = {PING: (PONG, payload), CLOSE: (CLOSE, payload)}.get(opcode, (TEXT, IP.encode()))
            conn.sendall(bytes([0x80 | opcode, len(payload)]) + payload)
            if opcode == CLOSE:
                return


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
            stream = conn.makefile("rb")
            if respond(conn, stream):
                threading.Thread(target=converse, args=(conn, stream), daemon=True).start()
                return
        conn.close()


threading.stack_size(256 << 10)
server = Server((IP, int(PORT)), socketserver.BaseRequestHandler)
if PEM:
    server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.tls.load_cert_chain(PEM[0])
os.write(1, b"listening\n")
server.serve_forever()
