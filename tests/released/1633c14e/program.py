# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of release 0.8."""
import os

import quorate

with quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=30, discover=False) as db:
    context, acks, w, dot = written = db.put("python", "value", w="all", strict=True)
    assert (acks, written.fallbacks) == (3, 0)
    assert db.get("python", strict=True).fallbacks == 0
    assert db.expire("python", 3600, strict=True).fallbacks == 0
    assert db.status()["slow_cause"] in ("none", "disk", "cpu", "network")
