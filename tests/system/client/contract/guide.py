# SPDX-License-Identifier: Apache-2.0
"""Runs the programs of the applications guide: with siblings, a lost reply, and no node."""
import asyncio
import re
import sys

from clients import HERE
from cluster import BIN, IS_ISOLATED, WORK, Node, Proxy, eventually, run
from table import Table, fail

ROOT = HERE.parents[3]
PAGE = (ROOT / "docs/guide/applications.md").read_text()


async def build(name):
    language, ending = {"python": ("python", "py"), "node": ("js", "mjs")}.get(name, (name, name))
    source, program = WORK / f"score.{ending}", WORK / f"score-{name}"
    source.write_text(re.search(rf"```{language}\n(.*?)```", PAGE, re.S)[1])
    if name == "c":
        library = WORK / "libquorate.so.0"
        library.symlink_to(BIN / "../lib/libquorate.so")
        await run("gcc", "-Wall", "-Werror", "-I", ROOT / "client", "-o", program, source,
                  library, f"-Wl,-rpath,{WORK}")
    elif name == "go":
        await run("bash", "-ec", 'cd "$0"; . tests/lib/go.sh; cd examples/go; go_with_flags "$@"',
                  ROOT, "build", "-o", program, source)
    elif name == "node":
        (WORK / "node_modules").mkdir()
        (WORK / "node_modules/quorate").symlink_to(ROOT)
    return {"python": [sys.executable, source], "node": ["node", source]}.get(name, [program])


async def guide(clients):
    async def prints(client, wanted, address):
        """The programs have the default timeout, which a busy machine can exceed.
        So an error is retried, but a wrong score or a false success is not."""
        for _ in range(3):
            proxy.doomed = {"ada": True} if wanted == "outcome unknown" else {}
            if (out := await run(*programs[client], address[client.port])).startswith(wanted):
                return
            if not out.startswith(("outcome unknown", "nothing was written")):
                break
        fail(f"the guide's program for {client.name} prints not '{wanted}' but: {out}")

    programs = {client: await build(client.name)
                for client in clients if client.name not in ("asyncio", "cli")}
    node = Node("g1", "127.0.0.1")
    proxy = await Proxy().start(node)
    if IS_ISOLATED:  # Otherwise, discovery leads the clients around the proxy.
        node.settings += ["--advertise", proxy.addresses["listen"]]
    single = Table([node], [])
    await single.start()
    scores = single.admin.bucket("scores")
    for client in programs:
        await scores.put_many([("ada", "7"), ("ada", "50")])
        await prints(client, "best score 50", proxy.addresses)
        if (values := (await scores.get("ada")).values) != [b"50"]:
            fail(f"the guide's program for {client.name} leaves {values}")
        if IS_ISOLATED:
            await prints(client, "outcome unknown", proxy.addresses)
    cart = re.findall(r"```python\n(.*?)```", PAGE, re.S)[1]
    out = await eventually(run, sys.executable, "-c", cart, node.addresses["listen"])
    if not cart.endswith(f"# {out}"):
        fail(f"the guide's cart holds {out}")
    await single.admin.close()
    await node.stop()
    await asyncio.gather(*(prints(one, "nothing was written", node.addresses) for one in programs))
