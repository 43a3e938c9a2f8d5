# SPDX-License-Identifier: Apache-2.0
"""Real nodes, the network between them, and a proxy that can lose a reply."""
import asyncio
import contextlib
import functools
import os
import re
import signal
import subprocess
import sys
from asyncio.subprocess import PIPE, STDOUT
from pathlib import Path

import quorate

BIN, WORK = Path(os.environ["QUORATE_BIN"]), Path(os.environ["TMPDIR"])
IS_ISOLATED = "--isolated" in sys.argv  # This process has a network namespace of its own.
processes = []


async def spawn(*command, **options):
    processes.append(await asyncio.create_subprocess_exec(*map(str, command), cwd=WORK, **options))
    return processes[-1]


async def run(*command, text=""):
    process = await spawn(*command, stdin=PIPE if text else None, stdout=PIPE, stderr=STDOUT)
    out, _ = await process.communicate(text.encode() or None)
    assert process.returncode == 0, f"{command}: {out.decode()}"
    return out.decode()


async def eventually(call, *arguments, **options):
    """Repeats a call until it raises nothing."""
    deadline = asyncio.get_running_loop().time() + 90
    while True:
        try:
            return await call(*arguments, **options)
        except (AssertionError, OSError, quorate.Error):
            if asyncio.get_running_loop().time() > deadline:
                raise
        await asyncio.sleep(0.2)


def free_port():
    return int(subprocess.check_output(BIN / "../tests/system/free_port_main"))


async def make_bridge():
    await run("ip", "-batch", "-", text="link set lo up\n"
              "link add b0 address 02:00:00:00:00:64 type bridge\n"
              "address add 10.77.0.100/24 dev b0\nlink set b0 up\n")


@functools.cache
def knows_insecure(program):
    """The campaign also runs the previous release, which rejects that setting."""
    return b"--insecure" in subprocess.check_output([program, "--settings"])


class Node:
    program = BIN / "quorate-node"

    def __init__(self, name, host, ports=None):
        self.name, self.host, self.enter, self.settings = name, host, [], []
        ports = ports or {port: free_port() for port in ("listen", "peer", "gossip", "http")}
        self.addresses = {port: f"{host}:{number}" for port, number in ports.items()}

    async def isolate(self):
        """Gives the node a network namespace, and returns the ID of a process in it."""
        holder = await spawn("unshare", "--net", "sh", "-c", "echo; exec cat", stdin=PIPE,
                             stdout=PIPE)
        await holder.stdout.readline()
        self.enter = ["nsenter", "--net", "--target", holder.pid]
        return holder.pid

    async def plug(self):
        """Gives the node a network namespace on the bridge."""
        await run("ip", "-batch", "-", text=f"link add {self.name} type veth peer name e0 netns "
                  f"{await self.isolate()}\nlink set {self.name} master b0 up\n")
        await self.ip("link set lo up", f"address add {self.host}/24 dev e0", "link set e0 up")

    async def ip(self, *commands):
        await run(*self.enter, "ip", "-batch", "-", text="\n".join(commands) + "\n")

    async def cut(self, others):
        """Packets to the others go to a hardware address that does not exist."""
        await self.ip(*(f"neighbour replace {other.host} lladdr 02:00:00:00:00:ff dev e0"
                        for other in others))

    async def heal(self):
        await self.ip("neighbour flush dev e0 nud permanent")

    async def start(self):
        is_open = knows_insecure(self.program) and not any(
            str(setting).startswith("--secrets") for setting in self.settings)
        with open(WORK / f"{self.name}.log", "a") as log:
            self.process = await spawn(
                *self.enter, self.program, "--data", self.name, "--name", self.name,
                "--memory=32M", "--log-segment=256K", "--gossip-profile=local", *self.settings,
                *["--insecure=yes", "--http-hosts=many.test,up.test,slow.test"] * is_open,
                *(f"--{port}={address}" for port, address in self.addresses.items()), stderr=log)

    async def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        await self.process.wait()


class Proxy:
    """Relays both client ports of a node, and records the requests."""

    WRITE = re.compile(rb"^(POST|PUT|DELETE) |\xa3put|\xa6delete|\xa6expire|\xa3add")

    async def start(self, node):
        self.addresses, self.requests, self.connections = {}, bytearray(), 0
        self.doomed = {}  # keys whose next reply is lost; True: only that of a write
        for port in "listen", "http":
            server = await asyncio.start_server(
                lambda *ends, to=node.addresses[port]: self.relay(*ends, to), "127.0.0.1", 0,
                backlog=2048)
            self.addresses[port] = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        return self

    async def relay(self, requests, client, address):
        self.connections += 1
        replies, node = await asyncio.open_connection(*address.split(":"))
        is_doomed = False

        async def send_requests():
            nonlocal is_doomed
            with contextlib.closing(node):
                while data := await requests.read(1 << 16):
                    self.requests += data
                    for key, only_write in list(self.doomed.items()):
                        if key.encode() in data and (not only_write or self.WRITE.search(data)):
                            del self.doomed[key]
                            is_doomed = True
                    node.write(data)

        async def send_replies():
            with contextlib.closing(client):
                while (data := await replies.read(1 << 16)) and not is_doomed:
                    client.write(data)

        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.gather(send_requests(), send_replies(), return_exceptions=True)
