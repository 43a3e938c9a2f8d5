# SPDX-License-Identifier: Apache-2.0
"""Runs real clients against real nodes under random faults, and checks what they saw."""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

import checkers
import compare
import schedule
from history import History

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CONTRACT = ROOT / "tests/system/client/contract"
# The shell is the first process of the namespace, and reaps the children of a killed node.
ISOLATE = ["unshare", "--net", "--pid", "--kill-child", "--mount-proc",
           *["--map-root-user"] * bool(os.getuid()), "setsid", "bash", "-c", '"$@"; exit', "-"]


def parse():
    def folder(text):
        return Path(text).resolve()

    parser = argparse.ArgumentParser("tests/e2e/run.sh", description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=1, help="of the first round; the next rounds count up (1)")
    add("--seconds", type=int, default=90, help="of faults in all rounds together (90)")
    add("--round", type=int, default=90, help="seconds of faults on each cluster (90)")
    add("--think", type=float, default=1.2, help="mean seconds between a session's steps (1.2)")
    add("--faults", nargs="+", choices=schedule.KINDS, default=list(schedule.KINDS))
    add("--tree", type=folder, default=ROOT, help="the built source tree to test (this one)")
    add("--beside", type=folder, help="the built tree of an older release to compare with")
    add("--upgrade-from", type=folder, help="a folder with an older quorate-node: nodes begin "
        "with it, and change their release at each start")
    add("--safety-only", action="store_true", help="ignore rules that a busy machine can break")
    add("--out", type=folder, help="for histories and logs; rounds that it has are only checked")
    options = parser.parse_args()
    if min(options.seconds, options.round) < 1:
        parser.error("--seconds and --round must be positive")
    for tree in filter(None, [options.tree, options.beside]):
        if not (tree / "build/release/lib/libquorate.so").exists():
            parser.error(f"{tree} is not built: run make there")
    options.round = min(options.round, options.seconds)
    options.out = options.out or Path(tempfile.mkdtemp(prefix="e2e-"))
    return options


def release(text):
    return tuple(map(int, text.split(".")[:2]))


def release_of(tree):
    """Until it is released, this tree may still have the previous version number."""
    version = json.loads((tree / "package.json").read_text())["version"]
    return (sys.maxsize,) if tree == ROOT else release(version)


def go_build(folder, program):
    script = 'proxy=$(go env GOPROXY); . "$0"; GOPROXY=$proxy go_with_flags build -mod=mod "$@"'
    return subprocess.run(
        ["bash", "-c", script, ROOT / "tests/lib/go.sh", "-o", program, *folder.glob("*.go")],
        cwd=folder, text=True, capture_output=True,
        env=os.environ | {"TMPDIR": folder.parent, "QUORATE_BIN": ROOT / "build/release/bin"})


def build_adapters(tree, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for name in "adapter.go", "adapter_main.c":
        (folder / name).write_text(re.sub(
            r"(?m)^.*// since (\S+)$", lambda hit: hit[0] * (release(hit[1]) <= release_of(tree)),
            (CONTRACT / name).read_text()))
    library = shutil.copy(tree / "build/release/lib/libquorate.so", folder / "libquorate.so.0")
    subprocess.run(["cc", "-I", tree, "-o", "c", "adapter_main.c", library, "-luv",
                    f"-Wl,-rpath,{folder}"], cwd=folder, check=True)
    module = (ROOT / "examples/go/go.mod").read_text()
    (folder / "go.mod").write_text(module.replace("../../client/go", f'"{tree}/client/go"'))
    if (done := go_build(folder, "go")).returncode:
        sys.exit(done.stderr)


def build_porcupine(out):
    folder = shutil.copytree(HERE / "porcupine", out / "porcupine", dirs_exist_ok=True)
    if not (done := go_build(folder, "check")).returncode:
        return folder / "check"
    if os.environ.get("NO_SKIP") or not re.search("dial tcp|GOPROXY|reading http", done.stderr):
        sys.exit(done.stderr)
    print("skipped: Porcupine cannot be downloaded, so linearizability is not checked")


def record(options, tree, folder, plan):
    folder.mkdir()
    plan.save(folder / "history.json")
    more = {"adapters": folder.parent, "helpers": ROOT / "build/release/tests"}
    env = {name: text for name, text in os.environ.items() if not re.match("QUORATE_|AWS_", name)}
    env |= {"TMPDIR": folder, "QUORATE_TREE": tree, "QUORATE_BIN": tree / "build/release/bin",
            "PYTHONPATH": f"{tree}/client/python:{CONTRACT}", "AWS_EC2_METADATA_DISABLED": "true",
            "NO_PROXY": "*", "no_proxy": "*", "ADAPTER_BUSY": "yes",
            "SSL_CERT_FILE": os.devnull}  # redis-py would parse it for every connection
    with open(folder / "record.log", "w") as log:
        return subprocess.Popen(
            [*ISOLATE, "timeout", "--foreground", str(options.round + 600), sys.executable,
             HERE / "record.py", json.dumps(vars(options) | more, default=str)],
            env=env, stdout=log, stderr=log)


def show(title, history, finding):
    print(f"{title}\n  seed {history.seed}, {finding.key.workload} {finding.key.name}, "
          f"level {finding.key.level}\n{history.timeline(finding.calls)}")


def judge(history, findings, is_safety_only):
    """Prints the shortest example of each broken rule, and returns the number of failures."""
    problems, broken = list(history.problems), defaultdict(list)
    if lacking := checkers.too_few_successes(history):
        problems.append(f"too few successes of {', '.join(lacking)}")
    for problem in problems:
        print(f"FAIL: seed {history.seed}: {problem}")
    for one in findings:
        if one.rank == checkers.SAFETY or one.rank == checkers.TIMING and not is_safety_only:
            broken[one.rule, one.rank].append(one)
    for (rule, rank), same in broken.items():
        show(f"FAIL: {rule} ({len(same)} times; {rank})", history,
             min(same, key=lambda one: len(one.calls)))
    return len(problems) + len(broken)


def summary(history):
    """Also tells how often the rules that need a particular situation could be checked."""
    calls = [call for key in history.keys for call in key.calls if call.command != "final"]
    delayed = sum(checkers.cannot_start(history, key, call) for key in history.keys
                  if key.workload == "register" for call in key.writes("unknown"))
    shares = [f"{share:.0%}" for key in history.keys
              for share, _ in checkers.recoveries(history, key)]
    return (f"{history.cluster}, {len(history.faults)} faults, {len(calls)} calls, "
            f"{sum(bool(call.error) for call in calls)} errors, {delayed} delayed writes given up"
            + f", throughput after faults: {' '.join(shares)}" * bool(shares))


def main():
    options, failures = parse(), 0
    if subprocess.run([*ISOLATE, "ip", "tuntap", "add", "mode", "tun"]).returncode:
        print("namespaces with tunnel devices cannot be created here")
        return 77
    trees = {"new": options.tree} | ({"old": options.beside} if options.beside else {})
    beside_sloppy_redis = min(map(release_of, trees.values())) < (2, 0)
    tallies = {side: compare.Tally(beside_sloppy_redis) for side in trees}
    for side, tree in trees.items():
        build_adapters(tree, options.out / side)
    porcupine = build_porcupine(options.out)
    subprocess.run([sys.executable, HERE / "selftest.py", porcupine or ""], check=True)
    for seed in range(options.seed, options.seed + options.seconds // options.round):
        plan = schedule.plan(seed, options.round, options.faults)
        plan.cluster["tls"] &= min(map(release_of, trees.values())) >= (0, 7)  # for `secrets`
        plan.problems = ["the round did not finish: see its record.log"]
        folders = {side: options.out / side / str(seed) for side in trees}
        for process in [record(options, trees[side], folder, plan)
                        for side, folder in folders.items() if not folder.exists()]:
            process.wait()
        for side, folder in folders.items():
            history = History.load(folder / "history.json")
            findings = checkers.check(history, porcupine)
            tallies[side].add(history, findings)
            print(f"note: seed {seed}, {side}: {summary(history)}")
            if side == "new":
                failures += judge(history, findings, options.safety_only)
            elif history.problems:
                print(f"note: seed {seed}, {side}:", *history.problems)
            for lock in [] if history.problems else list(folder.glob("[nx]*/lock")):
                shutil.rmtree(lock.parent)
    (options.out / "report.txt").write_text("\n".join(compare.table(tallies.values())) + "\n")
    for text, history, finding in compare.regressions(*tallies.values()) if options.beside else []:
        show(f"FAIL: regression: {text}", history, finding)
        failures += 1
    print(f"{failures} failures; histories, logs and report.txt are in {options.out}")
    return int(failures > 0)


sys.exit(main())
