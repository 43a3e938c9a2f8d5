# SPDX-License-Identifier: Apache-2.0
"""The parts of a disk loss test: the clients' data, the loss, and an operator who runs only the
commands that the tools print."""
import asyncio
import contextlib
import json
import re
import shlex
import socket
import urllib.request

import quorate
from quorate._topology import Topology
from real_cluster import PATIENCE, printed, until

PATIENT = ["--timeout", "30s"]  # by default, a busy member would have only a second to answer


def names(prefix, count):
    return [f"{prefix}{i}" for i in range(count)]


class Drill:
    def __init__(self, cluster):
        self.cluster, self.secrets, self.has_backup = cluster, None, False
        self.used_inline, self.lost_list = False, None

    # ---- clients

    def call(self, work):
        async def run():
            endpoints = map(self.cluster.address, list(self.cluster.nodes))
            async with quorate.AsyncClient(endpoints, timeout=30, secrets=self.secrets) as client:
                return await work(client)
        return asyncio.run(run())

    def put(self, keys, value="value", **options):
        """Returns the keys whose write was acknowledged."""
        async def work(client):
            results = await asyncio.gather(*(client.put(key, value, **options) for key in keys),
                                           return_exceptions=True)
            return [key for key, result in zip(keys, results) if not isinstance(result, Exception)]
        return self.call(work)

    def expect(self, what, keys, *values):
        entries = self.call(lambda client: client.get_many(keys))
        wrong = [key for key, entry in zip(keys, entries)
                 if [version["value"].decode() for version in entry.versions] != list(values)]
        assert not wrong, f"{len(wrong)} of {len(keys)} {what} are wrong, such as {wrong[:3]}"

    def redis(self, *commands):
        """Returns the first line of each reply, or a bulk string's text."""
        host, port = self.cluster.address(min(self.cluster.nodes), "redis").split(":")
        with socket.create_connection((host, port), 60) as link, link.makefile("rw") as stream:
            def ask(command):
                print(command, end="\r\n", file=stream, flush=True)
                line = stream.readline().strip()
                return stream.readline().strip() if re.match(r"\$\d", line) else line
            return [ask(command) for command in commands]

    def dynamo(self, operation, **body):
        request = urllib.request.Request(
            f"http://{self.cluster.address(min(self.cluster.nodes), 'http')}/",
            json.dumps({"TableName": "items", **body}).encode(),
            {"X-Amz-Target": f"DynamoDB_20120810.{operation}",
             "Content-Type": "application/x-amz-json-1.0"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            return json.load(reply)

    def create_table(self):
        self.dynamo("CreateTable", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                    AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                    BillingMode="PAY_PER_REQUEST")

    def status(self, name):
        return self.call(lambda client: client.status(self.cluster.address(name)))

    def survey(self):
        """Notes each shard's owners, as sets of node names."""
        reply = self.call(lambda client: client._cluster.request("topology", [{}]))
        node = {view["id"]: re.match(r"n\d+", view["name"])[0] for view in reply["members"]}
        self.topology = Topology(reply)
        shards = self.topology.owners_in(b"").shards
        self.rows = [frozenset(map(node.get, row)) for row in shards]

    def owners(self, key, bucket="default"):
        return self.rows[self.topology.shard(bucket.encode(), key.encode())]

    def back_up(self):
        self.cluster.run("backup saved --timeout 30s")
        self.has_backup = True

    # ---- the loss

    def lose(self, victims):
        """Keeps each disk as NAME.old, and waits until the other members have noticed."""
        self.cluster.kill(*victims)
        for name in victims:
            self.move_disk(name, f"{name}.old")
        for name in victims:
            self.await_dead(name)

    def await_dead(self, name):
        self.cluster.await_status(rf"(?m)^{name} .*\bdead\b")

    def move_disk(self, source, target):
        folder = self.cluster.folder
        if (folder / target).exists():
            (folder / target).rename(folder / f"{target}.{len(self.cluster.commands)}")
        (folder / source).rename(folder / target)

    def replace(self, victims):
        for name in victims:
            self.cluster.start(name, f"--replace={name}")

    def expect_fence(self, name):
        log = self.cluster.folder / f"{name}.log"
        before = log.read_text().count("this disk was written off")
        with contextlib.suppress(AssertionError):  # it may exit before it listens
            self.cluster.start(name)
        assert self.cluster.nodes.pop(name).wait(PATIENCE) == 7
        assert log.read_text().count("this disk was written off") == before + 1

    # ---- the operator

    def follow(self, out, label):
        (command,) = printed(out, label)
        return self.cluster.execute(command + PATIENT).stdout

    def commit(self, *steps, commands=None):
        """Stages and commits the steps, or commits them inline if the client recommends that."""
        cluster = self.cluster
        for words in commands or [[*cluster.options(), "cluster", "plan", *shlex.split(step)]
                                  for step in steps]:
            staging = cluster.execute(words + PATIENT, code=None)
            if staging.returncode:
                break
        else:
            return self.follow(staging.stdout, "to apply")
        assert "--inline" in staging.stdout, f"staging fails with no way out: {staging.stdout}"
        preview = printed(staging.stdout)[-1]
        if len(steps) > 1:  # as the message says
            preview[preview.index("--inline") + 1] = ";".join(steps)
        self.used_inline = True
        return self.follow(cluster.execute(preview + PATIENT).stdout, "to apply")

    def list_loss(self):
        """Waits until the status is healthy or refers to accept-loss, and returns that list."""
        def verdict():
            status = self.cluster.run("cluster status --moves", code=None)
            is_healthy = status.returncode == 0 and "no replicas are moving" in status.stdout
            return (is_healthy or "cluster accept-loss" in status.stdout) and status
        status = until("health or a report of lost shards", verdict)
        if status.returncode == 0 and "accept-loss" not in status.stdout:
            return None
        assert status.returncode == 3, status.stdout
        self.lost_list = self.cluster.run("cluster accept-loss --timeout 30s").stdout
        assert "are written off" in self.lost_list, self.lost_list
        return self.lost_list

    def finish(self, accepted):
        """Runs the restore that follows an acceptance, if there is a backup, and returns its
        output."""
        restored = None
        for command in printed(accepted, "next") if self.has_backup else []:
            words = [{"BACKUP": "saved"}.get(word, word) for word in command]
            restored = self.cluster.execute(words).stdout
        self.cluster.await_health()
        return restored

    def recover(self):
        if listed := self.list_loss():
            self.finish(self.follow(listed, "to give up"))
            assert "no shard is lost" in self.follow(listed, "to give up")  # it can be repeated

    def check_service(self):
        """Any key can be written, also conditionally, the replicas agree, and nothing is staged."""
        fresh, conditional = names("fresh", 100), names("conditional", 100)
        assert self.put(fresh) == fresh, "writes fail"
        assert self.put(conditional, only_if="absent") == conditional, "conditional writes fail"
        self.expect("new keys", fresh + conditional, "value")
        self.cluster.run("verify --wait 2m --timeout 30s")
        assert "nothing is staged" in self.cluster.plan("show")
        self.cluster.await_health()
