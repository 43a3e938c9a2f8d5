# SPDX-License-Identifier: Apache-2.0
"""What is asked for and what comes back, as people write it."""
from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any, NamedTuple, Union

from quorate._errors import Error

Bytes = Union[str, bytes, bytearray, memoryview]
Level = Union[int, str]  # how many replicas: a number, or one of LEVELS
LEVELS = ("one", "quorum", "all", "local", "each")
Merge = Callable[[list[bytes]], Union[str, bytes]]
Change = Callable[[Union[bytes, None]], Union[str, bytes, None]]
JsonChange = Callable[[Any], Any]
Login = tuple[Union[str, bytes], Union[str, bytes]]

VALUE_MAX = 128 << 20  # what nodes take is less, and configured there


def bytes_of(what: str, value: Bytes, most: int = VALUE_MAX, least: int = 0) -> bytes:
    if isinstance(value, str):
        value = value.encode()
    elif isinstance(value, (bytearray, memoryview)):
        value = bytes(value)
    elif not isinstance(value, bytes):
        raise Error("INVALID", f"the {what} must be str or bytes, not {type(value).__name__}")
    if len(value) < least:
        raise Error("INVALID", f"the {what} is empty")
    if len(value) > most:
        raise Error("TOO_LARGE", f"the {what} has {len(value)} bytes: at most {most} are allowed")
    return value


def seconds(what: str, value: float, most: float) -> float:
    if isinstance(value, (int, float)) and 0 <= value <= most and (value or what == "ttl"):
        return value
    raise Error("INVALID", f"{what} is {value!r}: expected seconds, at most {most}")


def options_of(**given: Any) -> dict[str, Any]:
    """Those that were given, as the protocol has them."""
    options: dict[str, Any] = {}
    for name, value in given.items():
        if value is None:
            continue
        if name == "ttl":
            options["ttl_ms"] = max(round(seconds(name, value, 1 << 40) * 1000), int(value > 0))
        elif name == "context":
            options[name] = bytes_of(name, value)
        elif name in ("strict", "latest"):
            options[name] = bool(value)
        elif name == "only_if":
            if value not in ("absent", "present", "unchanged"):
                raise Error("INVALID",
                            f"only_if is {value!r}: expected 'absent', 'present' or 'unchanged'")
            options["if"] = value
        elif name == "blind":
            if value not in ("siblings", "overwrite"):
                raise Error("INVALID", f"blind is {value!r}: expected 'siblings' or 'overwrite'")
            options[name] = value
        elif value in LEVELS or type(value) is int and 0 <= value <= 7:
            options[name] = value
        else:
            raise Error("INVALID", f"{name} is {value!r}: use 0 to 7 or one of {LEVELS}")
    return options


def json_dump(value: Any) -> bytes:
    try:
        return json.dumps(value, separators=(",", ":"), allow_nan=False).encode()
    except (TypeError, ValueError) as error:
        raise Error("INVALID", f"the value cannot be encoded as JSON: {error}") from error


def json_load(value: bytes | None) -> Any:
    try:
        return None if value is None else json.loads(value)
    except ValueError as error:
        raise Error("INVALID", f"the stored value is not JSON: {error}") from error


def json_change(change: JsonChange) -> Change:
    def on_bytes(value: bytes | None) -> bytes | None:
        changed = change(json_load(value))
        return None if changed is None else json_dump(changed)

    return on_bytes


class Entry:
    """The result of a read: no value, one value, or the siblings left by concurrent writes.

    versions   one dict per value, with `value`, `dot`, `stamp`, `stamp_ms` and `expires_ms`
    context    the causal context; pass it to a write to replace all of these values
    replies    how many replicas answered, of the `r` that were required
    unanimous  whether all of those replicas held the same values
    """

    __slots__ = ("versions", "context", "replies", "r", "unanimous", "_merge")

    def __init__(self, reply: dict[str, Any], merge: Merge | None) -> None:
        self.versions: list[dict[str, Any]] = reply["values"]
        self.context: bytes | None = reply["context"]
        self.replies: int = reply["replies"]
        self.r: int = reply["r"]
        self.unanimous: bool = reply["unanimous"]
        self._merge = merge

    @property
    def is_merging(self) -> bool:
        """Whether `value` can merge siblings."""
        return self._merge is not None

    @property
    def found(self) -> bool:
        """Whether the key has at least one value."""
        return bool(self.versions)

    @property
    def values(self) -> list[bytes]:
        """All values, unmerged."""
        return [version["value"] for version in self.versions]

    @property
    def value(self) -> bytes | None:
        """The value, or None if the key has none. Siblings with equal bytes count as one value.
        Different siblings are passed to `merge`; without `merge` this raises CONFLICT."""
        values = self.values
        if len(values) > 1:
            values = sorted(set(values))
        if len(values) < 2:
            return values[0] if values else None
        if not self._merge:
            raise Error("CONFLICT", f"the key has {len(values)} siblings, because a put without a "
                                    "context adds a value: write with update() or "
                                    "blind='overwrite', set a merge function, or read `values`")
        return bytes_of("merged value", self._merge(values))

    @property
    def text(self) -> str | None:
        """`value`, decoded as UTF-8."""
        value = self.value
        return None if value is None else value.decode()

    @property
    def json(self) -> Any:
        """`value`, parsed as JSON. Raises INVALID if the value is not JSON."""
        return json_load(self.value)


class Written(NamedTuple):
    """The result of a put or delete. `acks` replicas stored the write durably, of the `w` that
    were required. `dot` identifies the write, and `context` lets a later write replace it."""

    context: bytes | None
    acks: int
    w: int
    dot: str

    @classmethod
    def of(cls, reply: dict[str, Any]) -> Written:
        return cls(reply["context"], reply["acks"], reply["w"], reply["dot"])


class Expired(NamedTuple):
    """The result of `expire`. If `found` is False, the key had no value and nothing was written.
    `expires_ms` is the new expiry time in milliseconds since 1970, or None for never."""

    found: bool
    context: bytes | None
    expires_ms: int | None

    @classmethod
    def of(cls, reply: dict[str, Any]) -> Expired:
        return cls(reply["found"], reply["context"], reply["expires_ms"])
