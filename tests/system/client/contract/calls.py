# SPDX-License-Identifier: Apache-2.0
"""The calls of cases.txt: what a key holds before each of them, and after it has taken effect."""
from collections import namedtuple

# `command` is what the adapter runs. `kind` is the key's type, and selects its bucket.
Call = namedtuple("Call", "command kind before after")

READS = {name: Call(name, kind, "100", "100") for name, kind in {
    "get": "siblings", "get_strict": "siblings", "get_latest": "siblings", "get_many": "siblings",
    "counter_get": "counter", "members": "set"}.items()}
WRITES = {
    "put": Call("put", "siblings", "100", "100 101"),  # A repeat would add a third sibling.
    "put_strict": Call("put_strict", "siblings", "100", "100 101"),
    "put_many": Call("put_many", "siblings", "100", "100 101"),
    "delete": Call("delete", "siblings", "100", ""),
    "expire": Call("expire", "siblings", "100", "100 expiring"),
    "create": Call("create", "siblings", "", "101"),
    "update_siblings": Call("update", "siblings", "100", "101"),
    "update_lww": Call("update", "lww", "100", "101"),
    "update_typed": Call("update", "string", "100", "101"),
    "cas": Call("cas", "siblings", "100", "101"),
    "add": Call("add", "counter", "100", "101"),
    "set_add": Call("set_add", "set", "100", "100 101"),
    "hash_add": Call("hash_add", "hash", "100", "101"),
    "delete_whole": Call("delete_whole", "set", "100", ""),
    "lock": Call("lock", "lock", "", "1"),
}
CALLS = READS | WRITES | {
    "create_taken": Call("create", "siblings", "100", "101"),
    "who": Call("who", "siblings", "100", "100 101"),
    "sequence": Call(None, "lww", "", None),  # several calls: see faults.py
    "burst": Call("burst", "crowded", "", None),
} | {name: Call(name, "siblings", "100", "100") for name in ("keys", "watch", "where", "get_pr0")}


async def store(bucket, kind, key):
    if kind == "set":
        await bucket.set_add(key, "100")
    elif kind == "hash":
        await bucket.hash_put(key, "f", "100")
    else:
        await bucket.put(key, "100", blind="overwrite")


async def stored(bucket, kind, key):
    if kind == "set":
        values = await bucket.set_members(key)
    elif kind == "hash":
        values = (await bucket.hash_fields(key)).values()
    elif kind == "lock":
        values = [value.split()[0] for value in (await bucket.get(key)).values]
    else:
        entry = await bucket.get(key)
        values = entry.values + [b"expiring" for one in entry.versions if one["expires_ms"]]
    return b" ".join(sorted(values)).decode()


def allowed(call, answer):
    """What the key may hold after this answer."""
    words = answer.split()
    if call.command == "burst":
        done, unknown = words.count("ok"), words.count("unknown")
        return [str(total or "") for total in range(done, done + unknown + 1)]
    if words[0] == "fallback" and call.command == "update":
        return ["1 100"]
    return {"refused": [call.before], "unknown": [call.before, call.after]}.get(words[0],
                                                                                [call.after])
