# SPDX-License-Identifier: Apache-2.0
"""Faults between a client and a healthy node: name servers, addresses and slow links."""
import asyncio
import contextlib
import socket
import struct
from asyncio.subprocess import PIPE
from types import SimpleNamespace

from cluster import BIN, IS_ISOLATED, WORK, Node, Proxy, eventually, run, spawn
from table import Table, skip

HOST, DEAD_HOSTS = "10.77.0.15", [f"10.77.0.{number}" for number in range(8, 13)]
LARGE = "x" * 3000000


class NameServer(asyncio.DatagramProtocol):
    """Answers late for slow.test, and never for gone*.test. many.test has dead addresses first."""

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, query, sender):
        if b"gone" in query:
            return
        end, is_slow = query.index(0, 12) + 5, b"\4slow" in query
        records = [b"\xc0\x0c\0\1\0\1\0\0\0\5\0\4" + socket.inet_aton(host)
                   for host in [*DEAD_HOSTS * (b"many" in query), HOST] if query[end - 3] == 1]
        head = query[:2] + struct.pack(">5H", 0x8180, 1, len(records), 0, 0) + query[12:end]
        asyncio.get_running_loop().call_later(3 * is_slow, self.transport.sendto,
                                              b"".join([head, *records]), sender)


class SlowLink(Proxy):
    """Passes replies at 20 Mbit/s, each after `delay`, and counts their bytes."""

    sent = delay = 0
    has_stalled = False  # within a large reply, for so long that a client may ask another node

    async def relay(self, requests, client, address):
        async def copy(source, target):
            now = asyncio.get_running_loop().time
            written = now()
            with contextlib.closing(target):
                while data := await source.read(1 << 16):
                    await asyncio.sleep(len(data) / 2.5e6 if target is client else self.delay)
                    target.write(data)
                    if target is client and 1 << 16 <= self.sent < len(LARGE):
                        self.has_stalled |= now() - written >= 0.5
                    written = now()
                    await target.drain()
                    self.sent += len(data)

        replies, node = await asyncio.open_connection(*address.split(":"))
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.gather(copy(requests, node), copy(replies, client),
                                 return_exceptions=True)


class SlowStart(Proxy):
    async def relay(self, *ends):
        await asyncio.sleep(0.5)
        await super().relay(*ends)


async def slow_handshake(table):
    async def until_ok(ask, call, key):
        for _ in range(40):
            if (answer := await ask()) == "ok":
                break
        return answer

    await table.check("slow_handshake", [await SlowStart().start(table.nodes[0])], until_ok,
                      timeout=250, discover=0, secrets="secrets/admin", keys=1, without="cli go")


async def silent_seeds(seeds):
    """Only the last name resolves. The other lookups outlast every timeout of this test."""
    async def is_listed():
        members = await spawn(BIN / "quorate-members", "--timeout=1s", *seeds, stdout=PIPE)
        assert b"joiner" in (await members.communicate())[0]

    node = Node("joiner", "10.77.0.100")
    node.settings += [f"--join={seed}" for seed in seeds]
    await node.start()
    await eventually(is_listed)
    await node.stop()


async def names(table):
    async def until_ok(ask, call, key):
        first = await ask()
        for _ in range(8):
            if await ask() == "ok":
                return f"ok after: {first}"
        return first

    def named(name):
        addresses = table.nodes[0].addresses.items()
        return [SimpleNamespace(addresses={port: at.replace(HOST, name) for port, at in addresses})]

    await asyncio.get_running_loop().create_datagram_endpoint(NameServer, ("127.0.0.1", 53))
    (WORK / "resolv.conf").write_text("nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
    (WORK / "nsswitch.conf").write_text("hosts: files dns\n")
    for name in "resolv.conf", "nsswitch.conf":
        await run("mount", "--bind", name, f"/etc/{name}")
    for host in DEAD_HOSTS:
        await run("ip", "neighbour", "add", host, "lladdr", "02:00:00:00:00:ff", "dev", "b0")
    await table.check("dead_addresses", named("many.test"), timeout=4000)
    await run(BIN / "quorate-members", "--timeout=20s", named("many.test")[0].addresses["gossip"])
    silent = [*named("gone1.test"), *named("gone2.test"), *named("up.test")]
    await table.check("silent_names", silent)
    await silent_seeds([one.addresses["gossip"] for one in silent])
    await table.check("slow_lookup", named("slow.test"))
    await table.check("late_lookup", named("slow.test"), until_ok, timeout=2000,
                      without="cli")


async def large_value(table):
    async def read(client):
        """Small reads teach the client to hedge early, with `delay` even before the first byte."""
        links = [await SlowLink().start(table.nodes[0]) for _ in range(3)]
        situation = await table.prepare("slow_link", links, discover=0, keys=0)
        situation.clients = [client]
        for delay in 0, 0.15:
            await situation.warm_up()
            for link in links:
                link.sent, link.delay, link.has_stalled = 0, delay, False
            answer = await client.ask("read", "siblings", "large", "-")
            sent = sum(link.sent for link in links if not link.has_stalled)
            copies = max(1, round(sent / len(LARGE)))
            situation.judge(client, "get", f"ok {copies}" if answer == f"ok {LARGE}" else answer)

    await eventually(table.admin.bucket("siblings").put, "large", LARGE, blind="overwrite")
    await asyncio.gather(*map(read, table.clients))


async def network(clients):
    node = Node("w1", HOST if IS_ISOLATED else "127.0.0.1")
    node.settings += ["--value-max=4M", "--log-segment=32M"]
    if IS_ISOLATED:
        await node.plug()
    table = Table([node], clients)
    await table.start()
    await large_value(table)
    if IS_ISOLATED:
        await names(table)
    else:
        skip("namespaces cannot be created here", "dead_addresses", "silent_names", "slow_lookup",
             "late_lookup")
    await table.audit()
    await table.admin.close()
    await node.stop()
