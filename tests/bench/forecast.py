# SPDX-License-Identifier: Apache-2.0
"""Compares a forecast with measured replica operations; see forecast.sh."""
import json
import sys

TOLERANCE = 3  # percentage points


def counts(path: str) -> dict[str, float]:
    with open(path) as lines:
        return {name: float(count) for name, count in map(str.split, lines)}


def main(forecast_path: str, before_path: str, after_path: str) -> int:
    with open(forecast_path) as text:
        shares = {one["kind"]: {member["name"]: 100 * member["share"] for member in one["members"]}
                  for one in json.load(text)["scenarios"]}
    before, after = counts(before_path), counts(after_path)
    total = sum(after.values()) - sum(before.values())
    measured = {name: 100 * (after[name] - before[name]) / total for name in after}
    print("| Node | Before the join | Forecast | Measured |\n|---|---:|---:|---:|")
    for name, share in measured.items():
        print(f"| {name} | {shares['now'].get(name, 0):.1f}% | {shares['plan'][name]:.1f}% "
              f"| {share:.1f}% |")
    error = max(abs(shares["plan"][name] - share) for name, share in measured.items())
    spread = max(measured.values()) - min(measured.values())
    print(f"\nThe largest error is {error:.2f} points; the shares differ by {spread:.1f} points.")
    return 0 if error <= TOLERANCE < spread else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
