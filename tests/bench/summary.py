# SPDX-License-Identifier: Apache-2.0
"""summary.py FOLDER RUN...: prints the table for the raw results of peers.sh.

It also writes the chart to FOLDER/peers.svg.
"""
import html
import math
import sys
from collections import defaultdict
from pathlib import Path
from statistics import median
from typing import NamedTuple

COMPARISONS = [
    ("Durable writes", "quorate put", "valkey put"),
    ("Durable Redis SET", "quorate.redis put", "valkey put"),
    ("Writes synced every second", "quorate_interval put", "valkey_interval put"),
    ("Reads at R=1", "quorate get-r1", "valkey get"),
    ("Reads at R=2", "quorate get", "valkey get"),
    ("Redis GET at R=2", "quorate.redis get", "valkey get"),
    ("Durable puts", "quorate put", "etcd put"),
    ("Quorum reads", "quorate get", "etcd get"),
    ("Conditional writes", "quorate txn", "etcd txn"),
    ("Conditional writes to one key", "quorate txn-one-key", "etcd txn-one-key"),
]
AXIS, DOUBLING, ROW = 490, 60, 26  # pixels
WIN, LOSS = "#56b4e9", "#e69f00"


class Round(NamedTuple):
    rate: float
    p99_ms: float
    cpu_us: float
    checkpoints: float


class Comparison(NamedTuple):
    title: str
    api: str
    peer: str
    ours: list[Round]
    theirs: list[Round]

    def ratios(self) -> tuple[float, float, float]:
        """Returns the median, lowest and highest ratio of the rates within a round."""
        ratios = [a.rate / b.rate for a, b in zip(self.ours, self.theirs, strict=True)]
        return median(ratios), min(ratios), max(ratios)

    def medians(self) -> list[Round]:
        return [Round(*map(median, zip(*side))) for side in (self.ours, self.theirs)]


def compare(lines: list[list[str]]) -> list[Comparison]:
    _, valkey, etcd, _ = lines[0]
    rounds: dict[tuple[int, str], list[Round]] = defaultdict(list)
    for line in (line for line in lines if line[0] != "#"):
        depth, work, _, rate, _, p99_us, _, cpu_us, _, _, checkpoints = line
        rounds[int(depth), work].append(
            Round(float(rate), float(p99_us) / 1000, float(cpu_us), int(checkpoints)))
    depths = sorted({depth for depth, _ in rounds})
    for depth in depths:
        # The median decides, because the best of each round would turn noise into a lead.
        ways = filter(None, (rounds[depth, "valkey put"], rounds[depth, "valkey put-wait-first"]))
        rounds[depth, "valkey put"] = max(
            ways, key=lambda way: median(each.rate for each in way), default=[])
    suffixes = {depth: f", depth {depth}" for depth in depths} | {depths[-1]: ", pipelined", 1: ""}
    return [Comparison(title + suffixes[depth], "Redis" if ".redis" in ours else "Native",
                       etcd if theirs.startswith("etcd") else valkey,
                       rounds[depth, ours], rounds[depth, theirs])
            for title, ours, theirs in COMPARISONS for depth in depths
            if rounds[depth, ours] and rounds[depth, theirs]]


def label(x: float, y: int, anchor: str, text: str) -> str:
    return f'<text x="{x:.0f}" y="{y}" text-anchor="{anchor}">{html.escape(text)}</text>'


def chart(comparisons: list[Comparison]) -> str:
    height = ROW * (len(comparisons) + 2)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="780" height="{height}" '
             'font-family="sans-serif" font-size="13">',
             "<!-- SPDX-License-" "Identifier: Apache-2.0 -->",
             '<rect width="100%" height="100%" fill="white"/>',
             label(10, 22, "start", "Throughput ratio and its range (logarithmic)"),
             label(AXIS - 8, 22, "end", "quorate is slower"),
             label(AXIS + 8, 22, "start", "quorate is faster")]
    for row, each in enumerate(comparisons, 2):
        y, ratio = ROW * row, each.ratios()[0]
        middle, low, high = (round(AXIS + DOUBLING * math.log2(x)) for x in each.ratios())
        colour, anchor, x = (WIN, "start", high + 6) if ratio >= 1 else (LOSS, "end", low - 6)
        parts += [label(10, y, "start", f"{each.title}, to {each.peer.split()[0]}"),
                  f'<path d="M{AXIS} {y - 4}H{middle}" stroke="{colour}" stroke-width="16"/>',
                  f'<path d="M{low} {y - 8}v8m0-4H{high}m0-4v8" stroke="black"/>',
                  label(x, y, anchor, f"{ratio:.2f}")]
    return "\n".join([*parts, f'<path d="M{AXIS} 8V{height - 14}" stroke="black"/>', "</svg>\n"])


def table_row(each: Comparison) -> str:
    (ours, theirs), (ratio, low, high) = each.medians(), each.ratios()
    spread = f" ({low:.2f}–{high:.2f})" if len(each.ours) > 1 else ""
    return (f"| {each.title} | {each.api} | {each.peer.split()[0]} | {ratio:.2f}{spread} "
            f"| {ours.rate / 1000:.1f} / {theirs.rate / 1000:.1f} "
            f"| {ours.p99_ms:.1f} / {theirs.p99_ms:.1f} "
            f"| {ours.cpu_us:.1f} / {theirs.cpu_us:.1f} "
            f"| {min(x.checkpoints for x in each.ours)} |")


def main() -> None:
    folder, *runs = map(Path, sys.argv[1:])
    lines = [line.split("\t") for run in runs for line in run.read_text().splitlines()]
    comparisons = compare(lines)
    print(f"{', '.join(lines[0][1:])}.\nFigures are medians (runs: {len(runs)}; rounds in all: "
          f"{len(comparisons[0].ours)}), and pairs are quorate / peer.\n\n"
          "| Workload | quorate's API | Peer | Ratio (range) | 1,000 requests/s | p99, ms "
          "| Server CPU per request, µs | Fewest checkpoints in a round |\n"
          "|---|---|---|---:|---:|---:|---:|---:|")
    print("\n".join(map(table_row, comparisons)))
    (folder / "peers.svg").write_text(chart(comparisons))


if __name__ == "__main__":
    main()
