# SPDX-License-Identifier: Apache-2.0
"""The situations of cases.txt. Each fault finds a healthy cluster, and leaves one."""
import asyncio
import copy
import shutil
import signal
import time
from types import SimpleNamespace

import calls
from clients import Adapter
from cluster import BIN, IS_ISOLATED, WORK, Node, Proxy, eventually, free_port, run, spawn
from guide import guide
from network import network, slow_handshake
from table import Table, skip


async def none(table):
    async def count(ask, call, key):
        answer = await ask()
        requests = proxy.requests.count(key.encode())
        return f"ok after {requests} requests" if answer == "ok" else answer

    proxy = await Proxy().start(table.nodes[0])
    await table.check("healthy", table.nodes)
    await table.check("counted", [proxy], count, discover=0)
    ports = table.nodes[0].addresses
    swapped = SimpleNamespace(addresses={"listen": ports["http"], "http": ports["listen"]})
    await table.check("wrong_port", [swapped])
    await run(BIN / "quorate", "secrets", "unused", "u1=127.0.0.1")
    other = copy.copy(table)
    other.clients = [Adapter(one.name, "env", "QUORATE_SECRETS=unused/admin", *one.program)
                     for one in table.clients if one.name in ("python", "node")]
    await other.check("secrets_variable", table.nodes)
    await asyncio.gather(*(client.close() for client in other.clients))


async def lost_reply(table):
    async def lose(ask, call, key):
        proxy.doomed[key] = call.after != call.before
        answer = await ask()
        return "no reply was lost" if key in proxy.doomed and answer == "ok" else answer

    proxy = await Proxy().start(table.nodes[0])
    await table.check("lost_reply", [proxy], lose, discover=0)
    if not shutil.which("nginx") or not shutil.which("go"):
        return skip("nginx or Go is not installed", "behind_nginx")
    # By its default rules, nginx repeats every request but a POST at the second node.
    port = free_port()
    paths = "".join(f"{kind}_temp_path nginx;"
                    for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (WORK / "nginx.conf").write_text(f"""
        daemon off; master_process off; user root; pid nginx.pid; events {{}}
        http {{ {paths} access_log off; proxy_set_header Host $host;
            upstream nodes {{ server {proxy.addresses["http"]} max_fails=0;
                              server {table.nodes[1].addresses["http"]} backup; }}
            server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://nodes; }} }} }}""")
    await spawn("nginx", "-p", WORK, "-e", "nginx.log", "-c", "nginx.conf")
    _, probe = await eventually(asyncio.open_connection, "127.0.0.1", port)
    probe.close()
    await table.check("behind_nginx", [SimpleNamespace(addresses={"http": f"127.0.0.1:{port}"})],
                      lose, without="c python asyncio node cli")


async def overload(table):
    async def summarize(ask, call, key):
        """The worst outcome of a burst."""
        outcomes = (await ask()).split(";")[:-1]
        requests = proxy.requests.count(key.encode())
        if requests > 1.2 * len(outcomes) or proxy.connections > 300:
            return f"{requests} requests on {proxy.connections} connections"
        return max(map(str.strip, outcomes))

    async def lift_quota(ask, call, key):
        """Go retries at a limited rate, until the quota ends long before the timeout."""
        started, burst = time.monotonic(), asyncio.create_task(ask())
        while proxy.requests.count(key.encode()) < 1900 and not burst.done():
            await asyncio.sleep(0.5)
        retries, took = proxy.requests.count(key.encode()) - 1500, time.monotonic() - started
        await eventually(bucket.set_properties, max_rate=0)
        worst = max(map(str.strip, (await burst).split(";")))
        return worst if retries < 300 + 102 * took else f"{retries} retries in {took:.1f} s"

    bucket, node = table.admin.bucket("$redis.crowded"), table.nodes[0]
    options = {"discover": 0, "placed": lambda owners: owners[0] is node}
    for situation, without in ("crowd", "python cli"), ("over_quota", "python cli go"):
        proxy = await Proxy().start(node)
        await table.check(situation, [proxy], summarize, without=without, **options)
        await eventually(bucket.set_properties, max_rate=1)
    await table.check("throttled", [proxy], lift_quota, timeout=60000, **options)
    await eventually(bucket.set_properties, max_rate=0)
    if not shutil.which("go"):
        skip("Go is not installed", "throttled")


async def pause(table):
    """Callers give up after two seconds: by cancelling if they can, or else by a timeout."""
    async def until_used(ask, call, key):
        async def check():
            assert await ask() in (node.name, node.addresses["http"])

        await eventually(check)
        return "ok"

    node = table.nodes[0]
    options = {"placed": lambda owners: owners[0] is node, "cancel": 2000}
    paused = await table.prepare("paused", table.nodes, keys=6, **options)
    resumed = await table.prepare("resumed", table.nodes, without="cli", **options)
    await paused.warm_up()
    node.process.send_signal(signal.SIGSTOP)
    await paused.run()
    node.process.send_signal(signal.SIGCONT)
    await resumed.run(until_used)


async def sequence(situation, sides, pause=0):
    """Each client counts, and overwrites a value that it and another client then read. The first
    owner of each key is alone on its side."""
    async def step(client, number):
        for counter, cart, members, quick in keys[client]:
            value = f"{number}" * (70000 if number == 3 and client.name != "c" else 1)
            total = await client.ask("count", "$redis.0", counter, "-")
            written = await client.ask("write", "lww", cart, value)
            stored = await table.admin.bucket("lww").get(cart, r=2)
            answers = [total, f"ok {await table.admin.counter_get(counter, r=2)}",
                       f"{written} {stored.text}", await client.ask("read", "lww", cart, "-")]
            await table.admin.bucket("lww").put(cart, "other", w=2)
            answers += [await client.ask("read", "lww", cart, "-")]
            await table.admin.set_add(members, "100", w=2)
            await table.admin.bucket("r1").put(quick, "100", w=2, blind="overwrite")
            answers += [(await client.ask("members", "$redis.0", members)).replace("absent", "ok"),
                        await client.ask("get", "r1", quick)]
            wanted = [f"ok {number}"] * 2 + [f"ok {value}"] * 2 + ["ok other", "ok", "ok"]
            situation.judge(client, "sequence", "ok" if answers == wanted else
                            f"step {number}: {[answer[:70] for answer in answers]}")

    async def new_key(kind, side):
        return await table.new_key(calls.CALLS["sequence"]._replace(kind=kind),
                                   lambda owners: set(owners) & set(side) == {owners[0]})

    table = situation.table
    keys = {client: [[await new_key(kind, side) for kind in ("counter", "lww", "set", "r1")]
                     for side in sides] for client in situation.clients}
    for number in 1, 2, 3:
        await asyncio.gather(asyncio.sleep(pause), *(step(client, number) for client in keys))


async def partition(table):
    """Two nodes are cut off from three, and the clients reach all five."""
    async def locate(ask, call, key):
        """The next update reads from the owners, so it would replace a write that they lack."""
        answer, bucket = await ask(), table.admin.bucket(table.bucket_of(call))
        if answer == "ok" and await eventually(calls.stored, bucket, call.kind, key) == call.after:
            return "ok at the owners"
        return answer

    if not IS_ISOLATED:
        return skip("network namespaces cannot be created here", "owners_beyond", "owners_divided",
                    "new_client", "one_endpoint", "no_discovery", "minority_only", "both_sides")
    nodes, few, many = table.nodes, table.nodes[:2], table.nodes[2:]
    beyond = {"placed": lambda owners: set(owners) == set(many)}
    running = [await table.prepare("owners_beyond", nodes, **beyond),
               await table.prepare("owners_divided", nodes,
                                   placed=lambda owners: set(few) < set(owners))]
    starting = [await table.prepare("new_client", nodes, **beyond),
                await table.prepare("one_endpoint", few[:1], without="go", **beyond),
                await table.prepare("minority_only", few, discover=0, **beyond)]
    no_discovery = await table.prepare("no_discovery", nodes[:3], discover=0, **beyond)
    await running[0].warm_up()
    await asyncio.gather(*(node.cut(many if node in few else few) for node in nodes))
    await asyncio.gather(table.until_sees(few), table.until_sees(many))
    # The running clients refresh their topology during the sequence.
    await sequence(await table.prepare("both_sides", nodes), (few, many), 1)
    for situation in running + starting:
        await situation.run(reopens=situation in starting)
    await no_discovery.run(locate, reopens=True)
    for endpoints, discover, without in (few[:1], 1, "go"), (nodes[1:3], 0, ""):
        new = await table.prepare("both_sides", endpoints, discover=discover,
                                  without=without)
        await asyncio.gather(*map(new.open, new.clients))
        await sequence(new, [few])
    await asyncio.gather(*(node.heal() for node in nodes))


async def outage(table):
    """Three of five nodes hang, and then die."""
    nodes, left, lost = table.nodes, table.nodes[:2], table.nodes[2:]
    orphaned = {"placed": lambda owners: set(owners) == set(lost), "timeout": 2000}
    paused = await table.prepare("owners_paused", left, keys=6, **orphaned)
    no_owner = await table.prepare("no_owner", nodes, **orphaned)
    one_owner = await table.prepare("one_owner", nodes,
                                    placed=lambda owners: len(set(owners) & set(left)) == 1)
    await paused.warm_up()
    for node in lost:
        node.process.send_signal(signal.SIGSTOP)
    await table.until_sees(left)
    await paused.run()
    await asyncio.gather(*(node.stop(signal.SIGKILL) for node in lost))
    await no_owner.warm_up()
    await no_owner.run()
    await one_owner.run()
    await asyncio.gather(*(node.start() for node in lost))


async def rolling_restart(table):
    async def restart(node, how=signal.SIGTERM):
        await node.stop(how)
        await node.start()
        await table.until_sees(table.nodes)

    situation = await table.prepare("restarting", table.nodes, keys=7)
    await situation.warm_up()
    for node in table.nodes:
        await eventually(table.command, "cluster", "can-stop", node.name)
        await asyncio.gather(situation.run(), restart(node))
    crashing = await table.prepare("crashing", table.nodes)
    await asyncio.gather(crashing.run(), restart(table.nodes[0], signal.SIGKILL))


async def renewal(table):
    """The clients start with the files of another cluster, and are never opened again."""
    async def until_ok(ask, call, key):
        for _ in range(100):
            if (answer := await ask()) == "ok":
                break
            await asyncio.sleep(0.2)
        return answer

    node, folder = table.nodes[0], shutil.copytree(WORK / "foreign/admin", WORK / "renewed")
    await table.check("wrong_authority", [node], secrets=folder.name)
    renewed = await table.prepare("renewed", [node], without="cli", keys=12)
    for damage in "true", "rm admin.pem", ": >admin.pem", "truncate -s 99 ca.crt":
        await run("sh", "-ec", f"cp secrets/admin/* renewed; cd renewed; {damage}")
        await asyncio.gather(node.stop(), asyncio.sleep(1))  # Go looks once a second.
        await node.start()
        await renewed.run(until_ok)


async def credentials(clients):
    for folder in "secrets", "foreign":
        await run(BIN / "quorate", "secrets", folder, "s1=127.0.0.1")
    node = Node("s1", "127.0.0.1")
    node.settings += ["--secrets", "secrets/s1"]
    secure = Table([node], clients, WORK / "secrets/admin")
    await secure.start()
    await secure.command("user", "add", "app", text="only-for-this-test\n")
    await secure.command("user", "grant", "app", "read,write", "--all")
    await secure.check("secrets", [node], secrets="secrets/admin")
    await secure.check("password", [node], secrets="secrets/s1", password="only-for-this-test")
    await secure.check("no_secrets_folder", [node], secrets="missing")
    await secure.check("no_tls", [node])
    await secure.check("no_login", [node], secrets="secrets/s1")
    await secure.check("wrong_password", [node], secrets="secrets/s1", password="a-wrong-password")
    await renewal(secure)
    await slow_handshake(secure)
    if shutil.which("openssl"):
        await run("sh", "-ec", """cd secrets; mkdir expired; cp admin/ca.crt expired
            openssl req -new -key admin/admin.pem -subj /CN=admin | openssl x509 -req -days 0 \\
                -CA ca/ca.crt -CAkey ca/ca.key -set_serial 1 -out expired/admin.pem
            openssl pkey -in admin/admin.pem >>expired/admin.pem; sleep 2""")
        await secure.check("expired", [node], secrets="secrets/expired")
    else:
        skip("openssl is not installed", "expired")
    await secure.audit()
    await secure.admin.close()
    await node.stop()


async def move(table):
    """This fault comes last, because it changes the owners."""
    situation = await table.prepare("moving", table.nodes, keys=7)
    await situation.warm_up()
    await eventually(table.command, "cluster", "plan", "weight", table.nodes[0].name, "20")
    commit = asyncio.create_task(eventually(table.command, "cluster", "plan", "commit", "--wait"))
    for _ in range(4):
        await situation.run()
    await commit
    await situation.run()


FAULTS = [none, lost_reply, overload, pause, partition, outage, rolling_restart, move]
ON_ONE_NODE = [credentials, network, guide]  # These start their own node, beside the others.
