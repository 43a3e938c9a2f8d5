# SPDX-License-Identifier: Apache-2.0
"""A program written against the Python client of release 0.9."""
import logging
import logging.handlers
import os

import quorate

records = logging.handlers.BufferingHandler(1000)
logging.getLogger("quorate").addHandler(records)
logging.getLogger("quorate").setLevel(logging.DEBUG)

with quorate.Client(os.environ["QUORATE_ENDPOINTS"], timeout=30, discover=False) as db:
    db.put("private-key", "private value")
    assert db.get("private-key").text == "private value"
    assert db.status()["disk_free_bytes"] > 0

messages = [record.getMessage() for record in records.buffer]
assert any(message.startswith("connected to ") for message in messages), messages
assert not any("private" in message for message in messages), messages
