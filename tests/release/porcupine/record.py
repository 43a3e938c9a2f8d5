# SPDX-License-Identifier: Apache-2.0
"""record.py HOST: competes for one key of each API through that node, until $TMPDIR/stop exists.

Appends each request to $TMPDIR/API.history, in the format of check.go. A request whose error says
that nothing was written is left out, so the check fails if its value appears.
"""
import json
import os
import random
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import botocore.config
import botocore.exceptions
import botocore.session
import quorate
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

HOST, FOLDER = sys.argv[1], Path(os.environ["TMPDIR"])
TIMEOUT, PERIOD = 3, 0.15  # seconds


class Native:
    def __init__(self):
        self.db = quorate.Client(f"{HOST}:7400", discover=False, timeout=TIMEOUT)
        self.entry = None

    def send(self, request):
        try:
            if random.random() < 0.4:
                self.entry, outcome = self.db.get("key", latest=True), "read"
            elif self.entry is not None and self.entry.found:
                request["expect"] = self.entry.text
                self.db.put("key", request["value"], only_if="unchanged",
                            context=self.entry.context)
                return "written"
            else:
                request["expect"] = ""
                self.db.put("key", request["value"], only_if="absent")
                return "written"
        except quorate.PreconditionError as error:
            self.entry, outcome = error.entry, "refused"
        except quorate.Error as error:
            return "unknown" if error.unknown and "expect" in request else None
        request["seen"] = self.entry.text if self.entry.found else ""
        return outcome


class Dynamo:
    """Every write returns the old item. GetItem is not used, because it is not linearizable."""

    def __init__(self):
        self.db = botocore.session.Session().create_client(
            "dynamodb", "local", endpoint_url=f"http://{HOST}:7403", aws_access_key_id="test",
            aws_secret_access_key="test", config=botocore.config.Config(
                read_timeout=TIMEOUT, retries={"max_attempts": 0}, proxies={}))
        self.db.meta.events.register("before-call", self.ask_for_item)
        self.db.meta.events.register("after-call", self.keep_response)
        self.last, self.response = "", None

    # Debian 12's botocore predates ReturnValuesOnConditionCheckFailure.
    def ask_for_item(self, params, **_):
        more = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
        params["body"] = json.dumps(json.loads(params["body"]) | more).encode()

    def keep_response(self, http_response, **_):
        self.response = http_response

    def send(self, request):
        key, value = {"k": {"S": "key"}}, {"S": request["value"]}
        fields, values = {"TableName": "items", "ReturnValues": "ALL_OLD"}, {}
        if self.last and random.random() < 0.8:
            request["expect"], values = self.last, {":old": {"S": self.last}}
            fields |= {"ConditionExpression": "v = :old", "ExpressionAttributeValues": values}
        try:
            if random.random() < 0.5:
                answer = self.db.put_item(Item=key | {"v": value}, **fields)
            else:
                fields["ExpressionAttributeValues"] = values | {":new": value}
                answer = self.db.update_item(Key=key, UpdateExpression="SET v = :new", **fields)
            old, outcome = answer.get("Attributes"), "written"
        except self.db.exceptions.ConditionalCheckFailedException:
            old, outcome = json.loads(self.response.content).get("Item"), "refused"
        except botocore.exceptions.ClientError:
            return "unknown" if self.response.status_code >= 500 else None
        except botocore.exceptions.EndpointConnectionError:
            return None
        except botocore.exceptions.HTTPClientError:
            return "unknown"
        request["seen"] = old["v"]["S"] if old else ""
        self.last = request["value" if outcome == "written" else "seen"]
        return outcome


class Lock:
    """The lock does not expire during the test, so any client may release it for its holder."""

    def __init__(self):
        self.db = redis.Redis(HOST, socket_timeout=TIMEOUT, retry=Retry(NoBackoff(), 0),
                              decode_responses=True)
        self.lock = self.db.lock("lock", timeout=3600)

    def send(self, request):
        try:
            holder = self.db.get("lock")  # may be stale, and is not checked
            if holder and random.random() < 0.6:
                request.update(expect=holder, value="")
                self.lock.do_release(holder)
                return "written"
            request["expect"] = ""
            taken = self.lock.acquire(blocking=False, token=request["value"])
            return "written" if taken else "refused"
        except redis.exceptions.LockNotOwnedError:
            return "refused"
        except redis.RedisError as error:
            rejected = str(error).startswith(("CLUSTERDOWN", "TRYAGAIN"))
            return "unknown" if "expect" in request and not rejected else None


class Programs:
    """The register is the only member of a sorted set, so replacing it changes two records."""

    SWAP = """local old = table.concat(redis.call('zrange', KEYS[1], 0, -1))
        if old ~= ARGV[1] then return old end
        redis.call('del', KEYS[1]) redis.call('zadd', KEYS[1], 0, ARGV[2])
        return old"""

    def __init__(self):
        self.db = redis.Redis(HOST, socket_timeout=TIMEOUT, retry=Retry(NoBackoff(), 0),
                              decode_responses=True)
        self.last = ""

    def script(self, request):
        request["expect"] = self.last
        request["seen"] = self.db.eval(self.SWAP, 1, "set", self.last, request["value"])

    def block(self, request):
        with self.db.pipeline() as block:
            block.watch("set")
            request["expect"] = request["seen"] = "".join(block.zrange("set", 0, -1))
            block.multi()
            block.delete("set").zadd("set", {request["value"]: 0}).execute()

    def pop(self, request):
        request["value"] = ""
        request["seen"] = "".join(member for member, _ in self.db.zpopmin("set"))

    def send(self, request):
        if not (FOLDER / "upgraded").exists():
            return None
        try:
            random.choice([self.script, self.script, self.block, self.pop])(request)
        except redis.RedisError as error:
            rejected = str(error).startswith(("CLUSTERDOWN", "TRYAGAIN", "Watched variable"))
            return None if rejected or "connecting to" in str(error) else "unknown"
        is_written = request.get("expect", request["seen"]) == request["seen"]
        self.last = request["value" if is_written else "seen"]
        return "written" if is_written else "refused"


def run(api):
    client = api()
    with open(FOLDER / f"{api.__name__.lower()}.history", "ab", buffering=0) as history:
        while not (FOLDER / "stop").exists():
            time.sleep(PERIOD - time.monotonic() % PERIOD)  # all clients collide
            request = {"node": HOST, "value": uuid.uuid4().hex[:12], "call": time.monotonic_ns()}
            if outcome := client.send(request):
                request |= {"return": time.monotonic_ns(), "outcome": outcome}
                history.write(json.dumps(request).encode() + b"\n")


with ThreadPoolExecutor(8) as pool:
    list(pool.map(run, [Native, Dynamo, Lock, Programs] * 2))
