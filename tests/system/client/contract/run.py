# SPDX-License-Identifier: Apache-2.0
"""Runs cases.txt on five nodes. client_contract_test.sh starts it."""
import asyncio
import os
import sys
import time

import clients
import cluster
from faults import FAULTS, ON_ONE_NODE
from table import ROWS, Table, answers, fail, failures, skipped


async def run_faults(only):
    nodes = [cluster.Node(f"n{number}", f"10.77.0.{number}" if cluster.IS_ISOLATED else "127.0.0.1")
             for number in range(1, 6)]
    if cluster.IS_ISOLATED:
        await asyncio.gather(*(node.plug() for node in nodes))
    table = Table(nodes, list(clients.available()))
    await table.start()
    for fault in (fault for fault in FAULTS if not only or fault.__name__ in only):
        started = time.monotonic()
        await fault(table)
        await table.until_sees(nodes)
        await table.audit()
        print(f"{fault.__name__}: {time.monotonic() - started:.1f} s", flush=True)
    await asyncio.gather(table.admin.close(), *(client.close() for client in table.clients))


async def run_on_one_node(only):
    own = list(clients.available())
    for fault in (fault for fault in ON_ONE_NODE if not only or fault.__name__ in only):
        await fault(own)
    await asyncio.gather(*(client.close() for client in own))


async def main():
    only = os.environ.get("CONTRACT_ONLY", "").split()
    try:
        if cluster.IS_ISOLATED:
            await cluster.make_bridge()
        await asyncio.gather(run_faults(only), run_on_one_node(only))
        for situation in {row[0] for row in ROWS if not only} - skipped - set(+answers):
            fail(f"no client has met the situation {situation}")
    finally:
        for process in cluster.processes:
            if process.returncode is None:
                process.kill()
                await process.wait()


asyncio.run(main())
print(f"{answers.total()} cases, {len(failures)} failures")
sys.exit(bool(failures or not answers))
