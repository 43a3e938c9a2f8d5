# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of release 0.6."""
import os

import quorate

with quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=30, discover=False) as db:
    entry = db.get("claim", pr=1)
    assert entry.text == "ann" and entry.fallback_only is False
    assert db.status().keys() >= {"fallback_reads", "compactions", "expiring_keys", "pass_lag_ms"}
