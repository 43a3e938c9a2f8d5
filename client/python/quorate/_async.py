# SPDX-License-Identifier: Apache-2.0
"""The client for asyncio. `Client` waits for what it does."""
from __future__ import annotations

import asyncio
import copy
import functools
import os
import re
import ssl
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Iterable
from typing import Any

from quorate._cluster import Cluster, Clusters, Settings
from quorate._errors import Error
from quorate._keys import look_up
from quorate._link import Way
from quorate._lock import AsyncLease
from quorate._msgpack import Found, expanded
from quorate._request import MANY, Ask, Batch, Form, Job, form_of
from quorate._types import (check, is_typed, parts_of, range_options, record_of, shown,
                            shown_reply, text_value)
from quorate._update import Update
from quorate._watch import Event, Feed, feed_options
from quorate._words import (Bytes, Change, Deletes, Duration, Entry, Expired, Folder, JsonChange,
                            Level, Login, Merge, Puts, Written, bytes_of, check_callback,
                            json_change, json_dump, json_load, list_of, options_of, puts_of,
                            seconds)

PAGE_MAX = 1024  # records
PASSES_MAX = 3  # over the records of a key
READ, WRITE = ("r", "pr", "strict"), ("w", "pw", "strict")
# The levels of a bucket handle that apply to each method.
LEVELS_OF = {"get": READ, "group": READ, "put": WRITE, "delete": WRITE, "add": WRITE,
             "expire": ("r", *WRITE)}


async def all_of(calls: list[Coroutine[Any, Any, None]]) -> None:
    """Waits for all calls. Of several errors, it raises one with an unknown outcome first."""
    errors = [end for end in await asyncio.gather(*calls, return_exceptions=True) if end]
    if errors:
        raise max(errors, key=lambda error: isinstance(error, Error) and error.unknown)


def written_of(results: list[Written | Error]) -> list[Written]:
    written = [result for result in results if isinstance(result, Written)]
    errors = [result for result in results if isinstance(result, Error)]
    if not errors:
        return written
    text = f"{len(errors)} of {len(results)} writes failed; the first: {errors[0].text}"
    failure = Error(errors[0].code, text, bool(written) or any(one.unknown for one in errors))
    failure.results = results
    raise failure


def addresses_of(endpoints: str | Iterable[str] | None) -> list[str]:
    if endpoints is None or endpoints == "":
        endpoints = os.environ.get("QUORATE_ENDPOINTS") or "127.0.0.1:7400"
    named = [endpoints] if isinstance(endpoints, str) else list_of("endpoints", endpoints)
    if not all(isinstance(address, str) for address in named):
        raise Error("INVALID", f"endpoints is {named!r}: expected strings of the form host:port")
    return re.findall(r"[^\s,]+", ",".join(named))


class AsyncClient:
    """The client for asyncio. It has the same methods as `Client`, which documents them.

    Up to 1024 requests are in flight. Further calls wait in a queue, and their timeout starts when
    they leave it. Several event loops may share one client; each loop gets its own connections,
    which `asyncio.run` closes when it returns.
    """

    def __init__(self, endpoints: str | Iterable[str] | None = None, *, merge: Merge | None = None,
                 timeout: Duration = 2, tls: ssl.SSLContext | None = None,
                 login: Login | None = None, discover: bool = True, region: str | None = None,
                 r: Level | None = None, w: Level | None = None, pr: Level | None = None,
                 pw: Level | None = None, strict: bool | None = None,
                 secrets: Folder | None = None) -> None:
        if region is None:
            region = os.environ.get("QUORATE_REGION", "") if discover else ""
        if not isinstance(region, str) or region and not discover:
            raise Error("INVALID", "region must be a string, and requires discovery")
        self._clusters = Clusters(Settings(addresses_of(endpoints), seconds("timeout", timeout, 60),
                                           Way(tls, login, secrets), discover, region))
        self._timeout = self._clusters.newest.timeout
        self._perform: Callable[[Job], Awaitable[Any]] = self._clusters.perform
        self._levels = options_of(r=r, w=w, pr=pr, pw=pw, strict=strict)
        self._bucket = b"default"
        self._types_bucket = b"$redis.0"  # for counters, sets and hashes
        self._is_typed = False
        self._merge = merge

    def __repr__(self) -> str:
        return f"<AsyncClient {self._describe()}>"

    def _describe(self) -> str:
        endpoints = ",".join(self._clusters.newest.settings.endpoints)
        settings = {"bucket": self._bucket.decode(errors="backslashreplace")} | self._levels
        return " ".join([endpoints, *(f"{name}={value!r}" for name, value in settings.items())])

    def _at(self, **levels: Any) -> AsyncClient:
        """The same bucket with other default levels."""
        other = copy.copy(self)
        other._levels = self._levels | options_of(**levels)
        return other

    @property
    def _cluster(self) -> Cluster:
        return self._clusters.current()

    def bucket(self, name: Bytes, *, merge: Merge | None = None, r: Level | None = None,
               w: Level | None = None, pr: Level | None = None, pw: Level | None = None,
               strict: bool | None = None) -> AsyncClient:
        other = self._at(r=r, w=w, pr=pr, pw=pw, strict=strict)
        other._bucket = other._types_bucket = bytes_of("bucket's name", name, 255, 1)
        other._is_typed = is_typed(other._bucket)
        other._merge = merge or self._merge
        return other

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        await self._clusters.close()
        await asyncio.sleep(0)  # the loop closes the sockets

    def _record(self, key: Bytes) -> bytes:
        if self._is_typed:
            return record_of(key)
        record = key.encode() if type(key) is str else key
        if type(record) is bytes and 0 < len(record) <= 2048:
            return record
        return bytes_of("key", key, 2048, 1)

    def _form(self, method: str, bucket: bytes, options: dict[str, Any],
              timeout: Duration | None) -> Form:
        if self._levels:
            options = {name: level for name, level in self._levels.items()
                       if name in LEVELS_OF[method]} | options
        return form_of(method, bucket, options,
                       self._timeout if timeout is None else seconds("timeout", timeout, 60))

    def _ask(self, method: str, key: Bytes, options: dict[str, Any], timeout: Duration | None,
             value: bytes | None = None) -> Ask:
        return Ask(self._form(method, self._bucket, options, timeout), self._record(key), value)

    def _stored(self, value: Bytes) -> bytes:
        return text_value(value) if self._is_typed else bytes_of("value", value)

    def _entry(self, reply: dict[str, Any] | Found) -> Entry:
        return Entry(shown_reply(expanded(reply)) if self._is_typed else reply, self._merge)

    def _found(self, reply: dict[str, Any] | Found, pr: Level | None) -> Entry:
        """The entry of a get. Only an owner can tell that a key is missing."""
        entry = self._entry(reply)
        if entry.fallback_only and not entry.found and (
                self._levels.get("pr") if pr is None else pr) != 0:
            raise Error("UNAVAILABLE", "no owner of the key answered, and the fallback nodes have "
                                       "no value, so the key may exist; pass pr=0 to accept that")
        return entry

    def _explained(self, error: Error, method: str) -> Error:
        if error.code == "KIND" and method != "put":
            error.text += f"; use {method}_whole() for a hash or set"
        if error.code == "PRECONDITION" and error.result:
            error.entry = self._entry(error.result)
        return error

    async def _write(self, ask: Ask) -> Any:
        try:
            return await self._perform(ask)
        except Error as error:
            self._explained(error, ask.form.method)
            raise

    async def _write_many(self, method: str, items: list[Any], timeout: Duration | None,
                          **given: Any) -> list[Written]:
        """Attempts every write, even if some fail. An item is (key, value[, context])."""
        def form_for(context: bytes | None) -> Form:
            return self._form(method, self._bucket, options_of(context=context, **given), timeout)

        def ask_of(item: Any) -> Ask:
            form = plain() if len(item) == 2 or item[2] is None else form_for(item[2])
            value = self._stored(item[1]) if method == "put" else None
            return Ask(form, self._record(item[0]), value)

        plain = functools.cache(lambda: form_for(None))
        if self._clusters.is_closed:
            return written_of([Error("CLOSED", "the client was closed") for _ in items])
        return written_of([
            self._explained(one, method) if isinstance(one, Error) else Written.of(one)
            for one in await self._perform(Batch(items, ask_of, (Error,)))])

    async def get(self, key: Bytes, *, r: Level | None = None, pr: Level | None = None,
                  strict: bool | None = None, latest: bool | None = None,
                  explain: bool | None = None, timeout: Duration | None = None) -> Entry:
        options = {} if r is pr is strict is explain is latest is None else options_of(
            r=r, pr=pr, strict=strict, explain=explain, latest=latest)
        ask = Ask(self._form("get", self._bucket, options, timeout), self._record(key))
        return self._found(await self._perform(ask), pr)

    async def get_many(self, keys: Iterable[Bytes], *, r: Level | None = None,
                       pr: Level | None = None, strict: bool | None = None,
                       explain: bool | None = None, timeout: Duration | None = None) -> list[Entry]:
        options = options_of(r=r, pr=pr, strict=strict, explain=explain)
        if not (names := list_of("keys", keys)):
            return []
        form = self._form("get", self._bucket, options, timeout)
        replies = await self._perform(Batch(names, lambda key: Ask(form, self._record(key))))
        merge, is_plain = self._merge, not self._is_typed
        return [Entry(reply, merge) if is_plain and type(reply) is not dict
                else self._found(reply, pr) for reply in replies]

    async def put(self, key: Bytes, value: Bytes, *, w: Level | None = None,
                  pw: Level | None = None, ttl: Duration | None = None,
                  context: bytes | None = None, blind: str | None = None,
                  only_if: str | None = None, strict: bool | None = None,
                  explain: bool | None = None, timeout: Duration | None = None) -> Written:
        options = options_of(w=w, pw=pw, ttl=ttl, context=context, blind=blind, only_if=only_if,
                             strict=strict, explain=explain)
        ask = self._ask("put", key, options, timeout, self._stored(value))
        return Written.of(await self._write(ask))

    async def put_json(self, key: Bytes, value: Any, **options: Any) -> Written:
        return await self.put(key, json_dump(value), **options)

    async def delete(self, key: Bytes, *, w: Level | None = None, pw: Level | None = None,
                     context: bytes | None = None, blind: str | None = None,
                     only_if: str | None = None, strict: bool | None = None,
                     explain: bool | None = None, timeout: Duration | None = None) -> Written:
        options = options_of(w=w, pw=pw, context=context, blind=blind, only_if=only_if,
                             strict=strict, explain=explain)
        return Written.of(await self._write(self._ask("delete", key, options, timeout)))

    async def put_many(self, items: Puts, *, w: Level | None = None, pw: Level | None = None,
                       ttl: Duration | None = None, blind: str | None = None,
                       strict: bool | None = None, explain: bool | None = None,
                       timeout: Duration | None = None) -> list[Written]:
        return await self._write_many("put", puts_of(items), timeout, w=w, pw=pw, ttl=ttl,
                                      blind=blind, strict=strict, explain=explain)

    async def delete_many(self, keys: Deletes, *, w: Level | None = None, pw: Level | None = None,
                          strict: bool | None = None, explain: bool | None = None,
                          timeout: Duration | None = None) -> list[Written]:
        items = [(one[0], None, one[1]) if isinstance(one, tuple) and len(one) == 2 else (one, None)
                 for one in list_of("keys", keys)]
        return await self._write_many("delete", items, timeout, w=w, pw=pw, strict=strict,
                                      explain=explain)

    async def expire(self, key: Bytes, ttl: Duration, *, r: Level | None = None,
                     w: Level | None = None, pw: Level | None = None, strict: bool | None = None,
                     explain: bool | None = None, timeout: Duration | None = None) -> Expired:
        options = options_of(ttl=ttl, r=r, w=w, pw=pw, strict=strict, explain=explain)
        return Expired.of(await self._write(self._ask("expire", key, options, timeout)))

    async def update(self, key: Bytes, change: Change, *, r: Level | None = None,
                     w: Level | None = None, pr: Level | None = None, pw: Level | None = None,
                     strict: bool | None = None, ttl: Duration | None = None,
                     only_if: str | None = None, timeout: Duration | None = None,
                     on_fallback: Callable[[], object] | None = None) -> bytes | None:
        bucket = self._at(r=r, w=w, pr=pr, pw=pw, strict=strict)
        return await Update(bucket, key, ttl=ttl, only_if=only_if, timeout=timeout,
                            on_fallback=on_fallback).apply(change)

    async def update_json(self, key: Bytes, change: JsonChange, **options: Any) -> Any:
        return json_load(await self.update(key, json_change(change), **options))

    async def lock(self, key: Bytes, ttl: Duration, *, wait: Duration | None = None,
                   renew: bool = False, on_lost: Callable[[], object] | None = None,
                   timeout: Duration | None = None) -> AsyncLease:
        check_callback("lock: on_lost", on_lost)
        bucket = copy.copy(self)
        bucket._levels = {}  # a lock always uses a majority
        lease = AsyncLease(bucket, key, ttl, timeout)
        await lease._shield(lease._acquire(wait))
        if renew or on_lost:
            lease._keeper = self._cluster.spawn(lease._keep(renew, on_lost))
        return lease

    async def keys(self, *, prefix: Bytes = b"", after: Bytes = b"", r: Level = "quorum",
                   timeout: Duration | None = None) -> AsyncIterator[bytes]:
        behind: Bytes | None = after
        while behind is not None:
            names, behind = await self.keys_page(prefix, behind, r, timeout)
            for name in names:
                yield name

    async def keys_page(self, prefix: Bytes, after: Bytes, r: Level,
                        timeout: Duration | None) -> tuple[list[bytes], bytes | None]:
        """One page of `keys`, and the `after` of the next page, or None after the last."""
        options = {"prefix": bytes_of("prefix", prefix, 2048),
                   "behind": bytes_of("key", after, 2048)}
        if self._is_typed:
            return await self._typed_page(options["prefix"], options["behind"], r, timeout)
        return await self._page(options, r, timeout)

    async def _page(self, options: dict[str, Any], r: Level,
                    timeout: Duration | None) -> tuple[list[bytes], bytes | None]:
        """Keys as they are stored."""
        page = await look_up(self._cluster, [self._bucket, options], options_of(r=r)["r"], timeout)
        records = copy.copy(self)
        records._is_typed = False
        entries = await records.get_many(page.doubtful, r=r, pr=1, timeout=timeout)
        gone = {name for name, entry in zip(page.doubtful, entries) if not entry.found}
        return [name for name in page.names if name not in gone], page.behind

    async def _typed_page(self, prefix: bytes, after: bytes, r: Level,
                          timeout: Duration | None) -> tuple[list[bytes], bytes | None]:
        """Each key once: where its first record was met the next page begins behind all of them."""
        options = {"prefix": b"", "behind": record_of(after) + b"\xff" if after else b""}
        names: dict[bytes, None] = {}
        place: bytes | None = b""
        while place is not None and not names:
            records, place = await self._page(options, r, timeout)
            names = {key: None for key in (parts_of(record)[0] for record in records)
                     if key != after}
            options["behind"] = place or b""
        behind = list(names)[-1] if place is not None else None
        return [name for name in names if name.startswith(prefix)], behind

    async def watch(self, *, prefix: Bytes = b"", cursor: bytes | None = None,
                    snapshot: bool = False, resync: bool = False, part: tuple[int, int] = (0, 1),
                    marks: Duration | None = None) -> AsyncGenerator[Event, None]:
        feed = await self._feed(feed_options(prefix, cursor, snapshot, resync, part, marks))
        try:
            while True:
                for event in await feed.page():
                    yield event
        finally:
            feed.close()

    async def _feed(self, options: dict[str, Any]) -> Feed:
        return Feed(self._cluster, self._bucket, options, self._merge)

    async def properties(self, *, timeout: Duration | None = None) -> dict[str, Any]:
        return dict(await self._cluster.request("bucket_show", [self._bucket, {}], timeout))

    async def set_properties(self, *, conflict: str | None = None, r: Level | None = None,
                             w: Level | None = None, pr: Level | None = None,
                             pw: Level | None = None, strict: bool | None = None,
                             ttl: Duration | None = None, reset: bool = False,
                             max_rate: int | None = None, max_bytes: int | None = None,
                             timeout: Duration | None = None) -> dict[str, Any]:
        if conflict not in (None, "siblings", "lww"):
            raise Error("INVALID", f"conflict is {conflict!r}: expected 'siblings' or 'lww'")
        options = options_of(strict=strict, ttl=ttl, reset=reset or None)
        options |= {"conflict": conflict} if conflict else {}
        for name, limit in ("max_rate", max_rate), ("max_bytes", max_bytes):
            options |= {} if limit is None else {name: limit}
        for name, level in ("r", r), ("w", w), ("pr", pr), ("pw", pw):
            options |= {name: level} if level == "default" else options_of(**{name: level})
        return dict(await self._cluster.request("bucket_set", [self._bucket, options], timeout))

    async def status(self, address: str | None = None, *,
                     timeout: Duration | None = None) -> dict[str, Any]:
        reply: dict[str, Any] = await self._cluster.request("status", [{}], timeout, address)
        return reply

    # Counters, sets and hashes.

    async def _request(self, method: str, key: Bytes, part: tuple[bytes, Bytes],
                       options: dict[str, Any], timeout: Duration | None,
                       value: bytes | None = None) -> dict[str, Any]:
        check(self._types_bucket)
        form = self._form(method, self._types_bucket, options, timeout)
        ask = Ask(form, record_of(key, *part), value)
        reply: dict[str, Any] = expanded(await self._perform(ask))
        # A bare number, set or hash cannot carry the mark that an Entry has.
        if reply.get("fallback_only") and (self._levels | options).get("pr") != 0:
            raise Error("UNAVAILABLE", "no owner of the key answered; to accept the partial value "
                                       "of the fallback nodes, pass pr=0 to Client() or bucket()")
        return reply

    async def add(self, key: Bytes, amount: int = 1, *, w: Level | None = None,
                  pw: Level | None = None, strict: bool | None = None,
                  timeout: Duration | None = None) -> int:
        options = options_of(w=w, pw=pw, strict=strict) | {"amount": amount}
        reply = await self._request("add", key, (b"", b""), options, timeout=timeout)
        return int(reply["number"])

    async def counter_get(self, key: Bytes, *, r: Level | None = None, pr: Level | None = None,
                          strict: bool | None = None, timeout: Duration | None = None) -> int:
        reply = await self._request("get", key, (b"", b""), options_of(r=r, pr=pr, strict=strict),
                                    timeout=timeout)
        values = shown(reply["values"])
        try:
            return int(values[0]["value"]) if values else 0
        except ValueError:
            raise Error("INVALID", "the value of the key is not a whole number") from None

    async def set_add(self, key: Bytes, member: Bytes, *, w: Level | None = None,
                      pw: Level | None = None, strict: bool | None = None,
                      timeout: Duration | None = None) -> bool:
        options = options_of(w=w, pw=pw, strict=strict)
        reply = await self._request("put", key, (b"s", member), options, timeout, text_value(b""))
        return not reply.get("replaced")

    async def set_remove(self, key: Bytes, member: Bytes, *, w: Level | None = None,
                         pw: Level | None = None, strict: bool | None = None,
                         timeout: Duration | None = None) -> bool:
        reply = await self._request("delete", key, (b"s", member),
                                    options_of(w=w, pw=pw, strict=strict), timeout=timeout)
        return bool(reply.get("replaced"))

    async def set_has(self, key: Bytes, member: Bytes, *, r: Level | None = None,
                      pr: Level | None = None, strict: bool | None = None,
                      timeout: Duration | None = None) -> bool:
        reply = await self._request("get", key, (b"s", member),
                                    options_of(r=r, pr=pr, strict=strict), timeout=timeout)
        return bool(reply["found"])

    async def set_members(self, key: Bytes, *, r: Level | None = None, pr: Level | None = None,
                          strict: bool | None = None,
                          timeout: Duration | None = None) -> set[bytes]:
        return set(await self._parts(key, b"s", options_of(r=r, pr=pr, strict=strict), timeout))

    async def hash_put(self, key: Bytes, field: Bytes, value: Bytes, *, w: Level | None = None,
                       pw: Level | None = None, strict: bool | None = None,
                       timeout: Duration | None = None) -> bool:
        options = options_of(w=w, pw=pw, strict=strict)
        reply = await self._request("put", key, (b"h", field), options, timeout, text_value(value))
        return not reply.get("replaced")

    async def hash_get(self, key: Bytes, field: Bytes, *, r: Level | None = None,
                       pr: Level | None = None, strict: bool | None = None,
                       timeout: Duration | None = None) -> bytes | None:
        reply = await self._request("get", key, (b"h", field),
                                    options_of(r=r, pr=pr, strict=strict), timeout=timeout)
        values = [version["value"] for version in shown(reply["values"])]
        return values[0] if values else None

    async def hash_add(self, key: Bytes, field: Bytes, amount: int = 1, *, w: Level | None = None,
                       pw: Level | None = None, strict: bool | None = None,
                       timeout: Duration | None = None) -> int:
        options = options_of(w=w, pw=pw, strict=strict) | {"amount": amount}
        reply = await self._request("add", key, (b"h", field), options, timeout=timeout)
        return int(reply["number"])

    async def hash_remove(self, key: Bytes, field: Bytes, *, w: Level | None = None,
                          pw: Level | None = None, strict: bool | None = None,
                          timeout: Duration | None = None) -> bool:
        reply = await self._request("delete", key, (b"h", field),
                                    options_of(w=w, pw=pw, strict=strict), timeout=timeout)
        return bool(reply.get("replaced"))

    async def hash_fields(self, key: Bytes, *, r: Level | None = None, pr: Level | None = None,
                          strict: bool | None = None,
                          timeout: Duration | None = None) -> dict[bytes, bytes]:
        return await self._parts(key, b"h", options_of(r=r, pr=pr, strict=strict), timeout)

    async def set_range(self, key: Bytes, start: Bytes = b"", stop: Bytes = b"", *,
                        reverse: bool = False, limit: int | None = None, r: Level | None = None,
                        timeout: Duration | None = None) -> list[bytes]:
        options = range_options(b"s", start, stop, reverse) | options_of(r=r)
        return [member for member, _ in await self._range(key, options, limit, timeout)]

    async def hash_range(self, key: Bytes, start: Bytes = b"", stop: Bytes = b"", *,
                         reverse: bool = False, limit: int | None = None, r: Level | None = None,
                         timeout: Duration | None = None) -> list[tuple[bytes, bytes]]:
        options = range_options(b"h", start, stop, reverse) | options_of(r=r)
        return await self._range(key, options, limit, timeout)

    async def delete_whole(self, key: Bytes, *, r: Level | None = None, w: Level | None = None,
                           pr: Level | None = None, pw: Level | None = None,
                           strict: bool | None = None, timeout: Duration | None = None) -> int:
        bucket = self._at(r=r, w=w, pr=pr, pw=pw, strict=strict)
        return await bucket._each_record(key, "delete", {}, timeout)

    async def expire_whole(self, key: Bytes, ttl: Duration, *, r: Level | None = None,
                           w: Level | None = None, pr: Level | None = None, pw: Level | None = None,
                           strict: bool | None = None, timeout: Duration | None = None) -> int:
        bucket = self._at(r=r, w=w, pr=pr, pw=pw, strict=strict)
        return await bucket._each_record(key, "expire", options_of(ttl=ttl), timeout)

    async def _each_record(self, key: Bytes, method: str, options: dict[str, Any],
                           timeout: Duration | None) -> int:
        """Deletes or expires all records of a key. Later passes catch records added meanwhile."""
        done: set[bytes] = set()

        async def change(item: dict[str, Any]) -> None:
            context = {"context": item["context"]} if method == "delete" else {}
            form = self._form(method, self._types_bucket, options | context, timeout)
            await self._perform(Ask(form, item["key"]))
            done.add(item["key"])

        try:
            for _ in range(PASSES_MAX):
                before = len(done)
                async for items in self._pages(key, {"items": MANY}, timeout):
                    await all_of([change(item) for item in items if item["key"] not in done])
                if len(done) == before:
                    break
        except Error as error:
            if not done:
                raise
            raise Error(error.code, f"{error.text}; {len(done)} members or fields were already "
                                    "changed: repeat the call", True) from error
        return len(done)

    async def _pages(self, key: Bytes, options: dict[str, Any],
                     timeout: Duration | None) -> AsyncIterator[list[dict[str, Any]]]:
        """The records of a key."""
        while True:
            reply = await self._request("group", key, (b"", b""), options, timeout=timeout)
            yield reply["items"]
            if not reply["more"]:
                return
            options = options | {"after": reply["after"]}

    async def _range(self, key: Bytes, options: dict[str, Any], limit: int | None,
                     timeout: Duration | None) -> list[tuple[bytes, bytes]]:
        """The names and values of an ordered read."""
        if limit is not None and (not isinstance(limit, int) or limit < 0):
            raise Error("INVALID", f"limit is {limit!r}: expected a whole number from 0, or None")
        found: list[tuple[bytes, bytes]] = []
        page = {} if limit is None else {"items": max(min(limit, PAGE_MAX), 1)}
        async for items in self._pages(key, options | page, timeout):
            found += [(parts_of(item["key"])[2], version["value"])
                      for item in items for version in shown(item["values"])]
            if limit is not None and len(found) >= limit:
                break
        return found[:limit]

    async def _parts(self, key: Bytes, kind: bytes, options: dict[str, Any],
                     timeout: Duration | None) -> dict[bytes, bytes]:
        """All of one kind."""
        found: dict[bytes, bytes] = {}
        others = 0
        async for items in self._pages(key, options, timeout):
            for item in items:
                _, is_kind, field = parts_of(item["key"])
                others += is_kind != kind
                if is_kind == kind:
                    found.update((field, version["value"]) for version in shown(item["values"]))
        if others and not found:
            raise Error("KIND", "the key holds another kind of value")
        return found
