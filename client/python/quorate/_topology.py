# SPDX-License-Identifier: Apache-2.0
"""The answer to a `topology` request. node/data/topology.h describes its binary fields."""
from __future__ import annotations

import functools
import io
import struct
from typing import Any

from quorate._hash import hasher
from quorate._link import Member

KEYS_MAX, BUCKETS_MAX = 2048, 16  # whose owners are remembered


class Reader(io.BytesIO):
    def byte(self) -> int:
        return self.read(1)[0]

    def varint(self) -> int:
        byte = self.byte()
        return byte if byte < 128 else byte - 128 + 128 * self.varint()

    def text(self) -> str:
        return self.read(self.byte()).decode(errors="replace")


def current_owners(changes: bytes) -> bytes:
    """The reply's own `owners` field omits the shards that a doubling has added."""
    reader = Reader(changes)
    reader.byte()  # layout
    reader.varint()  # epoch
    reader.read(24)  # parent digest, cluster, seed
    places = reader.varint() * reader.varint()
    reader.varint()  # epoch of the last doubling
    reader.read(9)  # doublings, plan
    for _ in range(reader.varint()):
        reader.read(8)  # id
        for _ in range(5):  # name, zone, host, addresses
            reader.text()
        reader.varint()  # weight
        reader.read(9)  # role, disk
    return reader.read(2 * places)


class Owners(dict[bytes, tuple[str, ...]]):
    """The ids of the owners of each key in one bucket, in preference order."""

    def __init__(self, shards: list[tuple[str, ...]], seed: int, bucket: bytes) -> None:
        self.shards, self.hash = shards, hasher(seed, bucket)

    def __missing__(self, key: bytes) -> tuple[str, ...]:
        if len(self) >= KEYS_MAX:
            self.clear()
        self[key] = owners = self.shards[self.hash(key) % len(self.shards)]
        return owners


class Topology:
    """Immutable, so the clusters of several event loops can share it."""

    def __init__(self, reply: dict[str, Any]) -> None:
        ids: list[str] = reply["ids"]
        self.epoch: int = reply["epoch"]
        self.cluster = int(reply["cluster"], 16)
        seed = int(reply["seed"], 16)
        changes = reply.get("changes") or b"\0"
        table = current_owners(changes) if changes[0] in (2, 3) else reply["owners"]
        shards = [tuple(map(ids.__getitem__, row))
                  for row in struct.iter_unpack(f"<{reply['replicas']}H", table)]
        views = [view for view in reply["members"] if view["owner"]]
        self.members = [Member(view["client_address"], view["id"], reply["cluster"])
                        for view in views]
        self.down = {view["id"] for view in views if view["state"] != "alive"}
        reader = Reader(reply.get("regions") or bytes(1 + len(ids)))
        self.replicas_by_region = {reader.text(): reader.byte() for _ in range(reader.byte())}
        self.region_of = {member: reader.text() for member in ids}
        self.owners_in = functools.lru_cache(BUCKETS_MAX)(functools.partial(Owners, shards, seed))

    def shard(self, bucket: bytes, key: bytes) -> int:
        owners = self.owners_in(bucket)
        return owners.hash(key) % len(owners.shards)

    def owners(self, bucket: bytes, key: bytes) -> tuple[str, ...]:
        return self.owners_in(bucket)[key]
