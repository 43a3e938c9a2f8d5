# SPDX-License-Identifier: Apache-2.0
"""Transfers that an earlier release has begun or stalled."""
import os
from functools import partial
from pathlib import Path

from real_cluster import BIN, run_cases, until
from saved_cluster import start_saved
from transfer_drill import TransferDrill
from transfer_writers import Redis, hot_counter, increments, lock_uses, mixed, new_keys

OLD_BIN = Path(os.environ["OLD_BIN"])
KEYS = 60000
# At format 6, each incremented key leaves a gap in a replacement's clock. With tens of thousands,
# the old node stops answering under writes.
COUNTERS = 4000


def await_links(drill):
    """Waits until each running node has links to all the others."""
    cluster = drill.cluster
    for name in cluster.nodes:
        cluster.await_status(rf"(?m)^{name} +alive .* \d+ +[\d.]+ (B|KiB|MiB)")


# ---- saved clusters

def heals(name, cluster):
    drill = TransferDrill(cluster)
    counters = start_saved(drill, name).get("counters", {})
    until("a healthy cluster", drill.is_healthy)
    cluster.run("verify --wait 2m --timeout 30s")
    assert drill.runs() < 20, f"a clock still has {drill.runs()} runs"
    lines = cluster.run("dump --bucket default --format tsv --r all --timeout 30s").stdout
    found = dict(line.partition("\t")[::2] for line in lines.splitlines())
    wrong = [key for key, value in drill.values.items() if found.get(key) != value]
    assert not wrong, f"{len(wrong)} of {len(drill.values)} keys are wrong, such as {wrong[:3]}"
    link = Redis(drill, drill.receiver)
    assert link.read([f"GET {key}" for key in counters]) == list(counters.values())
    link.close()
    drill.check_service()
    cluster.plan("commit --inline 'label n1 --host other' --wait")  # the members can still vote


# ---- a rolling upgrade during a transfer

def form_secure(drill, count, is_finalized):
    cluster, nodes = drill.cluster, [f"n{number + 1}" for number in range(count)]
    cluster.execute(["secrets", "secrets", *(f"{name}=127.0.0.1" for name in nodes)])
    cluster.credentials = ["--secrets", "secrets/admin"]
    drill.secrets = cluster.folder / "secrets/admin"
    for name in nodes:
        cluster.own_settings[name] = [f"--secrets=secrets/{name}"]
        cluster.start(name, f"--bootstrap={','.join(nodes)}", "--bootstrap-shards=1",
                      programs=None if is_finalized else OLD_BIN / "outdated")
    cluster.await_health()
    if not is_finalized:
        cluster.stop(*nodes)
        for name in nodes:
            cluster.start(name)
        cluster.await_health()
    assert cluster.json("cluster status")["format"] == (7 if is_finalized else 6)
    drill.choose_roles("lock")


def dots(drill):
    return {(actor, counter) for clock in drill.clocks() for actor, run in clock for counter in run}


def replay_with(drill, programs):
    """Kills the receiver, so that the other release must replay its log."""
    keys, seen = drill.status(drill.receiver)["keys"], dots(drill)
    drill.await_writes(2000)  # the log is written in the meantime
    drill.crash(drill.receiver, programs=programs)
    status = drill.status(drill.receiver)
    assert status["shards_filling"], "the transfer has ended too early"
    assert status["keys"] >= keys, f"{status['keys']} of {keys} keys remain"
    assert not (lost := seen - dots(drill)), f"the clock has lost {len(lost)} dots"


def change_release(drill, programs):
    cluster = drill.cluster
    drill.await_writes(10000)
    replay_with(drill, programs)
    cluster.programs = programs
    others = sorted(set(cluster.nodes) - {drill.receiver})
    for name in others:
        await_links(drill)
        for writer in drill.writers:
            writer.connect(min(set(others) - {name}))
        cluster.stop(name)
        cluster.start(name)
        drill.await_writes(1000)
    await_links(drill)
    drill.stop_writers()
    for writer in drill.writers:
        writer.check_values()
    drill.start_writers()


def upgrade(event, is_finalized, cluster):
    drill = TransferDrill(cluster)
    cluster.programs, drill.runs_max = OLD_BIN, None
    form_secure(drill, 4 if event == "move" else 3, is_finalized)
    drill.write_old_keys(KEYS)
    counters = KEYS if event == "move" else COUNTERS
    drill.add_writer(mixed(increments(counters), new_keys(), hot_counter("hot")))
    drill.add_writer(lock_uses(), rate=100)
    cluster.limit_repair("64K")
    if event == "move":
        drill.move()
    else:
        drill.kill_leaver()
        drill.replace_leaver()
    drill.start_writers()
    drill.await_copies(2000)
    change_release(drill, BIN)
    assert drill.status(drill.receiver)["shards_filling"], "the transfer has ended too early"
    drill.watch("format 7", lambda _: cluster.json("cluster status").get("format") == 7)
    cluster.limit_repair("2M")
    drill.finish(may_fail=True)


def loss_needs_upgraded_members(cluster):
    drill = TransferDrill(cluster)
    cluster.programs = OLD_BIN
    form_secure(drill, 3, True)
    cluster.programs = BIN
    refusal = cluster.run("cluster accept-loss --confirm 0123456789abcdef", 7)
    assert "runs a release before 2.0" in refusal.stdout, refusal.stdout


run_cases({
    "a loss is not accepted beside 1.2": loss_needs_upgraded_members,
    "1.1.1 stalled a pending replica": partial(heals, "7def3bfb/stall_lock"),
    "1.2.0 was killed during a move": partial(heals, "989d423a/transfer"),
    "a secure upgrade during a move": partial(upgrade, "move", True),
    "a secure upgrade during a move, from format 6": partial(upgrade, "move", False),
    "a secure upgrade during a replacement": partial(upgrade, "replacement", True),
    "a secure upgrade during a replacement, from format 6": partial(upgrade, "replacement", False),
}, 1)
