# SPDX-License-Identifier: Apache-2.0
"""The blocking Python client under eventlet, on the nodes of QUORATE_ENDPOINTS."""
import importlib
import os
import threading

import eventlet

eventlet.monkey_patch()
quorate = importlib.import_module("quorate")  # asyncio must see the patched modules
for host in "127.0.0.1", "localhost":
    threads = threading.active_count()
    endpoints = os.environ["QUORATE_ENDPOINTS"].replace("127.0.0.1", host)
    with quorate.Client(endpoints, timeout=20) as db:
        assert len(list(eventlet.GreenPool().imap(db.add, [host] * 20))) == 20
        assert db.counter_get(host) == 20
        eventlet.spawn_after(0.1, db.lock(host, 3600).release)
        assert db.lock(host, 3600, wait=60).fence == 2
    assert threading.active_count() == threads, "close() has not ended the client's thread"
