# SPDX-License-Identifier: Apache-2.0
"""Writers that never read, and give each put the context that their previous put returned."""
import quorate
from real_cluster import run_cases

PUTS = 4500  # a node refuses a context of more than 4,096 runs
CONTEXT_BYTES_MAX = 2560  # at any speed, each of three coordinators leaves at most 409 runs


def check_writers(writers, cluster, busy_key=None):
    """Every other write to the shard leaves a gap in a writer's context."""
    cluster.settings = ["--durability=interval=100"]  # a slow disk would add minutes
    cluster.form(3, 3, 1)
    contexts, longest = dict.fromkeys(writers), 0
    with quorate.Client(map(cluster.address, cluster.nodes), timeout=30) as client:
        for number in range(1, PUTS + 1):
            for writer in writers:
                value = f"{writer} {number}"
                try:
                    contexts[writer] = client.put("key", value, context=contexts[writer]).context
                except quorate.Error as error:
                    raise AssertionError(f"the put of '{value}' fails") from error
                longest = max(longest, len(contexts[writer]))
            if busy_key:
                client.put(busy_key, "value", blind="overwrite")
            if number % 100 == 0:
                siblings = sorted(client.get("key", r="all").values)
                assert siblings == [f"{writer} {number}".encode() for writer in writers], siblings
    assert longest <= CONTEXT_BYTES_MAX, f"a context has {longest} bytes"
    cluster.run("verify --wait 2m --timeout 30s")


def one_writer(cluster):
    check_writers(["ann"], cluster, busy_key="other")


def two_writers(cluster):
    check_writers(["ann", "bob"], cluster)


if __name__ == "__main__":
    run_cases({"two writers reuse their contexts": two_writers}, 1)
