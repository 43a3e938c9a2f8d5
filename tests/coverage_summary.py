# SPDX-License-Identifier: Apache-2.0
"""Prints the unexecuted functions in a JSON report of gcovr, and each folder's line coverage."""
import json
import os
import sys
from collections import Counter
from operator import itemgetter


def main(path: str) -> None:
    with open(path, encoding="utf-8") as report:
        files = json.load(report)["files"]
    folders: dict[str, Counter[str]] = {}
    print("Functions that no campaign or scenario executes:")
    for file in sorted(files, key=itemgetter("file")):
        missed = [one for one in file["functions"] if not one["execution_count"]]
        for function in sorted(missed, key=itemgetter("lineno")):
            print(f"{file['file']}:{function['lineno']}: {function['name']}")
        counts = [line["count"] for line in file["lines"] if not line.get("gcovr/noncode")]
        folders.setdefault(os.path.dirname(file["file"]), Counter()).update(
            lines=len(counts), executed=sum(count > 0 for count in counts), missed=len(missed))
    total: Counter[str] = sum(folders.values(), Counter())
    print(f"\n{'subsystem':<28} {'lines':>6} {'executed':>9}  unexecuted functions")
    for name, sums in [*sorted(folders.items()), ("total", total)]:
        share = sums["executed"] / sums["lines"]
        print(f"{name:<28} {sums['lines']:>6} {share:>9.1%} {sums['missed']:>21}")


if __name__ == "__main__":
    main(sys.argv[1])
