# SPDX-License-Identifier: Apache-2.0
"""The answer to a `topology` request. node/data/topology.h describes its binary fields."""
from __future__ import annotations

import io
import struct
from typing import Any

from quorate._hash import key_hash
from quorate._link import Member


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


class Topology:
    """Immutable, so the clusters of several event loops can share it."""

    def __init__(self, reply: dict[str, Any]) -> None:
        ids: list[str] = reply["ids"]
        self.epoch: int = reply["epoch"]
        self.cluster = int(reply["cluster"], 16)
        self._seed = int(reply["seed"], 16)
        changes = reply.get("changes") or b"\0"
        table = current_owners(changes) if changes[0] in (2, 3) else reply["owners"]
        self._owners = [tuple(map(ids.__getitem__, row))
                        for row in struct.iter_unpack(f"<{reply['replicas']}H", table)]
        views = [view for view in reply["members"] if view["owner"]]
        self.members = [Member(view["client_address"], view["id"], reply["cluster"])
                        for view in views]
        self.down = {view["id"] for view in views if view["state"] != "alive"}
        reader = Reader(reply.get("regions") or bytes(1 + len(ids)))
        self.replicas_by_region = {reader.text(): reader.byte() for _ in range(reader.byte())}
        self.region_of = {member: reader.text() for member in ids}

    def shard(self, bucket: bytes, key: bytes) -> int:
        return key_hash(self._seed, bucket, key) % len(self._owners)

    def owners(self, bucket: bytes, key: bytes) -> tuple[str, ...]:
        """The ids of the key's owners, in preference order."""
        return self._owners[self.shard(bucket, key)]
