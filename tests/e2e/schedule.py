# SPDX-License-Identifier: Apache-2.0
"""Derives a round's cluster and faults from its seed."""
import random

from history import RATE_SECONDS, Fault, History

PORTS = {"listen": 7400, "gossip": 7401, "peer": 7399, "http": 7402, "redis": 6379}
PROXY_HOST, PROXY_PORTS = "127.0.0.1", {"http": 8402, "redis": 8379}
LENGTHS = (0.05, 1), (0.5, 8), (12, 60)
# The weights of the three ranges of lengths, and the sizes to choose from.
KINDS = {"kill": ((5, 4, 1), [0]), "restart": ((1, 2, 1), [0]), "move": ((1, 1, 0.5), [0]),
         "pause": ((5, 4, 0.5), [1, 3]), "sync": ((1, 2, 0.3), [40, 200, 1500]),
         "loss": ((1, 1, 0.3), [5, 30]), "delay": ((1, 1, 0.3), [20, 100, 400]),
         "thin": ((0.5, 1, 0.3), [64, 512]), "partition": ((1, 3, 5), [0]),
         "block": ((0.5, 2, 0.5), [0, PORTS["peer"], PORTS["gossip"]])}


def choose_cluster(rng, may_be_busy):
    """Writes of a busy key queue up only if syncs take time. With TLS, its throughput would
    depend on how fast the clients' process can make handshakes."""
    regions = rng.choice([[""] * 3, [""] * 4, [""] * 5, [""] * 5, [""] * 6,
                          ["eu", "us", "ap"], ["eu", "eu", "eu", "us", "us", "ap"]])
    processes = rng.choice([1, 1, 2, 3]) if len(regions) < 5 else 1
    has_tls = rng.random() < 0.25
    is_busy = may_be_busy and not has_tls
    return {"regions": regions, "processes": processes, "tls": has_tls,
            "sync_ms": rng.choice([20 * is_busy, 10, 40]), "busy": is_busy, "proxy": not is_busy}


def choose_fault(rng, kind, count, start, length):
    victims = {"partition": rng.choice([1, count // 2, count // 2, count - 2]), "block": 2,
               "kill": rng.choice([1] * 6 + [2, count]), "pause": rng.choice([1, 1, 1, 2]),
               "sync": rng.choice([1, count])}.get(kind, 1)
    return Fault(kind, rng.sample(range(1, count + 1), victims), start, start + length,
                 rng.choice(KINDS[kind][1]),
                 kind in ("partition", "loss", "delay", "thin") and rng.random() < 0.3)


def plan(seed, seconds, kinds):
    """Short faults come in a series, and a third of the faults are overlapped by a second one."""
    def draw(ranges):
        rows = [(kind, i) for kind in kinds for i in range(ranges)]
        kind, i = rng.choices(rows, [KINDS[kind][0][i] for kind, i in rows])[0]
        low, high = LENGTHS[i]
        return kind, low * (high / low) ** rng.random()

    rng = random.Random(seed)
    cluster, faults, at = choose_cluster(rng, seed % 2 == 0), [], 6
    count = len(cluster["regions"])
    while at < seconds - 2:
        kind, length = draw(3)
        for _ in range(3 if length < 1 and kind != "move" else 1):
            faults.append(choose_fault(rng, kind, count, at, length))
            if rng.random() < 1 / 3:
                other, shorter = draw(2)
                faults.append(choose_fault(rng, other, count, at + rng.random() * length, shorter))
            at += length + rng.uniform(1, 2)
        at += rng.uniform(0, 3) + min(length / 2, 5)
        if cluster["busy"]:
            at = max(fault.rate_due for fault in faults) + RATE_SECONDS + 2
    for fault in faults:
        fault.end = min(fault.end, seconds)
    return History(seed, cluster, [fault for fault in faults if fault.start < seconds])
