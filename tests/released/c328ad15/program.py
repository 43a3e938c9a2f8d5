# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of release 0.5."""
import os

import quorate

db = quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=30, discover=False)
assert db.counter_get("visits") == 42
assert db.add("py-counter") == 1
assert db.hash_range("ada", "a", "c") == [(b"born", b"1815")]
db.close()
