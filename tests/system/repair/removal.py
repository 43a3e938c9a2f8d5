# SPDX-License-Identifier: Apache-2.0
"""An owner dies with writes that only it has, while another owner is catching up from it."""
import json
import signal
import subprocess
import urllib.request

from real_cluster import run_cases, until
from transfer_drill import TransferDrill
from transfer_writers import Redis

KEYS = [f"key{number:0200}" for number in range(6000)]  # 20 s at the lowest repair rate
FIELDS = 50000


class RemovalDrill(TransferDrill):
    def lose_source(self, fields):
        cluster = self.cluster
        cluster.settings = ["--memory=256M"]
        self.form(4)
        spare, self.receiver = self.receiver, self.leaver
        (self.other,) = self.rows[0] - {self.source, self.receiver}
        cluster.stop(self.receiver, spare)
        assert self.put(KEYS, "old") == KEYS
        self.send("HSET big " + " ".join(f"f{first + i} v" for i in range(500))
                  for first in range(0, fields, 500))
        cluster.stop(self.other)
        assert self.put(KEYS, "new", w=1, blind="overwrite") == KEYS
        cluster.limit_repair("64K")
        cluster.start(self.receiver)
        until("a page", lambda: self.status(self.receiver)["keys"] >= 500)
        cluster.kill(self.source)
        cluster.start(self.other)
        cluster.start(spare)
        self.await_dead(self.source)

    def remove_source(self):
        cluster, advice = self.cluster, f"only a removed member can have ({self.source})"
        cluster.limit_repair(None)
        cluster.plan(f"commit --inline 'remove {self.source} --dead' --wait")
        status = cluster.await_status(r"^degraded: a node lacks \d+ writes[^;]*; every shard")
        assert advice in status and "second time" in status and "unhealthy" not in status, status
        backup = cluster.run("backup early", code=None)  # an owner that is not ahead can feed it
        assert (backup.returncode, advice in backup.stdout) in {(0, False), (0, True), (3, True)}
        cluster.run(f"cluster can-stop {self.other} --wait 2m")
        until("a warning", lambda: advice in (cluster.folder / f"{self.receiver}.log").read_text())
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{cluster.address(self.receiver, 'http')}/metrics") as metrics:
            assert f'quorate_unfound_writes{{removed="{self.source}"}} ' in metrics.read().decode()

    def follow(self):
        self.backup = self.cluster.spawn([*self.cluster.options(), "backup", "saved", "--follow"])

    def consume(self, mirror):
        """Returns whether the consumer has caught up. It is interrupted if the feed is paused."""
        words = "watch --from snapshot --resync --cursor cursor --once".split()
        watch = self.cluster.spawn([*self.cluster.options(), *words])
        try:
            out, has_ended = watch.communicate(timeout=15)[0], True
        except subprocess.TimeoutExpired:
            watch.send_signal(signal.SIGINT)
            out, has_ended = watch.communicate()[0], False
            assert "watch: " in out, out  # It has said why it waits.
        for event in (json.loads(line) for line in out.splitlines() if line[:1] == "{"):
            if event["event"] == "put":
                mirror[event["key"]] = event["values"]
        return has_ended and not watch.returncode

    def check_followers(self, mirror):
        """Returns the value of each key."""
        self.cluster.await_health()
        until("the feed", lambda: self.consume(mirror))
        until("a restore point", lambda: not self.cluster.run(
            "backup verify saved --against-cluster --timeout 30s", None).returncode, 1)
        self.backup.send_signal(signal.SIGINT)
        self.backup.communicate()
        entries = self.call(lambda client: client.get_many(KEYS, r="all"))
        values = [[value.decode() for value in entry.values] for entry in entries]
        until("the mirror", lambda: self.consume(mirror) and values == [
            [version["value"] for version in mirror[key]] for key in KEYS])
        return values


def source_returns(cluster):
    drill, mirror = RemovalDrill(cluster), {}
    drill.lose_source(FIELDS)
    link = Redis(drill, drill.other)
    until("a leader", lambda: link.read(["SET lock 1 NX"]) in (["OK"], [None]))
    block = ["MULTI", "HSET big last v", "HLEN big", "EXEC"]
    while link.read(block)[-1] != "2":  # on a busy machine, the leader can run out of time
        assert link.last_error.startswith("-TRYAGAIN"), link.last_error
        assert drill.status(drill.receiver)["keys"] < FIELDS, "the block waits for the catch-up"
    assert [link.reply(), link.reply()] == ["1", str(FIELDS + 1)]
    assert drill.status(drill.receiver)["keys"] < FIELDS, "the catch-up has ended too early"
    drill.follow()
    drill.remove_source()
    drill.consume(mirror)
    cluster.start(drill.source)
    assert drill.check_followers(mirror) == [["new"]] * len(KEYS)


def source_is_given_up(cluster):
    drill, mirror = RemovalDrill(cluster), {}
    drill.lose_source(0)
    drill.follow()
    drill.remove_source()
    drill.consume(mirror)
    step = f"commit --inline 'remove {drill.source} --dead'"
    assert f"gives up the writes that only {drill.source} has" in cluster.plan(f"{step} --dry-run")
    cluster.plan(step)
    values = drill.check_followers(mirror)
    copied = values.count(["new"])
    assert copied >= 500 and copied + values.count(["old"]) == len(KEYS)


run_cases({"the source returns": source_returns, "the source is given up": source_is_given_up}, 2)
