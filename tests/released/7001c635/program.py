# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of release 0.7."""
import os
import unittest

import quorate

test = unittest.TestCase()
test.assertRaisesRegex(quorate.InvalidError, "ca.crt", quorate.Client, secrets="absent")
os.environ.update(QUORATE_SECRETS="absent", QUORATE_TLS="no")
with quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=30, discover=False) as db:
    assert db.update("python", lambda old: b"[1]", on_fallback=test.fail) == b"[1]"
    assert db.update_json("python", lambda old: [*old, 2], on_fallback=test.fail) == [1, 2]
    assert db.bucket("$redis.0").counter_get("visits", pr=0) == 42
    assert db.status()["certificate_end_ms"] == 0
