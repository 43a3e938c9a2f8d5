# SPDX-License-Identifier: Apache-2.0
"""The SVG chart of report.py."""
import html
from statistics import median

LIGHT_BLUE, RED = "#8cc4e6", "#d55e00"
WIDTH = 860
BOLD = ' font-weight="bold"'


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
