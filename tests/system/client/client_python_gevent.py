# SPDX-License-Identifier: Apache-2.0
"""The blocking Python client under gevent, on the nodes of QUORATE_ENDPOINTS."""
import asyncio
import os
import unittest

import gevent.event
import gevent.monkey

import quorate  # before the patch, as with gunicorn --preload


class Gevent(unittest.TestCase):
    def setUp(self):
        self.db = self.enterContext(quorate.Client(timeout=20))

    def test_application_sees_no_event_loop(self):
        self.db.get("a")
        self.assertRaises(RuntimeError, asyncio.get_running_loop)
        lost = gevent.event.AsyncResult()
        self.db.lock("lost", 0.01, on_lost=lambda: lost.set(asyncio._get_running_loop()))
        self.assertIsNone(lost.get(timeout=60))

    def test_greenlets_run_while_a_call_waits(self):
        gevent.spawn_later(0.1, self.db.lock("gevent", 3600).release)
        self.assertEqual(self.db.lock("gevent", 3600, wait=60).fence, 2)
        with self.assertRaises(gevent.Timeout), gevent.Timeout(0.1):
            self.db.lock("gevent", 1)
        gevent.joinall([gevent.spawn(self.db.add, "gevent") for _ in range(100)], raise_error=True)
        self.assertEqual(self.db.counter_get("gevent"), 100)

    def test_further_clients_leave_nothing_open(self):
        self.db.get("a")
        before = len(os.listdir("/proc/self/fd"))
        for _ in range(20):
            with quorate.Client(timeout=20) as other:
                other.get("a")
        self.assertLess(len(os.listdir("/proc/self/fd")), before + 15)

    def test_fork(self):
        self.db.add("forked")
        if not (child := os.fork()):
            os._exit(self.db.add("forked"))
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 2)
        self.assertEqual(self.db.add("forked"), 3)


gevent.monkey.patch_all()
unittest.main()
