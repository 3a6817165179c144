"""An echo server with compression, whose tickets at /room work once. It prints each handshake.

Usage: tornado_server.py IP PORT
"""

import asyncio
import sys

from tornado.web import Application, HTTPError
from tornado.websocket import WebSocketHandler

spent = set()


class Echo(WebSocketHandler):
    def prepare(self):
        ticket = self.request.uri
        print("handshake", ticket, flush=True)
        if ticket in spent and not ticket.startswith("/open"):
            raise HTTPError(403)
        spent.add(ticket)

    def get_compression_options(self):
        return {}

    def on_message(self, message):
        self.write_message(message)


async def main(ip, port):
    Application([(r"/room.*|/open.*", Echo)]).listen(port, ip)
    print("listening", flush=True)
    await asyncio.Event().wait()


asyncio.run(main(sys.argv[1], int(sys.argv[2])))
