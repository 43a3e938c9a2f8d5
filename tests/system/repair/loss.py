# SPDX-License-Identifier: Apache-2.0
"""Loses disks of real nodes, and recovers by running the commands that the tools print."""
import itertools
import os
import re
import shutil
import signal
import time
from functools import partial

from loss_drill import PATIENT, Drill, names
from loss_writers import clients_keep_writing
from quorate._types import record_of
from real_cluster import PATIENCE, free_port, printed, run_cases, until

# replicas, nodes, how many owners of one shard are lost, and the operator's first step.
# "plan" takes the shard of the staged plan; other cells spare as many of its owners as they can.
TABLE = """
    1 3 one replace       1 3 one rebuild       1 3 one remove        1 3 plan-one remove
    2 3 one replace       2 3 one remove        2 3 plan-one remove   2 5 plan-one swap
    2 3 all replace       2 5 all remove        2 5 plan-all remove   2 3 all image
    3 3 one rebuild       3 5 one swap          3 3 most replace      3 5 most remove
    3 5 plan-most remove  3 5 all replace       3 5 plan-all replace  3 5 all image
"""
PLAIN = ["1 3 plan-one remove"]
IN_CI = [*PLAIN, "2 3 all replace", "3 5 plan-most remove", "secure", "a removed member runs",
         "clients keep writing, 1 replica", "an old disk after a removal", "salvaged hints"]


# ---- the table

def victims_of(drill, lost):
    plan = drill.owners("plan", "$cluster")
    size = {"one": 1, "most": len(plan) // 2 + 1, "all": len(plan)}[lost.removeprefix("plan-")]
    rows = [plan] if lost.startswith("plan-") else drill.rows
    return sorted(min((set(some) for row in rows for some in itertools.combinations(row, size)),
                      key=lambda some: len(some & plan)))


def first_step(drill, victims, step):
    cluster, first = drill.cluster, victims[0]
    if step == "rebuild":
        until("the nodes to save their peers, which a rebuild needs", lambda: all(
            "member " in (cluster.folder / name / "ring").read_text() for name in victims))
        cluster.kill(*victims)
        for name in victims:
            cluster.start(name, "--rebuild")
        return
    if step == "image":
        cluster.stop(first)
        shutil.copytree(cluster.folder / first, cluster.folder / "image")
        cluster.start(first)
        cluster.await_health()
    drill.lose(victims)
    if step == "image":
        drill.move_disk("image", first)
        cluster.start(first)
        drill.replace(victims[1:])
    elif step == "replace":
        drill.replace(victims)
    elif step == "remove":
        drill.commit(*(f"remove {name} --dead" for name in victims))
    else:
        cluster.start("n9")
        cluster.await_status(r"(?m)^n9 .*alive")
        drill.commit(f"remove {first} --dead", f"replace {first} n9")


def cell(replicas, count, lost, step, cluster, drill=None):
    drill = drill or Drill(cluster)
    if not cluster.nodes:
        cluster.form(int(count), replicas, 16)
    if step in ("remove", "swap"):  # an inline commit must not stage this plan again
        cluster.plan("double", "commit --wait")
        cluster.await_health()
    drill.survey()
    victims, old, buckets = victims_of(drill, lost), names("old", 300), names("bucket", 12)
    is_lost = step != "image" and any(row <= set(victims) for row in drill.rows)
    intact = [key for key in old if not drill.owners(key) <= set(victims)]
    updated, deleted = intact[:20], intact[20:40]

    assert drill.put(old, w="all") == old
    for bucket in buckets:
        drill.call(lambda client: client.bucket(bucket).set_properties(strict=True))
    cluster.run("verify --wait 2m --timeout 30s")
    drill.back_up()
    assert drill.put(updated, "updated", w="all", blind="overwrite") == updated
    drill.call(lambda client: client.delete_many(deleted, w="all"))

    first_step(drill, victims, step)
    listed = drill.list_loss()
    assert bool(listed) == is_lost, f"wrong verdict: {listed}"
    assert drill.used_inline or not lost.startswith("plan-") or step == "replace"
    later = drill.put(names("later", 100), timeout=5)
    assert later, "no write is acknowledged"
    if listed:
        drill.finish(drill.follow(listed, "to give up"))

    drill.expect("old keys", sorted(set(old) - set(updated + deleted)), "value")
    drill.expect("updated keys", updated, "updated")
    drill.expect("deleted keys", deleted)
    drill.expect("later writes", later, "value")
    for bucket in buckets:
        until(f"the properties of {bucket}",
              lambda: drill.call(lambda client: client.bucket(bucket).properties())["strict"])
    drill.check_service()


# ---- other kinds of clusters

def two_processes(step, cluster):
    spare = set()  # the ports of a second process are ten higher
    for place in itertools.product(["n1", "n2", "n3"], ["listen", "peer", "gossip"]):
        while not (pairs := [port for port in spare if port + 10 in spare]):
            spare.add(free_port())
        cluster.ports[place] = pairs[0]
        spare -= {pairs[0], pairs[0] + 10}
    cluster.settings = ["--processes=2", "--memory=128M"]
    cell(*((2, 3, "all") if step == "replace" else (1, 3, "one")), step, cluster)


def regions(cluster):
    cluster.own_settings = {f"n{n}": [f"--region={'eu' if n < 4 else 'us'}"] for n in range(1, 6)}
    cell("eu=1,us=1", 5, "all", "replace", cluster)


def secure(cluster):
    drill, nodes = Drill(cluster), ["n1", "n2", "n3"]
    cluster.execute(["secrets", "secrets", *(f"{name}=127.0.0.1" for name in nodes)])
    cluster.credentials, drill.secrets = ["--secrets", "secrets/admin"], \
        cluster.folder / "secrets/admin"
    for name in nodes:
        cluster.own_settings[name] = [f"--secrets=secrets/{name}"]
        cluster.start(name, "--bootstrap=n1,n2,n3", "--bootstrap-shards=16")
    cluster.await_health()
    cluster.plan("copies 1", "commit --wait")
    cell(1, 3, "plan-one", "remove", cluster, drill)


def redis_counters(cluster):
    drill, keys = Drill(cluster), names("counter", 60)
    cluster.form(3, 2, 16)
    assert set(drill.redis(*(f"INCRBY {key} 10" for key in keys))) == {":10"}
    cluster.run("verify --wait 2m")
    drill.back_up()
    drill.lose(["n2", "n3"])
    drill.replace(["n2", "n3"])
    drill.recover()
    assert drill.lost_list
    assert set(drill.redis(*(f"INCR {key}" for key in keys))) == {":11"}
    assert set(drill.redis(*(f"GET {key}" for key in keys))) == {"11"}
    drill.check_service()


# ---- what an acceptance must not do

def load(cluster, prefix, count, options=""):
    keys = names(prefix, count)
    (cluster.folder / "rows.tsv").write_text("".join(f"{key}\t{'v' * 100}\n" for key in keys))
    cluster.run(f"load rows.tsv --timeout 30s {options}")
    return keys


def lose_during_transfer(drill):
    """The only shard's second owner fails while it copies to the replacement of the first.
    Returns the writes that the third node took as a fallback node, and that node."""
    cluster = drill.cluster
    cluster.form(3, 2, 1)
    drill.survey()
    first, second = sorted(drill.rows[0])
    load(cluster, "old", 20000, "--w all")
    drill.lose([first])
    hinted = load(cluster, "hinted", 10000)
    cluster.limit_repair("64K")
    drill.replace([first])
    until("the transfer to begin", lambda: drill.status(first)["keys"] > 500)
    drill.lose([second])
    drill.replace([second])
    cluster.limit_repair(None)
    assert drill.list_loss(), "the transfer finished"
    return hinted, (set(cluster.nodes) - drill.rows[0]).pop()


def hints_survive(cluster):
    drill = Drill(cluster)
    hinted, _ = lose_during_transfer(drill)
    drill.recover()
    drill.expect("hinted writes", hinted, "v" * 100)
    drill.check_service()


def cancelled_transfer(cluster):
    """A plan gives a lost shard another pending replica. The former one has copied some keys, and
    takes a write as a fallback node."""
    drill = Drill(cluster)
    cluster.form(3, 1, 1)
    drill.survey()
    (owner,) = drill.rows[0]
    receiver, other = sorted(set(cluster.nodes) - {owner})
    load(cluster, "key", 20000)
    cluster.limit_repair("64K")
    cluster.plan(f"commit --inline 'move 0 {owner} {receiver}'")  # a staged plan would be a key
    until("the transfer to begin", lambda: drill.status(receiver)["keys"] > 500)
    drill.lose([owner])
    copied = drill.status(receiver)["keys"]
    cluster.plan(f"commit --inline 'remove {owner} --dead;move 0 {owner} {other}'")
    cluster.limit_repair(None)
    assert drill.list_loss()
    cluster.run("put later value --w one --timeout 30s", via=[other])
    time.sleep(5)  # for it to prune its dot log, if it would
    drill.recover()
    until("the copied keys", lambda: copied <= cluster.run(
        "dump --format tsv --timeout 30s").stdout.count("v" * 100))
    drill.expect("later writes", ["later"], "value")
    drill.check_service()


def restart_during_acceptance(cluster):
    """The command may fail, but its success must be true."""
    drill = Drill(cluster)
    hinted, bystander = lose_during_transfer(drill)
    confirmation = cluster.spawn(printed(drill.lost_list, "to give up")[0])
    time.sleep(0.3)
    cluster.kill(bystander)
    cluster.start(bystander)
    out = confirmation.communicate()[0]
    if confirmation.returncode:
        assert "cluster accept-loss" in out.splitlines()[-1], out
        drill.recover()
    else:
        drill.expect("hinted writes", hinted, "v" * 100)
        drill.finish(out)
    assert "no shard is lost" in cluster.run("cluster accept-loss --timeout 30s").stdout
    drill.expect("hinted writes", hinted, "v" * 100)
    drill.check_service()


def old_disk_returns(step, cluster):
    """An old disk exits and keeps its data. Its expiry must not reach later hashes."""
    drill, keys = Drill(cluster), names("hash", 100)
    cluster.form(3 if step == "replace" else 5, 2, 16)
    drill.survey()
    victims = victims_of(drill, "all")
    keys = [key for key in keys if drill.owners(record_of(key).decode(), "$redis.0") <= {*victims}]
    assert keys and set(drill.redis(*(f"HSET {key} old 1" for key in keys))) == {":1"}
    assert set(drill.redis(*(f"EXPIRE {key} 3600" for key in keys))) == {":1"}
    plain = [key for key in names("plain", 200) if victims[0] in drill.owners(key)]
    assert drill.put(plain, w="all") == plain
    cluster.run("verify --wait 2m")
    first_step(drill, victims, step)
    drill.recover()
    assert set(drill.redis(*(f"HSET {key} new 2" for key in keys))) == {":1"}
    name = victims[0]
    if step == "replace":
        cluster.stop(name)
    else:  # as a script does that was written for the printed steps
        cluster.plan(f"remove {name} --dead", "commit --wait")
    drill.move_disk(f"{name}.old", name)
    for _ in range(2):
        drill.expect_fence(name)
    cluster.start(name, "--salvage")
    dumped = until("the dump", lambda: (run := cluster.run(
        "dump --r one --format tsv -b default", code=None, via=[name])).stdout.count(
        "\tvalue") >= len(plain) and run)
    assert all(f"{key}\tvalue" in dumped.stdout for key in plain), dumped.stdout
    cluster.stop(name)
    drill.expect_fence(name)
    cluster.start(name, "--rebuild")
    if step == "remove":
        cluster.await_status(rf"(?m)^{name} .*alive")
        drill.commit(f"join {name}")
    cluster.await_health()
    cluster.run("verify --wait 2m")
    for key in keys:
        replies = drill.redis(f"HGET {key} new", f"HGET {key} old", f"TTL {key}")
        assert replies == ["2", "$-1", ":-1"], replies


def salvaged_hints(cluster):
    """Between them, two salvaged disks have their own keys and the hints for the third node."""
    drill, keys, dumped = Drill(cluster), names("key", 200), set()
    cluster.form(3, 1, 16)
    assert drill.put(keys[:100]) == keys[:100]  # every node caches the bucket's properties
    drill.lose(["n1"])
    assert drill.put(keys[100:]) == keys[100:]
    for name in ("n2", "n3"):
        cluster.stop(name)
    for name in ("n2", "n3"):
        cluster.start(name, "--salvage")
        out = cluster.run("dump --r one --format tsv -b default", code=3, via=[name]).stdout
        assert "could not be read" not in out, out
        assert "takes no writes" in cluster.run("put k v --w one", code=7, via=[name]).stdout
        dumped |= set(re.findall(r"(?m)^(key\d+)\tvalue$", out))
        cluster.stop(name)
    assert dumped >= set(keys[100:]), sorted(set(keys[100:]) - dumped)


def removed_member_runs(cluster):
    drill, keys = Drill(cluster), names("key", 300)
    cluster.form(3, 1, 16)
    assert drill.put(keys) == keys
    cluster.cut_off("n2")
    cut = cluster.nodes.pop("n2")
    try:
        cluster.await_status("partitioned")
        # n2 may own the staged plan, and would then accept steps that it cannot commit.
        cluster.plan("commit --inline 'remove n2 --dead'")
        assert "n2 was removed but is still running" in \
            cluster.run("cluster accept-loss --timeout 30s", code=7).stdout
    finally:
        cluster.nodes["n2"] = cut
    cluster.stop("n2")
    cluster.start("n2")  # as the message says
    until("the moves", lambda: "no replicas are moving" in
          cluster.run("cluster status --moves", code=None, via=["n1"]).stdout)
    cluster.stop("n2")
    drill.expect("keys", keys, "value")
    drill.check_service()


def table_definitions(cluster):
    """The restore brings the table back, and reverts only the items of the lost shards."""
    def write(version):
        for key in names("item", 100):
            drill.dynamo("PutItem", Item={"id": {"S": key}, "version": {"S": version}})

    drill = Drill(cluster)
    cluster.form(3, 1, 16)
    drill.create_table()
    write("saved")
    drill.back_up()
    write("updated")
    drill.survey()
    first_step(drill, list(drill.owners("tables", "$tables")), "replace")
    drill.recover()
    assert "DynamoDB table definitions" in drill.lost_list
    items = drill.dynamo("Scan", ConsistentRead=True)["Items"]
    versions = [item["version"]["S"] for item in items]
    assert len(versions) == 100 and 0 < versions.count("saved") < 70, versions


def one_id_per_loss(cluster):
    drill = Drill(cluster)
    cluster.form(3, 1, 16)
    first_step(drill, ["n2"], "replace")
    drill.recover()
    (confirm,) = printed(drill.lost_list, "to give up")
    first_step(drill, ["n2"], "replace")
    assert confirm[-1] not in drill.list_loss()
    assert "nothing was done" in cluster.execute(confirm + PATIENT, code=7).stdout
    drill.recover()
    drill.check_service()


def member_is_paused(cluster):
    drill = Drill(cluster)
    cluster.form(3, 1, 16)
    first_step(drill, ["n2"], "replace")
    (confirm,) = printed(drill.list_loss(), "to give up")
    cluster.nodes["n3"].send_signal(signal.SIGSTOP)
    for command in (confirm[:-2], confirm):
        refusal = cluster.execute(command, code=None)
        assert refusal.returncode and "n3 does not answer" in refusal.stdout, refusal.stdout
    cluster.nodes["n3"].send_signal(signal.SIGCONT)
    drill.recover()
    drill.check_service()


def removal_during_acceptance(cluster):
    """A slow move delays the second removals. They must spare a member that the list has not
    named."""
    drill = Drill(cluster)
    cluster.form(5, 1, 2)
    drill.survey()
    (lost,), (source,) = drill.rows
    heir, receiver, bystander = sorted(set(cluster.nodes) - {lost, source})
    load(cluster, "key", 40000)
    cluster.limit_repair("64K")
    drill.lose([lost])
    steps = f"remove {lost} --dead;move 1 {source} {receiver}"
    plan = cluster.run(f"cluster plan commit --inline '{steps};move 0 {lost} {heir}' --timeout 30s",
                       code=None)
    if plan.returncode:  # The removal alone has chosen this heir.
        assert f"{heir} already has a replica" in plan.stdout, plan.stdout
        cluster.plan(f"commit --inline '{steps}'")
    confirmation = cluster.spawn(printed(drill.list_loss(), "to give up")[0] + PATIENT)
    assert any("waiting to write off" in line for line in confirmation.stdout)
    drill.lose([bystander])
    cluster.plan(f"commit --inline 'remove {bystander} --dead'")
    cluster.limit_repair(None)
    out = confirmation.communicate(timeout=PATIENCE)[0]
    assert confirmation.returncode == 0, out
    status = cluster.run("cluster status", code=None).stdout
    assert re.findall(r"(?m)^(n\d) .*\bremoved\b", status) == [bystander], status


def pause_during_acceptance(cluster):
    """A slow transfer keeps the command waiting. It must name the paused member, and give up."""
    drill = Drill(cluster)
    _, bystander = lose_during_transfer(drill)
    cluster.limit_repair("64K")
    confirmation = cluster.spawn(printed(drill.lost_list, "to give up")[0])
    until("the acceptance", lambda: any("has accepted the loss" in log.read_text()
                                        for log in cluster.folder.glob("n*.log")))
    cluster.nodes[bystander].send_signal(signal.SIGSTOP)
    out = confirmation.communicate(timeout=PATIENCE)[0]
    assert confirmation.returncode == 3, out
    assert f"waiting, because {bystander} does not answer" in out and "--shards 0" in out, out
    cluster.nodes[bystander].send_signal(signal.SIGCONT)
    cluster.limit_repair(None)
    drill.recover()
    drill.check_service()


CASES = {
    "hints survive": hints_survive,
    "a cancelled transfer": cancelled_transfer,
    "a restart during the acceptance": restart_during_acceptance,
    "a removal during the acceptance": removal_during_acceptance,
    "a pause during the acceptance": pause_during_acceptance,
    "an old disk after a replacement": partial(old_disk_returns, "replace"),
    "an old disk after a removal": partial(old_disk_returns, "remove"),
    "salvaged hints": salvaged_hints,
    "a removed member runs": removed_member_runs,
    "table definitions": table_definitions,
    "one ID per loss": one_id_per_loss,
    "a member is paused": member_is_paused,
    "two processes": partial(two_processes, "replace"),
    "two processes, removed": partial(two_processes, "remove"),
    "regions": regions,
    "secure": secure,
    "Redis counters": redis_counters,
    "clients keep writing, 1 replica": partial(clients_keep_writing, 1),
    "clients keep writing, 2 replicas": partial(clients_keep_writing, 2),
} | {row: partial(cell, *row.split()) for row in re.findall(r"\d \d \S+ \S+", TABLE)}

chosen = CASES if "ALL_CASES" in os.environ else IN_CI if os.environ.get("CI") == "true" else PLAIN
run_cases({name: CASES[name] for name in chosen}, 5)
