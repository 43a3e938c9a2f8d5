# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of 4ef94abf."""
import os
from datetime import timedelta

import quorate

db = quorate.Client(os.environ["QUORATE_ENDPOINTS"].split(","), timeout=30, discover=False)
feed = db.bucket("news").watch(snapshot=True, marks=0.1)
assert next(event for event in feed if event.kind in ("put", "mark")).entry.text == "2"
assert db.bucket("$redis.0").hash_range("ada", "a", "c") == [(b"born", b"1815")]
own = db.bucket("py", w="all")
own.put_many([("a", "1"), ("b", "2")])
own.delete_many(["a"])
assert [entry.text for entry in own.get_many(["a", "b"])] == [None, "2"]
with own.lock("lock", timedelta(minutes=10), renew=True) as lease:
    assert lease.held and lease.fence > 0
assert issubclass(quorate.PreconditionError, quorate.Error)
db.close()
