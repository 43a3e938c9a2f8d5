# SPDX-License-Identifier: Apache-2.0
"""lossy_proxy.py PORT FLAG: prints its own port and relays to a node on 127.0.0.1.

If the file FLAG exists, the proxy removes it and closes the connection in place of the next put's
answer. If FLAG contains "rival", the node receives that put as another client would have sent it:
with the same value, but another expiry time."""
import asyncio
import contextlib
import sys
from pathlib import Path

from quorate._msgpack import pack, unpack

FLAG = Path(sys.argv[2])


def as_rival(frame: bytes) -> bytes:
    request, out = unpack(frame, 0)[0], bytearray()
    request[3][-1] |= {"expires_ms": 0, "ttl_ms": 0}
    pack(out, request)
    return out


async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Clients send one small request at a time."""
    answers, node = await asyncio.open_connection("127.0.0.1", int(sys.argv[1]))
    with contextlib.closing(writer), contextlib.closing(node):
        while request := await reader.read(1 << 16):
            is_lost = b"\xa3put" in request and FLAG.exists()
            node.write(as_rival(request) if is_lost and "rival" in FLAG.read_text() else request)
            answer = await answers.read(1 << 16)
            if is_lost:
                FLAG.unlink()
                return
            writer.write(answer)


async def main() -> None:
    server = await asyncio.start_server(relay, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


asyncio.run(main())
