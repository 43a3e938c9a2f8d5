# SPDX-License-Identifier: Apache-2.0
"""Sizes and repetitions at which a shard clock or a causal context can get too many gaps."""
from functools import partial

import quorate
from catch_up_drill import CatchUpDrill
from real_cluster import run_cases, until
from saved_cluster import start_saved

GROWTH_MAX = 64 << 20  # a compaction and new log segments need some space


def disk_bytes(folder):
    total = 0
    for path in folder.rglob("*"):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            pass
    return total


def survivor_stays_intact(cluster):
    """The copied keys would add about 70,000 runs to the shard clock, which cannot be decoded."""
    drill = CatchUpDrill(cluster, 3, 2, 1)
    drill.interrupt_owner(400000, 92000)
    before = drill.dump(1)
    copied, folder = drill.copied_in(before), cluster.folder / drill.receiver
    size = disk_bytes(folder)

    def check_size():
        grown = disk_bytes(folder) - size
        assert grown <= GROWTH_MAX, f"the survivor has written {grown >> 20} MiB"

    drill.remove_source()
    (pending,) = set(cluster.nodes) - {drill.receiver}
    until("a complete pending replica",
          lambda: check_size() or drill.status(pending)["shards_born"])
    cluster.kill(drill.receiver)
    cluster.start(drill.receiver)
    cluster.await_status(rf"(?m)^{drill.receiver} +alive .* MiB")
    assert drill.dump(1) == before, "the restart has changed the data"
    check_size()
    check_until_return(drill, copied)


def check_until_return(drill, copied):
    """The copied keys take writes, and the cluster heals when the source returns."""
    cluster = drill.cluster
    updated, deleted = drill.write_sample(copied)
    cluster.start(drill.source)
    cluster.await_health()
    cluster.run("verify --wait 2m --timeout 30s")
    assert set(drill.copied_in(drill.dump("all"))) == set(drill.missed) - {*updated, *deleted}
    drill.expect("updated keys", updated, "updated")
    drill.expect("deleted keys", deleted)


def lose_source(drill, step):
    # Votes are simpler in epoch 1.
    drill.cluster.plan("commit --inline 'label n1 --host other' --wait")
    drill.survey()
    drill.write_kinds()
    drill.interrupt_owner(60000, 20000)
    if step == "replace":
        drill.move_disk(drill.source, "lost")
        drill.replace([drill.source])
    else:
        drill.remove_source()


def give_up_source(drill):
    """The cluster is degraded until a second removal gives up the source's unique writes."""
    drill.cluster.await_status("only a removed member can have")
    drill.remove_source()
    drill.cluster.await_health()


def survivor_is_copied(step, cluster):
    """The new owner copies a replica whose own transfer was interrupted."""
    drill = CatchUpDrill(cluster, 3, 2, 16)
    lose_source(drill, step)
    until("the end of all transfers", lambda: 2 * 16 == sum(
        status["shards_born"] - status["shards_filling"]
        for status in map(drill.status, cluster.nodes)))
    if step == "remove":
        give_up_source(drill)
    cluster.await_health()
    cluster.run("verify --wait 2m --timeout 30s")
    drill.check_kinds()
    drill.check_copied()


# ---- the source of a move is removed

def interrupted_move(cluster, missed, copied):
    drill = CatchUpDrill(cluster, 4, 1, 8)
    drill.write_kinds()
    drill.back_up()
    drill.interrupt_move(missed, copied)
    cluster.await_status("writes to fetch")
    drill.remove_source()
    drill.await_idle_move()
    return drill


def source_returns(cluster):
    drill = interrupted_move(cluster, 60000, 20000)
    cluster.start(drill.source)
    cluster.await_health()
    cluster.run("verify --wait 2m --timeout 30s")
    assert len(drill.copied_in(drill.dump("all"))) == len(drill.missed)
    drill.check_kinds()
    drill.check_service()


def source_is_lost(cluster):
    """Half of the missed keys leave the most gaps. Above 4,096, reads return unusable contexts."""
    drill = interrupted_move(cluster, 10000, 5000)
    drill.finish(drill.follow(drill.list_loss(), "to give up"))  # the source's other shards
    drill.check_kinds()
    drill.check_copied()


# ---- data of release 1.1.0

def upgrade_after_abandonment(cluster, name, is_finished=False):
    """Starts this build on a cluster that was killed after or during an abandonment."""
    drill = CatchUpDrill(cluster)
    state = start_saved(drill, f"f0333423/{name}")
    after = drill.status(drill.receiver)
    assert (after["keys"], after["shards_filling"]) == (state["keys"], int(not is_finished)), after
    return drill


def abandoned(cluster):
    drill = upgrade_after_abandonment(cluster, "abandoned", is_finished=True)
    give_up_source(drill)
    drill.check_copied()


def abandoning_at_one(cluster):
    """The transfer with the empty clock stays open, because the source may return."""
    drill = upgrade_after_abandonment(cluster, "abandoning_1")
    drill.await_idle_move()
    give_up_source(drill)
    drill.check_copied()


def reused_context(cluster):
    """Each put adds a run to the context, and the coordinator keeps it below the limit of 4,096."""
    cluster.settings = ["--durability=interval=100"]  # a slow disk would add minutes
    cluster.form(3, 3, 1)
    context = None
    with quorate.Client(map(cluster.address, cluster.nodes), timeout=30) as client:
        for number in range(1, 4501):
            context = client.put("key", str(number), context=context).context
            client.put("other", "value", blind="overwrite")  # leaves a gap in the context
        assert list(client.get("key", r="all").values) == [b"4500"]
    cluster.run("verify --wait 2m --timeout 30s")


run_cases({
    "the survivor stays intact": survivor_stays_intact,
    "a replacement copies the survivor": partial(survivor_is_copied, "replace"),
    "a pending replica copies the survivor": partial(survivor_is_copied, "remove"),
    "the source of a move is lost": source_is_lost,
    "the source of a move returns": source_returns,
    "1.1.0 abandoned a transfer": abandoned,
    "1.1.0 was abandoning a transfer at N=1": abandoning_at_one,
    "a writer reuses its context": reused_context,
}, 5)
