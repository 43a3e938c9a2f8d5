# SPDX-License-Identifier: Apache-2.0
"""Transfers that release 1.1.1 has begun or stalled."""
import shutil
from functools import partial

from loss_drill import names
from real_cluster import BIN, run_cases, until
from stall_drill import OLD_BIN, lock_during_outage, move_under_new_keys, stopped_twice
from transfer_drill import TransferDrill
from transfer_writers import hot_counter, increments, lock_uses, mixed, new_keys

KEYS = 60000
# Before the finalization, each incremented key leaves a gap in a replacement's clock. With tens of
# thousands, the node stops answering under writes. The cases of ways_out cover such clocks.
COUNTERS = 4000


def await_links(drill):
    """Waits until each running node has links to all the others."""
    cluster = drill.cluster
    for name in cluster.nodes:
        cluster.await_status(rf"(?m)^{name} +alive .* \d+ +[\d.]+ (B|KiB|MiB)")


# ---- the ways out of a stall, as the manual describes them

def check_healed(drill):
    cluster = drill.cluster
    until("a healthy cluster", drill.is_healthy)
    cluster.run("verify --wait 2m --timeout 30s")
    assert drill.runs() < 20, f"a clock still has {drill.runs()} runs"
    lines = cluster.run("dump --bucket default --format tsv --r all --timeout 30s").stdout
    found = dict(line.partition("\t")[::2] for line in lines.splitlines())
    wrong = [key for key, value in drill.values.items() if found.get(key) != value]
    assert not wrong, f"{len(wrong)} of {len(drill.values)} keys are wrong, such as {wrong[:3]}"
    drill.check_service()
    cluster.plan("commit --inline 'label n1 --host other' --wait")  # the members can still vote


def upgrade_and_finalize(drill):
    cluster = drill.cluster
    cluster.programs = BIN
    for name in [drill.receiver, *set(cluster.nodes) - {drill.receiver}]:
        cluster.stop(name)
        cluster.start(name)
        await_links(drill)
    until("the finalization",
          lambda: cluster.run("cluster finalize --timeout 30s", code=None).returncode == 0)
    check_healed(drill)


def write_to_receiver_alone(drill):
    """Afterwards, only the stalled node has some writes, and the others fetch them slowly."""
    cluster, value = drill.cluster, "v" * 8000
    others = set(cluster.nodes) - {drill.receiver}
    cluster.limit_repair("64K")
    cluster.stop(*others)
    for name in others:
        cluster.await_status(rf"(?m)^{name} +(?!alive|suspect)\w")
    written = drill.put(names("alone", 400), value, w=1, timeout=10)
    assert len(written) > 200, f"only {len(written)} writes have succeeded"
    if len(others) >= 3:  # some shards have other owners
        until("hinted writes", lambda: drill.status(drill.receiver)["guest_keys"])
    drill.values |= dict.fromkeys(written, value)
    for name in others:
        cluster.start(name)
    await_links(drill)


def rebuild(drill):
    """can-stop must refuse while a rebuild would lose writes."""
    cluster, stalled = drill.cluster, drill.receiver
    write_to_receiver_alone(drill)
    until("a refusal because of missing writes", lambda: "lacks" in
          cluster.run(f"cluster can-stop {stalled}", code=3).stdout)
    cluster.limit_repair(None)
    cluster.run(f"cluster can-stop {stalled} --wait 2m")
    cluster.stop(stalled)
    cluster.start(stalled, "--rebuild")
    check_healed(drill)
    assert any((cluster.folder / stalled).glob("aside-*"))


def ways_out(stall, cluster):
    """Each way starts from a copy of the same stalled cluster."""
    drill = stall(cluster)
    nodes, values = list(cluster.nodes), drill.values
    for name in nodes:  # an ordinary rolling upgrade cannot get past the stalled node
        cluster.run(f"cluster can-stop {name} --timeout 30s", 0 if name == drill.receiver else 3)
    cluster.stop(*nodes)
    for name in nodes:
        drill.move_disk(name, f"{name}.stalled")

    for programs, way in (OLD_BIN, upgrade_and_finalize), (OLD_BIN, rebuild), (BIN, rebuild):
        cluster.programs, drill.values = programs, dict(values)
        for name in nodes:
            shutil.copytree(cluster.folder / f"{name}.stalled", cluster.folder / name)
            cluster.start(name)
        await_links(drill)
        assert drill.runs() > 16000, "the restart has ended the stall"
        way(drill)
        cluster.stop(*nodes)
        for name in nodes:
            shutil.rmtree(cluster.folder / name)


# ---- an upgrade and a downgrade during a transfer

def form_secure(drill, count):
    cluster, nodes = drill.cluster, [f"n{number + 1}" for number in range(count)]
    cluster.execute(["secrets", "secrets", *(f"{name}=127.0.0.1" for name in nodes)])
    cluster.credentials = ["--secrets", "secrets/admin"]
    drill.secrets = cluster.folder / "secrets/admin"
    for name in nodes:
        cluster.own_settings[name] = [f"--secrets=secrets/{name}"]
        cluster.start(name, f"--bootstrap={','.join(nodes)}", "--bootstrap-shards=1")
    cluster.await_health()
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


def round_trip(event, cluster):
    drill = TransferDrill(cluster)
    cluster.programs, drill.runs_max = OLD_BIN, None
    form_secure(drill, 4 if event == "move" else 3)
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
    for programs in BIN, OLD_BIN, BIN:
        change_release(drill, programs)
    assert drill.status(drill.receiver)["shards_filling"], "the transfer has ended too early"
    drill.watch("the finalization",
                lambda _: cluster.run("cluster finalize --timeout 30s", code=None).returncode == 0)
    cluster.limit_repair("2M")
    drill.finish(may_fail=True)


run_cases({
    "a stall after a lock": partial(ways_out, lock_during_outage),
    "a stall after two stops": partial(ways_out, stopped_twice),
    "a stall under new keys": partial(ways_out, move_under_new_keys),
    "a secure round trip during a move": partial(round_trip, "move"),
    "a secure round trip during a replacement": partial(round_trip, "replacement"),
}, 1)
