# SPDX-License-Identifier: Apache-2.0
"""redis-py and boto3, with the commands and answers of the contract's adapters.

Further commands: `pairs` writes the value to both halves of several pairs, which `read` returns,
the last pair first. `replace` has the expected value and the new one. `pop` swaps in no value.
`renew` extends a TTL by an hour."""
import json
import threading
import uuid

import boto3
import botocore.config
import botocore.exceptions
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from history import TTL_SECONDS

PAIRS = 3
current = threading.local()  # this thread's `call` and its `on_retry`
SCRIPTS = {
    "run": """for _, words in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(words)) end""",
    "count": """local n = (redis.call('get', KEYS[1]) or 0) + 1
        redis.call('set', KEYS[1], n) return n""",
    "swap": """local old = redis.call('zrange', KEYS[1], 0, -1)
        redis.call('del', KEYS[1]) redis.call('zadd', KEYS[1], 0, ARGV[1]) return old""",
    "set": """local old = redis.call('smembers', KEYS[1])
        redis.call('del', KEYS[1]) redis.call('sadd', KEYS[1], ARGV[1]) return old""",
    "release": """return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])"""}


class ReportedBackoff(NoBackoff):
    def compute(self, failures):
        current.on_retry()
        return 0


def with_routes(connection_class):
    class Connection(connection_class):
        def send_packed_command(self, *arguments, **options):
            self.connect()
            current.call.routes.append(str(self._sock.getsockname()[1]))
            super().send_packed_command(*arguments, **options)

    return Connection


class Redis:
    name = "redis"

    def __init__(self, address, timeout, retries, secrets, levels):
        tls = secrets and {"ssl": True, "ssl_ca_certs": secrets / "ca.crt",
                           "ssl_certfile": secrets / "admin.pem"}
        self.pools = {level: redis.Redis(
            *address, db=number, socket_timeout=timeout, decode_responses=True, **tls or {},
            retry=Retry(ReportedBackoff(), retries), retry_on_timeout=retries > 0)
            for number, level in enumerate(levels)}
        for db in self.pools.values():
            db.response_callbacks.clear()
            db.connection_pool.connection_class = with_routes(db.connection_pool.connection_class)

    def call(self, key, call, on_retry):
        current.call, current.on_retry = call, on_retry
        try:
            result = getattr(self, key.workload)(self.pools[key.level], key.name, call)
        except redis.RedisError as error:
            code = type(error).__name__.removesuffix("Error").upper()
            text = str(error) if code == "RESPONSE" else f"{code} {error}"
            is_refused = text.startswith(("CLUSTERDOWN", "TRYAGAIN", "WATCH Watched variable"))
            is_refused &= call.command != "pairs"
            # After a watched block has failed, the error can be that of its UNWATCH.
            is_refused |= "connecting to" in text and call.style != "watched"
            return f"{'refused' if is_refused else 'unknown'} {text}"
        if result is False:
            return "refused PRECONDITION"
        return " ".join(["ok", *(str(one) for one in result or [] if one is not None)])

    @staticmethod
    def send(db, style, *groups):
        """Pipelines groups of commands, each as a script, a block or plain commands."""
        pipeline = db.pipeline(transaction=False)
        for group in groups:
            if style == "script":
                group = [("EVAL", SCRIPTS["run"], len(group), *(words[1] for words in group),
                          json.dumps(group))]
            for words in [["MULTI"], *group, ["EXEC"]] if style == "block" else group:
                pipeline.execute_command(*words)
        replies = pipeline.execute(raise_on_error=False)
        for reply in replies:
            if isinstance(reply, Exception):
                raise reply
            if reply is None and style == "block":  # An earlier WATCH of this connection failed.
                raise redis.WatchError("Watched variable changed.")
            if isinstance(reply, list) and any(isinstance(one, Exception) for one in reply):
                raise redis.ResponseError(f"INCOMPLETE {reply}")
        return replies[-1]

    @staticmethod
    def watched(db, key, read, change):
        with db.pipeline() as block:
            block.watch(key)
            old = block.execute_command(*read)
            block.multi()
            change(block, old).execute()
        return old

    def register(self, db, key, call):
        field = ["f"] * (int(key[1:]) % 2)  # Every other key is a hash.
        prefix = "H" * len(field)
        if call.command == "write":
            self.send(db, call.style, [(prefix + "SET", key, *field, call.value),
                                       *[("EXPIRE", key, "3600")] * (call.style != "plain")])
        elif call.command == "remove":
            db.delete(key)
        else:
            return [db.execute_command(prefix + "GET", key, *field)]

    def expiry(self, db, key, call):
        if call.command == "write":
            self.send(db, call.style, [("SET", key, call.value, "EX", str(TTL_SECONDS))])
        elif call.command == "renew":
            return [] if db.expire(key, 3600) else False
        else:
            return [db.get(key)]

    def busy(self, db, key, call):
        return [db.get(key)]

    def cart(self, db, key, call):
        if call.command != "append":
            return db.smembers(key)
        self.send(db, call.style, [("SADD", key, call.value)])

    def counter(self, db, key, call):
        if call.command != "count":
            return [db.get(key)]
        if call.style == "watched":
            return [1 + int(self.watched(db, key, ("GET", key), lambda block, old: block.set(
                key, int(old or 0) + 1)) or 0)]
        if call.style == "block":
            return self.send(db, "block", [("INCR", key), ("EXPIRE", key, 3600)])[:1]
        return [db.incr(key) if call.style == "plain" else db.eval(SCRIPTS["count"], 1, key)]

    def conditional(self, db, key, call):
        """A lock, or the only member of a set or sorted set."""
        if call.command == "claim":
            return [] if db.set(key, call.value, nx=True, ex=3600) else False
        if call.command == "replace":
            return [] if db.eval(SCRIPTS["release"], 1, key, call.value) else False
        if call.command == "pop":
            return [db.spop(key)] if call.style == "set" else db.zpopmin(key)[:1]
        if call.style == "watched":
            return self.watched(db, key, ("ZRANGE", key, 0, -1),
                                lambda block, _: block.delete(key).zadd(key, {call.value: 0}))
        return db.eval(SCRIPTS.get(call.style, SCRIPTS["swap"]), 1, key, call.value)

    def pipeline(self, db, key, call):
        pairs, value = [(f"{{{key}.{i}}}a", f"{{{key}.{i}}}b") for i in range(PAIRS)], call.value
        if call.command == "read":  # Reading both halves would wait for the writer.
            return [2 * ((db.hget(a, a) if call.style == "hash" else db.get(a)) or "-")
                    for a, _ in reversed(pairs)]
        if call.command == "final":
            return ["".join(one or "-" for one in (
                db.hmget(a, a, b) if call.style == "hash" else db.mget(a, b)))
                for a, b in reversed(pairs)]
        self.send(db, call.style, *({
            "plain": [("MSET", a, value, b, value)], "hash": [("HSET", a, a, value, b, value)]
        }.get(call.style, [("SET", a, value), ("SET", b, value)]) for a, b in pairs))


class Dynamo:
    name = "boto3"

    def __init__(self, address, timeout, retries, secrets, api_key):
        host, port = address
        self.db = boto3.client(
            "dynamodb", "local", endpoint_url=f"http{'s' * bool(secrets)}://{host}:{port}",
            aws_access_key_id=api_key[0], aws_secret_access_key=api_key[1],
            verify=secrets and str(secrets / "ca.crt"), config=botocore.config.Config(
                read_timeout=timeout, connect_timeout=timeout, retries={"max_attempts": retries},
                proxies={}, parameter_validation=False))
        self.db.meta.events.register("before-send", self.count_attempt)

    def count_attempt(self, request, **_):
        if current.is_sent:
            current.on_retry()
        current.is_sent = True
        request.headers["Route"] = uuid.uuid4().hex
        current.call.routes.append(request.headers["Route"])

    def call(self, key, call, on_retry):
        current.call, current.on_retry, current.is_sent = call, on_retry, False
        try:
            return "ok " + self.send(key, call.command, call.value)
        except botocore.exceptions.ClientError as error:
            code = error.response["Error"]["Code"]
            code = code.replace("ConditionalCheckFailedException", "PRECONDITION")
            is_unknown = code in ("InternalServerError", "TransactionInProgressException")
            is_unknown |= code in ("502", "504")  # from the proxy
            return f"{'unknown' if is_unknown else 'refused'} {code} {error.response['Error']}"
        except (botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError) as error:
            is_refused = isinstance(error, botocore.exceptions.EndpointConnectionError)
            return f"{'refused' if is_refused else 'unknown'} {type(error).__name__}"

    def send(self, key, command, value):
        def item(half=""):
            return {"TableName": "items", "Key": {"k": {"S": key.name + half}}}

        def put(half=""):
            return {"TableName": "items", "Item": item(half)["Key"] | {"v": {"S": value}}}

        def text(reply):
            return "".join(reply.get("Item", reply.get("Attributes", {})).get("v", {}).values())

        db = self.db
        if key.workload == "pipeline" and command != "pairs":
            reply = db.transact_get_items(TransactItems=[{"Get": item(half)} for half in "ab"])
            return "".join(text(one or {}) or "-" for one in reply["Responses"])
        return text({
            "create": lambda: db.create_table(
                TableName="items", BillingMode="PAY_PER_REQUEST",
                KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}]),
            "write": lambda: db.put_item(**put()),
            "remove": lambda: db.delete_item(**item()),
            "swap": lambda: db.put_item(**put(), ReturnValues="ALL_OLD"),
            "pop": lambda: db.delete_item(**item(), ReturnValues="ALL_OLD"),
            "claim": lambda: db.put_item(**put(), ConditionExpression="attribute_not_exists(k)"),
            "replace": lambda: db.update_item(
                **item(), UpdateExpression="SET v = :new", ConditionExpression="v = :old",
                ExpressionAttributeValues={":old": {"S": value[0]}, ":new": {"S": value[1]}}),
            "count": lambda: db.update_item(
                **item(), UpdateExpression="ADD v :one", ReturnValues="ALL_NEW",
                ExpressionAttributeValues={":one": {"N": "1"}}),
            "pairs": lambda: db.transact_write_items(
                TransactItems=[{"Put": put(half)} for half in "ab"]),
        }.get(command, lambda: db.get_item(**item()))())
