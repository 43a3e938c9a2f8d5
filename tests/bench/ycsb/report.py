# SPDX-License-Identifier: Apache-2.0
"""Prints tables from the results of one or more runs.

    report.py ycsb|failures CHART RESULTS...    also draws the chart

A file of results has one JSON object on each line, and the first holds the settings.
"""
import json
import math
import sys
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from statistics import median
from typing import Any

import charts

Row = dict[str, Any]
Pairs = list[tuple[Row, Row]]  # quorate and Cassandra in the same round
Measure = Callable[[Row], float]

SYSTEMS = {"quorate": "quorate", "cassandra": "Cassandra"}
CLIENTS = {"native": "quorate, native API", "redis": "quorate, Redis API",
           "cassandra": "Cassandra, CQL", "etcd": "etcd, gRPC"}
DURABILITIES = {"sync": "synced", "periodic": "periodic"}
WORKS = {"a": "A (50% updates)", "b": "B (5% updates)", "c": "C (reads)",
         "f": "F (read-modify-write)", "uniform": "A, uniform keys", "wide": "A, ten fields",
         "dynamodb": "A, DynamoDB API"}
FAULTS = {"none": "None", "kill": "Killed", "pause": "Paused", "disk": "Disk hangs",
          "pauses": "Pauses of 600 ms", "cpu": "Runs 5 ms in 100", "sync": "Syncs of 500 ms",
          "loss": "5% packet loss", "delay": "200 ms of delay", "overload": "Overload"}


def number(value: float, digits: int = 3) -> str:
    places = digits - 1 - math.floor(math.log10(value)) if value else 0
    return f"{round(value, places):,.{max(places, 0)}f}"


def spread(values: list[float]) -> str:
    middle, low, high = (number(pick(values), 2) for pick in (median, min, max))
    return f"**{middle}**" + (f" ({low}–{high})" if len(values) > 1 else "")


def table(head: list[str], rows: Iterable[list[str]], texts: int = 1) -> None:
    for cells in [head, ["---"] * texts + ["---:"] * (len(head) - texts), *rows]:
        print("|", " | ".join(cells), "|")
    print()


def rate(row: Row) -> float:
    return row["succeeded"] / row["seconds"]


def server_cpu(row: Row) -> float:
    return 1e6 * (row["server_cpu"] - row["jit_cpu"]) / row["succeeded"]


def client_share(row: Row) -> float:
    return 100 * row["client_cpu"] / (row["client_cpu"] + row["server_cpu"])


def both(pairs: Pairs, measure: Measure, digits: int = 3) -> str:
    return " / ".join(number(median(map(measure, side)), digits) for side in zip(*pairs))


def leads(pairs: Pairs, measure: Measure) -> list[float]:
    """Above 1, quorate is better."""
    return [(measure(ours) / measure(theirs)) ** (1 if measure is rate else -1)
            for ours, theirs in pairs]


class Results:
    def __init__(self, paths: list[str]) -> None:
        self.rows: list[Row] = []
        self.settings: Row = {}
        for path in paths:
            settings, *rows = map(json.loads, Path(path).read_text().splitlines())
            for name, value in self.settings.items():
                if name != "machine" and settings.get(name) != value:
                    sys.exit(f"{path} has another setting of {name} than {paths[0]}")
            self.settings = settings
            self.rows += [row | {"run": path, "machine": settings["machine"]} for row in rows]
        self.runs = f"{len(paths)} runs" if len(paths) > 1 else "one run"
        self.machines = " and ".join(dict.fromkeys(row["machine"] for row in self.rows))

    def select(self, **wanted: str) -> list[Row]:
        return [row for row in self.rows if wanted.items() <= row.items()]

    def pairs(self, work: str, durability: str) -> Pairs:
        return [(ours, theirs)
                for ours in self.select(system="quorate", work=work, durability=durability)
                for theirs in self.select(system="cassandra", work=work.replace("dynamodb", "a"),
                                          durability=durability, run=ours["run"],
                                          round=ours["round"])
                if ours["succeeded"] and theirs["succeeded"]]

    def comparisons(self) -> Iterator[tuple[str, Pairs]]:
        for durability, name in DURABILITIES.items():
            for work, title in WORKS.items():
                if pairs := self.pairs(work, durability):
                    yield f"{title}, {name}", pairs


def latency_rows(results: Results) -> Iterator[list[str]]:
    for durability, name in DURABILITIES.items():
        if pairs := results.pairs("fixed", durability):
            for rank in "p50", "p99", "p99.9":
                yield [f"{rank}, {name}", both(pairs, lambda row: row[rank], 2),
                       spread(leads(pairs, lambda row: row[rank]))]


def space_rows(results: Results) -> Iterator[list[str]]:
    for key, title in (("resident", "Resident memory"), ("anonymous", "Without mapped files"),
                       ("disk", "Data files after loading, without logs"),
                       ("final_disk", "The same after all workloads")):
        ours, theirs = ([row for row in results.select(system=system) if key in row]
                        for system in ("quorate", "cassandra"))
        if pairs := list(zip(ours, theirs)):
            yield [title, both(pairs, lambda row: float(row[key])),
                   spread(leads(pairs, lambda row: float(row[key])))]


def ycsb(results: Results, chart: Path) -> None:
    its, comparisons = results.settings, dict(results.comparisons())
    if not comparisons:
        sys.exit("no workload was measured on both systems")
    rounds = "–".join(map(str, sorted({len(pairs) for pairs in comparisons.values()})))
    has_wide = results.select(work="wide")
    wide = f" ({int(its['small']):,} records for ten fields)" if has_wide else ""
    print(f"![quorate's lead over Cassandra in each workload]({chart.name})\n\n"
          f"Cassandra {its['cassandra']} on Java {its['java']}, and go-ycsb {its['go-ycsb']} with "
          f"{its['threads']} threads. {int(its['records']):,} records of {its['size']} bytes"
          f"{wide}.\n"
          f"Medians of {rounds} rounds of {its['duration']} s in {results.runs}, as quorate / "
          "Cassandra. A ratio above 1 favours quorate, and its range covers all rounds.\n"
          f"The machine: {results.machines}.\n")
    table(["Workload", "Operations per second", "Ratio", "Server CPU (µs per operation)", "Ratio",
           "Generator's share of CPU (%)"],
          ([title, both(pairs, rate), spread(leads(pairs, rate)), both(pairs, server_cpu),
            spread(leads(pairs, server_cpu)), both(pairs, client_share, 2)]
           for title, pairs in comparisons.items()))
    if latencies := list(latency_rows(results)):
        table([f"A at {int(its['rate']):,} operations per second", "Latency (ms)", "Ratio"],
              latencies)
    table(["Per node", "MiB", "Ratio"], space_rows(results))
    jit = [100 * row["jit_cpu"] / row["server_cpu"]
           for row in results.select(system="cassandra") if "round" in row and row["server_cpu"]]
    print(f"Cassandra warms up for {its['warm_up']} s after a restart, and half as long after "
          "loading.\nThe JIT compiler then still took a median of "
          f"{median(jit):.0f}% of Cassandra's CPU time (at most {max(jit):.0f}%), "
          "which Server CPU excludes.")
    failed = (sum(row.get("failed", 0) for row in results.select(system=system))
              for system in ("quorate", "cassandra"))
    print("Failed operations, including reads that found nothing: {:,} / {:,}.".format(*failed))
    for row in results.select(work="fixed"):
        if rate(row) < 0.98 * int(its["rate"]):
            print(f"**{SYSTEMS[row['system']]} fell behind the fixed rate in one round** "
                  f"({DURABILITIES[row['durability']]}, {number(rate(row))} per second).")
    chart.write_text(charts.ratios(list(comparisons), {
        title: [leads(pairs, measure) for pairs in comparisons.values()]
        for title, measure in (("Throughput", rate), ("Operations per server core", server_cpu))}))


def failures(results: Results, chart: Path) -> None:
    def count(values: list[int]) -> str:
        low, high = min(values), max(values)
        return f"{median(values):,g}" + (f" ({low:,}–{high:,})" if low < high else "")

    def cells(rows: list[Row], period: int) -> list[str]:
        failed, p99, p999 = ([row["periods"][period][name] for row in rows]
                             for name in ("failed", "p99", "p99.9"))
        return [count(failed), spread(p99), spread(p999).replace("*", "")]

    its = results.settings
    cases = {(title, name): rows for fault, title in FAULTS.items()
             for system, name in CLIENTS.items()
             if (rows := results.select(fault=fault, system=system))}
    if not cases:
        sys.exit("no timeline was measured")
    delays = "".join(sorted({f", with speculation after {row['speculate']} ms"
                             for row in results.select(system="cassandra")}))
    runs = " or ".join(map(str, sorted(set(map(len, cases.values())))))
    print(f"![Successful requests and latency while one node fails]({chart.name})\n\n"
          f"Cassandra {its['cassandra']} after a warm-up of {its['warm_up']} s{delays}, and etcd "
          f"{its['etcd']}. {int(its['rate']):,} requests per second on {int(its['records']):,} "
          f"records of {its['size']} bytes.\nEach fault lasts {its['fault_seconds']} s. "
          f"Runs for each row: {runs}. Cells give the median and the range, and the chart shows "
          f"the last run.\nThe machine: {results.machines}.\n")
    table(["Fault", "System and API", f"First {its['onset']} s: failed", "p99 (ms)", "p99.9 (ms)",
           "Later: failed", "p99 (ms)", "p99.9 (ms)"],
          ([*case, *cells(rows, 0), *cells(rows, 1)] for case, rows in cases.items()), 2)
    chart.write_text(charts.timelines({case: rows[-1]["timeline"] for case, rows in cases.items()},
                                      int(its["before"]), int(its["fault_seconds"])))


if __name__ == "__main__":
    try:
        report = {"ycsb": ycsb, "failures": failures}[sys.argv[1]]
        report(Results(sys.argv[3:]), Path(sys.argv[2]))
    except (OSError, json.JSONDecodeError) as error:
        sys.exit(f"cannot report on the results: {error}")
