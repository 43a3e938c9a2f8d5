# SPDX-License-Identifier: Apache-2.0
"""tables.py applications|operations|verdict RESULTS

The first line of the results describes the run. Each other line has the fields of a Row: a system,
a round or an event, a line of the generator, and for applications.sh the MiB of one node.
A variant precedes the name of its application, as in lone:limiter.
"""
import sys
from collections.abc import Callable
from pathlib import Path
from statistics import median
from typing import NamedTuple

from report import number, spread, table  # of ../ycsb


class Row(NamedTuple):
    system: str
    turn: str
    app: str
    requests: float
    errors: float
    wrong: float
    lost: float
    p99: float
    slowest: float
    seconds: float
    server_cpu: float
    client_cpu: float
    memory: float = 0
    disk: float = 0


Measure = Callable[[Row], float]

SYSTEMS = {"quorate": "quorate", "valkey": "Valkey", "kvrocks": "Kvrocks"}
PEERS = "valkey", "kvrocks"
APPS = {"sessions": "Sessions", "limiter": "Rate limiter", "leaderboard": "Leaderboard",
        "transfers": "Transfers", "pool:transfers": "Transfers, a connection per user"}
VARIANTS = {"lone": "Lone client", "slow": "Slow disk", "small": "Small expiring set"}
EVENTS = {"restart": "Rolling restart", "join": "Join", "leave": "Leave", "kill": "`kill -9`",
          "link": "Lost link", "outage": "Long outage", "plant": "Planted loss"}
COUNTS = {"requests": "Requests", "errors": "Errors", "wrong": "Wrong results",
          "lost": "Lost writes"}


def rate(row: Row) -> float:
    return row.requests / row.seconds


MEASURES: dict[str, Measure] = {
    "Operations per second": rate,
    "Server CPU (µs per operation)": lambda row: 1e6 * row.server_cpu / row.requests,
    "p99 (ms)": lambda row: row.p99,
    "Memory (MiB)": lambda row: row.memory,
    "Disk (MiB)": lambda row: row.disk,
}


def select(**wanted: str) -> list[Row]:
    return [row for row in ROWS if wanted.items() <= row._asdict().items()]


def total(rows: list[Row], field: str) -> str:
    return f"{sum(getattr(row, field) for row in rows):,.0f}"


def lead(app: str, peer: str, measure: Measure) -> str:
    ratios = [(measure(ours) / measure(theirs)) ** (1 if measure is rate else -1)
              for ours in select(system="quorate", app=app)
              for theirs in select(system=peer, app=app, turn=ours.turn)]
    return spread(ratios) if ratios else ""


def both(app: str, measure: Measure) -> str:
    return " / ".join(number(median(map(measure, rows))) if (rows := select(system=side, app=app))
                      else "–" for side in ("quorate", "valkey"))


def variants() -> None:
    if cells := [[name, title, str(len({row.turn for row in rows})), both(rows[0].app, rate),
                  both(rows[0].app, lambda row: row.p99), lead(rows[0].app, "valkey", rate)]
                 for variant, name in VARIANTS.items() for app, title in APPS.items()
                 if (rows := select(app=f"{variant}:{app}"))]:
        table(["Variant (quorate / Valkey)", "Application", "Rounds", "Operations per second",
               "p99 (ms)", "Throughput ratio"], cells, 2)


def applications() -> None:
    print(SETTINGS, end="\n\n")
    table(["Application (Redis API)", "System", *MEASURES, "Generator's share of CPU (%)"],
          ([title, name, *(number(median(map(measure, rows))) for measure in MEASURES.values()),
            number(median(100 * r.client_cpu / (r.client_cpu + r.server_cpu) for r in rows), 2)]
           for app, title in APPS.items() for system, name in SYSTEMS.items()
           if (rows := select(system=system, app=app))), 2)
    if ratios := [[title, SYSTEMS[peer], *(lead(app, peer, each) for each in MEASURES.values())]
                  for peer in PEERS for app, title in APPS.items() if lead(app, peer, rate)]:
        print("A ratio above 1 favours quorate, and its range covers all rounds.\n")
        table(["Application (Redis API)", "Ratio to", "Throughput", "CPU", "p99", "Memory", "Disk"],
              ratios, 2)
    variants()
    print("Errors and wrong results:", "; ".join(
        f"{name} {total(rows, 'errors')} and {total(rows, 'wrong')}"
        for system, name in SYSTEMS.items() if (rows := select(system=system))), end=".\n")


def operations() -> None:
    print(SETTINGS, end="\n\n")
    table(["Event", "System", "Seconds", *COUNTS.values(), "Slowest (ms)"],
          ([title, name, f"{rows[0].seconds:.0f}", *(total(rows, field) for field in COUNTS),
            number(max(row.slowest for row in rows), 2)]
           for event, title in EVENTS.items() for system, name in SYSTEMS.items()
           if (rows := select(system=system, turn=event))), 2)


def verdict() -> None:
    ours = select(system="quorate")
    if any(row.wrong or row.lost for row in ours):
        sys.exit(f"quorate has {total(ours, 'wrong')} wrong results "
                 f"and {total(ours, 'lost')} lost writes")


SETTINGS, *LINES = Path(sys.argv[2]).read_text().splitlines()
ROWS = [Row(system, turn, app, *map(float, figures))
        for system, turn, app, *figures in map(str.split, LINES)]
{"applications": applications, "operations": operations, "verdict": verdict}[sys.argv[1]]()
