# SPDX-License-Identifier: Apache-2.0
"""Crosses the steps of a plan with a reversal, an abort and an unrelated plan.

Three waits watch each cell: `commit --wait`, `show --wait`, and `show --wait` with an endpoint that
has been cut off since before the commit. A low repair rate holds the moves until all three have
seen them. Moves take seconds to end, so plain `make test` runs the abort and one other column of
three rows, and CI runs all cells.
"""
import os
import pty
import re
import select
from functools import partial
from itertools import permutations

from real_cluster import PATIENCE, run_cases, until

# n1 to n3 own two replicas of each shard, n4 only votes and is cut off, and n5 is a spare.
# step, the steps that reverse it, a wait's exit code and message if it is undone, the plain column
TABLE = [
    ("join n5", ["weight n5 0"], 7, "n5 did not finish joining", "reversal"),
    ("leave n3", ["join n3"], 7, "n3 did not leave", "unrelated"),
    ("replace n3 n5", ["join n3", "weight n5 0"], 7, "n3 did not leave", None),
    ("copies 3", ["copies 2"], 7, "the replication factor is 2 instead of 3", "reversal"),
    ("weight n1 10", ["weight n1 100"], 0, "warning: n1 did not reach its share", None),
]
OWNERS = ["n1", "n2", "n3"]
IS_CI = os.environ.get("CI") == "true"


class Wait:
    """Its standard error is a terminal, because only the progress shows what it has seen."""

    def __init__(self, cluster, action, *via):
        self.name, self.errors = f"{action} --wait through {via}", ""
        self.terminal, other_end = pty.openpty()
        self.process = cluster.spawn(
            [*cluster.options(via), "cluster", "plan", action, "--wait"], stderr=other_end)
        os.close(other_end)

    def read(self):
        assert select.select([self.terminal], [], [], PATIENCE)[0], f"{self.name} is silent"
        try:
            self.errors += os.read(self.terminal, 4096).decode()
        except OSError:
            return False
        return True

    def await_moves(self):
        while not re.search(r"of [1-9]\d* replicas? moved", self.errors):
            assert self.read(), f"{self.name} ended before the moves: {self.errors!r}"

    def check(self, code, message):
        out = self.process.communicate(timeout=PATIENCE)[0]
        while self.read():
            pass
        os.close(self.terminal)
        seen = f"{self.name}: exit code {self.process.returncode}: {out} {self.errors!r}"
        assert self.process.returncode == code, seen
        assert message in self.errors if message else "cluster plan:" not in self.errors, seen
        assert ("; done" in out) == (self.name.startswith("commit") and code == 0), seen


def cell(cluster, step, meanwhile, code, message):
    """Returns the output of the last command of `meanwhile`."""
    cluster.limit_repair("64K")
    cluster.plan(step, via=OWNERS)
    waits = [Wait(cluster, "commit", "n1")]
    waits[0].await_moves()
    waits += [Wait(cluster, "show", "n2"), Wait(cluster, "show", "n4", "n2")]
    for wait in waits:
        wait.await_moves()
    out = cluster.plan(*meanwhile, via=OWNERS)
    cluster.limit_repair(None)
    for wait in waits:
        wait.check(code, message)
    return out


def prepare(cluster, nodes, replicas, shards):
    cluster.settings = ["--durability=interval=1000"]
    cluster.form(nodes, replicas, shards)
    (cluster.folder / "rows.tsv").write_text("".join(f"k{i}\t{'v' * 32768}\n" for i in range(128)))
    cluster.run("load rows.tsv --w all --timeout 1m")


def row(step, reversal, code, message, plain, cluster):
    columns = ["reversal", "unrelated"] if IS_CI else [plain]
    cluster.own_settings["n4"] = ["--weight=0"]
    prepare(cluster, 4, 2, 4)
    if "n5" in step:
        cluster.start("n5")
    cluster.plan("weight n2 101", "commit --wait")  # the first change needs every member
    cluster.cut_off("n4")
    if "reversal" in columns:
        cell(cluster, step, [*reversal, "commit"], code, message)
    assert "moves were cancelled" in cell(cluster, step, ["abort"], code, message)
    if "unrelated" in columns:
        cell(cluster, step, ["weight n2 102", "commit"], 0, None)


def late_join(cluster):
    """A wait that begins after the first move still recognizes the join."""
    def replicas():
        members = cluster.json("cluster plan show")["members"]
        return next(member["copies"] for member in members if member["name"] == "n3")

    prepare(cluster, 2, 1, 16)
    cluster.limit_repair("64K")
    cluster.start("n3")
    cluster.plan("join n3", "commit")
    until("a first move", replicas)
    wait = Wait(cluster, "show", "n1")
    wait.await_moves()
    cluster.plan("abort")
    cluster.limit_repair(None)
    wait.check(7, "n3 did not finish joining")


def earlier_join(cluster):
    """A member that has finished joining does not count as joining when its weight rises."""
    prepare(cluster, 2, 1, 16)
    cluster.start("n3")
    cluster.plan("join n3", "weight n3 50", "commit --wait")
    cell(cluster, "weight n3 100", ["abort"], 0, "warning: n3 did not reach its share")
    cluster.plan("weight n3 0", "commit --wait")
    cluster.limit_repair("64K")
    cluster.plan("weight n3 100")
    wait = Wait(cluster, "commit", "n1")
    wait.await_moves()
    cluster.plan("abort")
    cluster.limit_repair(None)
    wait.check(0, "warning: n3 did not reach its share")


def pinned_move(cluster):
    prepare(cluster, 4, 2, 4)
    step = next(step for step in (f"move 0 {a} {b}" for a, b in permutations(OWNERS, 2))
                if cluster.run(f"cluster plan {step} --dry-run", code=None).returncode == 0)
    cell(cluster, step, ["abort"], 0, "warning: shard 0 did not move")
    cell(cluster, step, ["weight n2 101", "commit"], 0, None)


def regions(cluster):
    cluster.own_settings = {f"n{n}": [f"--region={'eu' if n < 3 else 'us'}"] for n in range(1, 5)}
    prepare(cluster, 4, "eu=1,us=1", 4)
    cell(cluster, "copies eu=2,us=1", ["abort"], 7, "factor in eu is 1 instead of 2")
    cell(cluster, "copies eu=2,us=1", ["weight n3 101", "commit"], 0, None)


cases = {cells[0]: partial(row, *cells) for cells in TABLE if IS_CI or cells[-1]}
if IS_CI:
    cases |= {"late join": late_join, "earlier join": earlier_join,
              "move": pinned_move, "regions": regions}
run_cases(cases, len(TABLE))
