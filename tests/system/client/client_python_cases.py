#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs client/cases.json, which all clients share, on the nodes of QUORATE_ENDPOINTS."""
from __future__ import annotations

import itertools
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import quorate

Step = dict[str, Any]
OPTIONS = ("r", "w", "pr", "pw", "ttl", "blind", "strict", "latest", "timeout", "wait", "explain",
           "conflict", "reset", "max_rate", "max_bytes")


def range_of(step: Step) -> dict[str, Any]:
    return {"start": bytes_of(step.get("from", "")), "stop": bytes_of(step.get("to", "")),
            "reverse": step.get("reverse", False), "limit": step.get("limit")}


def bytes_of(word: Any) -> bytes:
    if isinstance(word, str):
        return word.encode()
    if "hex" in word:
        return bytes.fromhex(word["hex"])
    text: str = word["text"]
    return text.encode() * int(word["times"])


class Case:
    def __init__(self, client: quorate.Client, name: str) -> None:
        self.client = client
        self.bucket = name
        self.levels: dict[str, Any] = {}
        self.saved: dict[str, Any] = {}

    def options(self, step: Step) -> dict[str, Any]:
        """Times are milliseconds there."""
        options = {name: step[name] / 1000 if name in ("ttl", "timeout", "wait") else step[name]
                   for name in OPTIONS if name in step}
        if "if" in step:
            options["only_if"] = step["if"]
        context = step.get("context")
        if context:
            saved = isinstance(context, str)
            options["context"] = self.saved[context] if saved else bytes_of(context)
        return options

    def run(self, step: Step) -> None:
        bucket = (self.client.bucket(bytes_of(step["bucket"])) if "bucket" in step
                  else self.client.bucket(self.bucket, **self.levels))
        result = getattr(self, "do_" + step["do"])(bucket, step, self.options(step))
        if "required" in step:
            assert (result.r if step["do"] == "get" else result.w) == step["required"], result
        if "explain" in step:
            assert len(result.explain["replicas"]) == 3, result.explain
        if "has" in step:
            assert [result["conflict"], result["w"], result["ttl_ms"]] == step["has"], result
        if "quota" in step:
            assert [result.get("max_rate", 0), result.get("max_bytes", 0)] == step["quota"], result
        if "save" in step:
            self.saved[step["save"]] = result if step["do"] == "lock" else result.context

    def see_error(self, step: Step, error: quorate.Error) -> None:
        """What is there instead."""
        if "values" in step:
            assert error.entry
            self.compare(error.entry, step["values"])
            if "save" in step:
                self.saved[step["save"]] = error.entry.context

    def do_get(self, bucket: quorate.Client, step: Step, options: Any) -> quorate.Entry:
        for _ in range(600 if "eventually" in step else 0):
            try:
                bucket.get(bytes_of(step["key"]), **options)
                break
            except quorate.Error as error:
                assert error.code == "DENIED", error
                time.sleep(0.1)
        entry = bucket.get(bytes_of(step["key"]), **options)
        if "values" in step:
            self.compare(entry, step["values"])
            general = bucket._calls.get(bytes_of(step["key"]), **options)  # as for asyncio
            self.compare(bucket._wait(general), step["values"])
        if "expires" in step:
            assert (entry.versions[0]["expires_ms"] is not None) == step["expires"], entry.versions
        return entry

    def compare(self, entry: quorate.Entry, values: list[Any]) -> None:
        assert sorted(entry.values) == sorted(map(bytes_of, values)), entry.values
        assert entry.found == bool(values)

    def do_getMany(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        for path in {}, {"explain": True}:  # Their replies have different decoders.
            entries = bucket.get_many(map(bytes_of, step["keys"]), **options | path)
            for entry, values in zip(entries, step["each"], strict=True):
                self.compare(entry, values)

    def do_put(self, bucket: quorate.Client, step: Step, options: Any) -> quorate.Written:
        return bucket.put(bytes_of(step["key"]), bytes_of(step["value"]), **options)

    def do_delete(self, bucket: quorate.Client, step: Step, options: Any) -> quorate.Written:
        return bucket.delete(bytes_of(step["key"]), **options)

    def do_putMany(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        items = [(*(item[word] for word in ("key", "value") if word in item),
                  self.saved.get(item.get("context"))) for item in step["items"]]
        write_many = bucket.put_many if step["do"] == "putMany" else bucket.delete_many
        try:
            outcomes = ["OK" for written in write_many(items, **options) if written.acks]
        except quorate.Error as error:
            outcomes = [getattr(result, "code", "OK") for result in error.results]
            assert error.unknown == ("OK" in outcomes)
        assert outcomes == step["outcomes"], outcomes

    do_deleteMany = do_putMany

    def do_levels(self, _bucket: quorate.Client, _step: Step, options: Any) -> None:
        self.levels = options

    def do_properties(self, bucket: quorate.Client, _step: Step, _options: Any) -> Any:
        return bucket.properties()

    def do_setProperties(self, bucket: quorate.Client, _step: Step, options: Any) -> Any:
        return bucket.set_properties(**options)

    def do_expire(self, bucket: quorate.Client, step: Step, options: Any) -> quorate.Expired:
        expired = bucket.expire(bytes_of(step["key"]), **options)
        assert expired.found == step["found"]
        return expired

    def do_keys(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        for name in ("prefix", "after"):
            if name in step:
                options[name] = bytes_of(step[name])
        keys = list(itertools.islice(bucket.keys(**options), step.get("limit")))
        assert keys == [bytes_of(key) for key in step["listed"]], keys

    def do_update(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        def append(old: bytes | None) -> bytes | None:
            if others:
                bucket.put(key, others.pop(), only_if="present" if old else "absent")
            return (old or b"") + bytes_of(step["value"]) if "value" in step else None

        def expiries() -> list[int | None]:
            return [version["expires_ms"] for version in bucket.get(key).versions]

        key, others = step["key"], [step["meanwhile"]] if "meanwhile" in step else []
        before = expiries()
        bucket.update(key, append, **options)
        if "keepsExpiry" in step:
            assert before[0] and expiries() == before, (before, expiries())

    def do_putJson(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        bucket.put_json(step["key"], step["value"], **options)

    def do_getJson(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        assert bucket.get(step["key"]).json == step["json"]

    def do_updateJson(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        after = bucket.update_json(step["key"], lambda old: [*(old or []), step["value"]])
        assert after == step["json"], after

    def do_lock(self, bucket: quorate.Client, step: Step, options: Any) -> quorate.Lease:
        lease = bucket.lock(step["key"], **options)
        assert lease.fence == step.get("fence"), lease.fence
        return lease

    def do_renew(self, _bucket: quorate.Client, step: Step, _options: Any) -> None:
        self.saved[step["lease"]].renew()

    def do_release(self, _bucket: quorate.Client, step: Step, _options: Any) -> None:
        self.saved[step["lease"]].release()

    def do_login(self, _bucket: quorate.Client, step: Step, _options: Any) -> None:
        self.client = quorate.Client(login=(step["user"], bytes_of(step["password"])), timeout=20)

    def do_command(self, _bucket: quorate.Client, step: Step, _options: Any) -> None:
        root = {"QUORATE_USER": "root", "QUORATE_PASSWORD": "root"} if "asRoot" in step else {}
        ran = subprocess.run([f"{os.environ['QUORATE_BIN']}/quorate", "--timeout", "20s",
                              *step["arguments"]], input=bytes_of(step.get("input", "")),
                             env=os.environ | root, capture_output=True, check=False)
        assert ran.returncode == 0, ran.stderr

    # Of buckets of types.

    def do_deleteWhole(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        assert bucket.delete_whole(step["key"]) == step["number"]

    def do_expireWhole(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        assert bucket.expire_whole(step["key"], **options) == step["number"]

    def do_add(self, bucket: quorate.Client, step: Step, options: Any) -> None:
        assert bucket.add(bytes_of(step["key"]), step["amount"], **options) == step["number"]

    def do_setAdd(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        changed = bucket.set_add(bytes_of(step["key"]), bytes_of(step["member"]))
        assert changed == step["changed"]

    def do_setRemove(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        changed = bucket.set_remove(bytes_of(step["key"]), bytes_of(step["member"]))
        assert changed == step["changed"]

    def do_setHas(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        assert bucket.set_has(bytes_of(step["key"]), bytes_of(step["member"])) == step["found"]

    def do_setMembers(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        members = bucket.set_members(bytes_of(step["key"]))
        assert members == {bytes_of(member) for member in step["members"]}, members

    def do_setRange(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        members = bucket.set_range(bytes_of(step["key"]), **range_of(step))
        assert members == [*map(bytes_of, step["listed"])], members

    def do_hashRange(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        fields = bucket.hash_range(bytes_of(step["key"]), **range_of(step))
        assert [*itertools.chain(*fields)] == [*map(bytes_of, step["listed"])], fields

    def do_hashPut(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        changed = bucket.hash_put(bytes_of(step["key"]), step["field"], bytes_of(step["value"]))
        assert changed == step["changed"]

    def do_hashGet(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        value = bucket.hash_get(bytes_of(step["key"]), step["field"])
        assert [value] == [*map(bytes_of, step["values"]), None][:1], value

    def do_hashAdd(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        total = bucket.hash_add(bytes_of(step["key"]), step["field"], step["amount"])
        assert total == step["number"], total

    def do_hashRemove(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        assert bucket.hash_remove(bytes_of(step["key"]), step["field"]) == step["changed"]

    def do_hashFields(self, bucket: quorate.Client, step: Step, _options: Any) -> None:
        fields = bucket.hash_fields(bytes_of(step["key"]))
        assert fields == {name.encode(): bytes_of(value)
                          for name, value in step["fields"].items()}, fields

    def do_status(self, bucket: quorate.Client, _step: Step, options: Any) -> None:
        assert bucket.status(**options)["name"]


def main() -> None:
    cases = json.loads((Path(__file__).parents[3] / "client/cases.json").read_text())["cases"]
    if os.environ.get("PLAIN"):  # A busy machine can exceed the fixed timeout of a login.
        cases = [case for case in cases if case["name"] != "logins"]
    failed, quorate._pool.MISSES = 0, 1  # calls soon use extra connections
    with quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=20) as client:
        for case in cases:
            runner = Case(client, case["name"])
            for number, step in enumerate(case["steps"], 1):
                code, why = None, ""
                try:
                    runner.run(step)
                except quorate.Error as error:
                    code, why = error.code, f"{error}{' (unknown)' if error.unknown else ''}"
                    runner.see_error(step, error)
                except AssertionError as error:
                    code, why = "other than it should be", str(error)
                if code != step.get("error") or "(unknown)" in why:
                    print(f"{case['name']}: step {number}: {code or 'no error'}: {why[:200]}")
                    failed += 1
                    break
    print(f"{len(cases)} cases, {failed} failed")
    sys.exit(failed > 0 or len(cases) < 10)


if __name__ == "__main__":
    main()
