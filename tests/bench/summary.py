# SPDX-License-Identifier: Apache-2.0
"""summary.py REDIS_NAME CHART: prints the README's table and draws its chart.

Standard input has the results of peers.sh: depth, workload, round and rate, separated by tabs.
"""
import html
import math
import sys
from collections import defaultdict
from pathlib import Path
from statistics import median

COMPARISONS = [
    ("Durable writes", 1, "quorate-sync", "redis-always"),
    ("Durable writes, 16 pipelined", 16, "quorate-sync", "redis-always"),
    ("Reads at R=1", 1, "quorate-r1", "redis-get"),
    ("Reads at R=1, 16 pipelined", 16, "quorate-r1", "redis-get"),
    ("Reads at R=2", 1, "quorate-r2", "redis-get"),
    ("Reads at R=2, 16 pipelined", 16, "quorate-r2", "redis-get"),
    ("Conditional writes", 1, "quorate-if", "etcd-txn"),
    ("Conditional writes to one key", 1, "quorate-if-one-key", "etcd-txn-one-key"),
]
AXIS, DOUBLING, ROW = 490, 70, 26  # pixels


def label(x: float, y: int, anchor: str, text: str) -> str:
    return f'<text x="{x:.0f}" y="{y}" text-anchor="{anchor}">{html.escape(text)}</text>'


def chart(ratios: dict[str, float]) -> str:
    height = ROW * (len(ratios) + 2)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="760" height="{height}" '
             'font-family="sans-serif" font-size="13">',
             "<!-- SPDX-License-" "Identifier: Apache-2.0 -->",
             '<rect width="100%" height="100%" fill="white"/>',
             label(10, 22, "start", "Throughput, as a ratio (logarithmic scale)"),
             label(AXIS - 8, 22, "end", "quorate is slower"),
             label(AXIS + 8, 22, "start", "quorate is faster")]
    for row, (title, ratio) in enumerate(ratios.items(), 2):
        y, width = ROW * row, DOUBLING * math.log2(ratio)
        colour, anchor, gap = ("#0072b2", "start", 6) if ratio >= 1 else ("#d55e00", "end", -6)
        parts += [label(10, y, "start", title),
                  f'<path d="M{AXIS} {y - 4}h{width:.0f}" stroke="{colour}" stroke-width="16"/>',
                  label(AXIS + width + gap, y, anchor, f"{ratio:.2f}")]
    return "\n".join([*parts, f'<path d="M{AXIS} 8V{height - 14}" stroke="black"/>', "</svg>\n"])


def main() -> None:
    rates: dict[tuple[int, str], list[float]] = defaultdict(list)
    for fields in (line.split("\t") for line in sys.stdin):
        rates[int(fields[0]), fields[1]].append(float(fields[3]))
    ratios = {}
    print("| Workload | Requests per second | Compared with | Ratio |\n|---|---:|---|---:|")
    for title, depth, ours, theirs in COMPARISONS:
        peer = "etcd" if theirs.startswith("etcd") else sys.argv[1]
        ratio = median(a / b for a, b in zip(rates[depth, ours], rates[depth, theirs]))
        ratios[f"{title}, to {peer}"] = ratio
        print(f"| {title} | {round(median(rates[depth, ours]), -2):,.0f} | {peer} | {ratio:.2f} |")
    Path(sys.argv[2]).write_text(chart(ratios))


main()
