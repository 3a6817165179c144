"""A slow reader, with package websockets at its defaults: congested.py URI MESSAGES BYTES_PER_SECOND

It closes once it has the messages and the answer to the library's own keepalive ping. Its output is that of node/congested.js.
"""

import asyncio
import contextlib
import hashlib
import json
import sys

from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed


def report(event, value=True):
    print(event, json.dumps(value), flush=True)


async def await_keepalive(ws):
    """The library has no event for the pong, but sets the latency. Without a pong it closes the connection."""
    for _ in range(600):
        if ws.latency > 0:
            report("pong")
            return
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(ws.recv(), 0.1)


async def main(uri, count, bytes_per_second):
    messages, size, digest = 0, 0, hashlib.sha256()
    async with connect(uri, proxy=None) as ws:  # the environment may name a proxy
        report("open")
        with contextlib.suppress(ConnectionClosed):
            for _ in range(count):
                data = await ws.recv()
                messages, size = messages + 1, size + len(data)
                digest.update(data)
                await asyncio.sleep(len(data) / bytes_per_second)
            await await_keepalive(ws)
    report("closed", {"code": ws.close_code, "received": {"messages": messages, "bytes": size, "digest": digest.hexdigest()}})


asyncio.run(main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
