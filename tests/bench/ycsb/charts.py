# SPDX-License-Identifier: Apache-2.0
"""The SVG charts of report.py."""
import html
import math
from statistics import median

BLUE, LIGHT_BLUE, RED, GREEN, GRID = "#0072b2", "#8cc4e6", "#d55e00", "#009e73", "#d8d8d8"
WIDTH, PANEL = 860, 180
BOLD = ' font-weight="bold"'
Timeline = list[dict[str, float]]


def svg(height: int, parts: list[str]) -> str:
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
        f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="12" fill="#222">',
        "<!-- SPDX-License-" "Identifier: Apache-2.0 -->",
        box(0, 0, WIDTH, height, "white"), *parts, "</svg>\n"])


def label(x: float, y: float, text: str, anchor: str = "start", style: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}"{style}>{html.escape(text)}</text>'


def box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<path d="M{x:.0f} {y:.0f}h{width:.0f}v{height:.0f}H{x:.0f}z" fill="{colour}"/>'


def line(points: list[tuple[float, float]], colour: str, width: float = 1) -> str:
    path = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
    return (f'<polyline points="{path}" fill="none" stroke="{colour}" stroke-width="{width}" '
            'stroke-linejoin="round"/>')


def ratios(titles: list[str], columns: dict[str, list[list[float]]]) -> str:
    """A column has the ratios of all rounds for each title."""
    scale = 270 / max(1, *(max(rounds) for column in columns.values() for rounds in column))
    bottom = 62 + 25 * len(titles)
    parts = [label(10, 22, "quorate as a multiple of Cassandra: median and range of the rounds")]
    parts += [label(10, 77 + 25 * row, title) for row, title in enumerate(titles)]
    for left, (heading, column) in zip((220, 535), columns.items()):
        parts.append(label(left, 52, heading, style=BOLD))
        for row, rounds in enumerate(column):
            y, middle, end = 73 + 25 * row, median(rounds), left + scale * max(rounds)
            parts += [box(left, y - 8, scale * middle, 16, LIGHT_BLUE if middle >= 1 else RED),
                      line([(left + scale * min(rounds), y), (end, y)], "#222", 1.5),
                      label(max(end, left + scale) + 6, y + 4, f"{middle:.1f}×")]
        parts += [line([(left + scale, 60), (left + scale, bottom)], "#666"),
                  label(left + scale, bottom + 15, "Cassandra", "middle")]
    return svg(bottom + 28, parts)


def panel(left: int, top: int, steps: Timeline, has_scale: bool) -> list[str]:
    """The share of successful requests, above latencies on a logarithmic scale."""
    def share_y(share: float) -> float:
        return top + 34 - 28 * share

    def latency_y(milliseconds: float) -> float:
        return top + 118 - 22 * math.log10(min(max(milliseconds, 0.1), 2000))

    parts = []
    for y, text in [(share_y(1), "100%"), (share_y(0), "0%"),
                    *((latency_y(ms), f"{ms:,} ms") for ms in (0.1, 1, 10, 100, 1000))]:
        parts.append(line([(left, y), (left + PANEL, y)], GRID))
        if has_scale:
            parts.append(label(left - 6, y + 4, text, "end", ' font-size="11"'))
    points = [(left + PANEL * (i + 0.5) / len(steps), step)
              for i, step in enumerate(steps) if "p50" in step]
    return [*parts,
            line([(x, share_y(step["succeeded"] / (step["succeeded"] + step["failed"])))
                  for x, step in points], GREEN, 2.5),
            *(line([(x, latency_y(step[rank])) for x, step in points], colour, 1.5)
              for rank, colour in (("p99", RED), ("p50", BLUE)))]


def timelines(cases: dict[tuple[str, str], Timeline], before: int, fault_seconds: int) -> str:
    faults, systems = (list(dict.fromkeys(names)) for names in zip(*cases))
    bottom, parts = 60 + 165 * len(faults), []
    for x, colour, width, text in (
            (140, GREEN, 2.5, "Successful requests"), (330, RED, 1.5, "p99 latency"),
            (480, BLUE, 1.5, "Median latency"), (640, "#eee", 14, "During the fault")):
        parts += [line([(x, 18), (x + 22, 18)], colour, width), label(x + 28, 22, text)]
    for (fault, system), steps in cases.items():
        left, top = 76 + (PANEL + 16) * systems.index(system), 70 + 165 * faults.index(fault)
        seconds = round(sum(step["seconds"] for step in steps))
        scale, lasts = PANEL / seconds, seconds - before if fault == "Killed" else fault_seconds
        parts += [box(left + scale * before, top, scale * lasts, 140, "#eee"),
                  *panel(left, top, steps, system == systems[0]),
                  label(left + PANEL / 2, 52, system, "middle", BOLD),
                  label(8, top - 6, fault, style=BOLD),
                  *(label(left + scale * (before + at), bottom + 2, f"{at} s", "middle")
                    for at in range(0, seconds - before, max(2, seconds // 6)))]
    return svg(bottom + 14, list(dict.fromkeys(parts)))  # panels share their labels
