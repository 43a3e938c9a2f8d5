# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of release 1.2."""
import os

import quorate

db = quorate.Client(os.environ["QUORATE_ENDPOINTS"])
assert db.get("plain-007", r="all").text == "value number 7"
assert [entry.found for entry in db.get_many(["plain-001", "plain-101"])] == [True, False]
assert len(list(db.keys(prefix="plain-00"))) == 9
tags = db.bucket("py", merge=lambda values: b"".join(sorted(values)))
tags.put("k", "a")
tags.put("k", "b", ttl=600)
tags.update("k", lambda old: old + b"c")
assert tags.get("k").value == b"abc"
try:
    db.put("claim", "bob", only_if="absent")
    raise SystemExit("a second claim won")
except quorate.Error as error:
    assert error.code == "PRECONDITION" and error.entry.text == "ann" and not error.unknown
assert db.get("claim", latest=True).text == "ann"
types = db.bucket("$redis.0")
assert types.set_members("tags") == {b"red", b"blue"}
assert types.hash_fields("ada")[b"born"] == b"1815"
assert types.add("py-visits") == 1
db.close()
