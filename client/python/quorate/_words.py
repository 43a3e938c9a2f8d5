# SPDX-License-Identifier: Apache-2.0
"""What is asked for and what comes back, as people write it."""
from __future__ import annotations

import inspect
import json
import os
import reprlib
from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from decimal import Decimal
from typing import Any, NamedTuple, Union

from quorate._errors import Error
from quorate._msgpack import Found, expanded

Bytes = Union[str, bytes, bytearray, memoryview]
Level = Union[int, str]  # how many replicas: a number, or one of LEVELS
LEVELS = ("one", "quorum", "all", "local", "each")
Merge = Callable[[list[bytes]], Union[str, bytes]]
Change = Callable[[Union[bytes, None]], Union[str, bytes, None]]
JsonChange = Callable[[Any], Any]
Duration = Union[float, timedelta]  # a number counts seconds
Puts = Union[Mapping[Any, Bytes],
             Iterable[Union[tuple[Bytes, Bytes], tuple[Bytes, Bytes, Union[bytes, None]]]]]
Deletes = Iterable[Union[Bytes, tuple[Bytes, Union[bytes, None]]]]
Folder = Union[str, os.PathLike[str]]
Login = tuple[Union[str, bytes], Union[str, bytes]]

VALUE_MAX = 128 << 20  # what nodes take is less, and configured there
ZERO_ALLOWED = ("ttl", "wait")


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


def list_of(what: str, items: Iterable[Any]) -> list[Any]:
    """Rejects a single key, which Python would iterate character by character."""
    if not isinstance(items, (str, bytes, bytearray, memoryview)):
        try:
            each = iter(items)
        except TypeError:
            pass
        else:
            return list(each)
    raise Error("INVALID", f"{what} must be a list or another iterable, not {type(items).__name__}")


def puts_of(items: Puts) -> list[Any]:
    puts = list_of("items", items.items() if isinstance(items, Mapping) else items)
    if not isinstance(items, dict) and not all(
            isinstance(put, (tuple, list)) and len(put) in (2, 3) for put in puts):
        raise Error("INVALID", "each item must be (key, value) or (key, value, context)")
    return puts


def seconds(what: str, value: Duration, most: float) -> float:
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if isinstance(value, (int, float)) and 0 <= value <= most and (value or what in ZERO_ALLOWED):
        return value
    raise Error("INVALID", f"{what} is {value!r}: expected seconds, at most {most}")


def check_callback(what: str, callback: object) -> None:
    if callback is not None and (not callable(callback) or inspect.iscoroutinefunction(callback)):
        raise Error("INVALID", f"{what} must be an ordinary function without arguments")


def options_of(**given: Any) -> dict[str, Any]:
    """Those that were given, as the protocol has them."""
    options: dict[str, Any] = {}
    for name, value in given.items():
        if value is None:
            continue
        if name == "ttl":
            options["ttl_ms"] = max(round(seconds(name, value, 1 << 40) * 1000), int(bool(value)))
        elif name == "context":
            options[name] = bytes_of(name, value)
        elif name in ("strict", "latest", "explain", "reset"):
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
            raise Error("INVALID",
                        f"{name} is {value!r}: use a number of replicas or one of {LEVELS}")
    return options


def distinct_members(pairs: list[tuple[str, Any]]) -> None:
    if len(dict(pairs)) < len(pairs):
        raise ValueError('two keys of a dict become the same name, as 1 and "1" do; use str keys')


def json_dump(value: Any) -> bytes:
    try:
        text = json.dumps(value, separators=(",", ":"), allow_nan=False)
        json.loads(text, object_pairs_hook=distinct_members)
    except (TypeError, ValueError) as error:
        raise Error("INVALID", f"the value cannot be encoded as JSON: {error}") from error
    return text.encode()


def json_load(value: bytes | None, parse_float: Callable[[str], float] | None = None) -> Any:
    try:
        return None if value is None else json.loads(value, parse_float=parse_float)
    except ValueError as error:
        raise Error("INVALID", f"the stored value is not JSON: {error}") from error


def is_rounded(text: str) -> bool:
    """Whether a number has digits that a float does not hold, as opposed to being a printed one."""
    exact, number = Decimal(text), float(text)
    digits = len(bytes(exact.as_tuple().digits).rstrip(b"\0"))
    return digits > 15 and exact not in (Decimal(repr(number)), Decimal(f"{number:.{digits}g}"))


def parts_of(value: Any) -> dict[int, Any]:
    """The dicts and lists inside a value, by their identity."""
    parts, left = {}, [value]
    while left:
        part = left.pop()
        if isinstance(part, (dict, list)) and id(part) not in parts:
            parts[id(part)] = part
            left.extend(part.values() if isinstance(part, dict) else part)
    return parts


def json_change(change: JsonChange) -> Change:
    """If `change` modifies its argument, it must not return what append, pop or setdefault gives:
    None, a scalar, or a part of the value."""
    def on_bytes(value: bytes | None) -> bytes | None:
        rounded: dict[float, str] = {}

        def read_float(text: str) -> float:
            if len(text) > 16 and is_rounded(text):
                rounded[float(text)] = text
            return float(text)

        def refuse_rounded(text: str) -> float:
            if float(text) in rounded:
                raise Error("INVALID", f"update_json: {rounded[float(text)]} would be written as "
                                       f"{text}, so nothing was written; store such numbers as "
                                       "strings, or use update()")
            return 0

        decoded = json_load(value, read_float)
        parts = parts_of(decoded)
        changed = change(decoded)
        whole = (dict, list) if isinstance(decoded, dict) else (dict, list, tuple)  # see popitem
        is_part = changed is not decoded and (not isinstance(changed, whole)
                                              or id(changed) in parts | parts_of(decoded))
        if is_part and decoded != json_load(value):
            raise Error("INVALID", "update_json: the function changed its argument but did not "
                                   "return it, so nothing was written; return the whole new value")
        written = None if changed is None else json_dump(changed)
        if rounded:
            json_load(written, refuse_rounded)
        return written

    on_bytes.is_json = True  # type: ignore[attr-defined]  # so `merge` must return JSON
    return on_bytes


class Entry:
    """The result of a read: no value, one value, or the siblings left by concurrent writes.

    versions   one dict per value, with `value`, `dot`, `stamp`, `stamp_ms` and `expires_ms`
    context    the causal context; pass it to a write to replace all of these values
    replies    how many replicas answered, of the `r` that were required
    fallbacks  how many of those were fallback nodes rather than owners
    unanimous  whether all of those replicas held the same values
    explain    with explain=True, how the request was executed

    `fallback_only` is true if no owner of the key answered. Stored values may then be missing.
    Such a read raises UNAVAILABLE if it finds nothing, unless pr=0, and always with pr=1.
    """

    __slots__ = ("context", "replies", "r", "unanimous", "fallback_only", "explain", "fallbacks",
                 "_merge", "_found", "_versions")
    context: bytes | None
    explain: dict[str, Any] | None
    _found: Found | None  # stands for `_versions` until a program asks for those

    def __init__(self, reply: dict[str, Any] | Found, merge: Merge | None) -> None:
        self._merge = merge
        if isinstance(reply, tuple):
            _, _, self.context, (self.replies, self.r, self.unanimous) = self._found = reply
            self.fallbacks, self.fallback_only, self.explain = 0, False, None
            return
        self.versions, self.context = reply["values"], reply["context"]
        self.replies, self.r, self.unanimous = reply["replies"], reply["r"], reply["unanimous"]
        self.fallbacks = reply.get("fallbacks", 0)
        self.fallback_only, self.explain = reply.get("fallback_only", False), reply.get("explain")

    @property
    def versions(self) -> list[dict[str, Any]]:
        if found := self._found:
            self.versions = expanded(found)["values"]
        return self._versions

    @versions.setter
    def versions(self, versions: list[dict[str, Any]]) -> None:
        self._versions, self._found = versions, None

    def __repr__(self) -> str:
        values = self.values
        if len(values) == 1:
            return f"<Entry value={reprlib.repr(values[0])}>"
        return f"<Entry siblings={reprlib.repr(values)}>" if values else "<Entry not found>"

    @property
    def is_merging(self) -> bool:
        """Whether `value` can merge siblings."""
        return self._merge is not None

    @property
    def found(self) -> bool:
        """Whether the key has at least one value."""
        return found[0] is not None if (found := self._found) else bool(self._versions)

    @property
    def values(self) -> list[bytes]:
        """All values, unmerged."""
        return [version["value"] for version in self.versions]

    @property
    def value(self) -> bytes | None:
        """The value, or None if the key has none. Siblings with equal bytes count as one value.
        Different siblings are passed to `merge`; without `merge` this raises CONFLICT."""
        if found := self._found:
            return found[0]
        if len(self.versions) == 1:
            value: bytes = self.versions[0]["value"]
            return value
        values = sorted(set(self.values))
        if len(values) < 2:
            return values[0] if values else None
        if not self._merge:
            raise Error("CONFLICT", f"the key has {len(values)} siblings, because a put without a "
                                    "context adds a value: set a merge function, or read `values` "
                                    "and put one value with this entry's context")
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


class WrittenFields(NamedTuple):
    context: bytes | None
    acks: int
    w: int
    dot: str


class Written(WrittenFields):
    """The result of a put or delete. `acks` replicas stored the write durably, of the `w` that
    were required. `dot` identifies the write, and `context` lets a later write replace it.
    `fallbacks` of those replicas are fallback nodes, and the others are owners."""

    explain: dict[str, Any] | None = None  # not a field, because programs unpack the tuple
    fallbacks = 0

    @classmethod
    def of(cls, reply: dict[str, Any]) -> Written:
        written = cls(reply["context"], reply["acks"], reply["w"], reply["dot"])
        written.explain, written.fallbacks = reply.get("explain"), reply.get("fallbacks", 0)
        return written


class ExpiredFields(NamedTuple):
    found: bool
    context: bytes | None
    expires_ms: int | None


class Expired(ExpiredFields):
    """The result of `expire`. If `found` is False, the key had no value and nothing was written.
    `expires_ms` is the new expiry time in milliseconds since 1970, or None for never."""

    explain: dict[str, Any] | None = None
    fallbacks = 0

    @classmethod
    def of(cls, reply: dict[str, Any]) -> Expired:
        expired = cls(reply["found"], reply["context"], reply["expires_ms"])
        expired.explain, expired.fallbacks = reply.get("explain"), reply.get("fallbacks", 0)
        return expired
