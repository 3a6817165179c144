"""Package websockets does what node/closing.js does: closing.py URI"""

import asyncio
import contextlib
import sys

from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed


async def main(uri):
    async with connect(uri, proxy=None) as ws:  # the environment may name a proxy
        with contextlib.suppress(ConnectionClosed):
            while (text := await ws.recv()) != "close":
                await ws.send(text)
    print("closed", flush=True)


asyncio.run(main(sys.argv[1]))
