# SPDX-License-Identifier: Apache-2.0
"""Unmodified Python libraries, with concurrent clients at all nodes: redis_libraries.py URL..."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis
from django.conf import settings
from django.core.cache import caches
from flask import Flask
from flask_limiter import Limiter

URLS = sys.argv[1:]
CLIENTS = 9


def at_all_nodes(client):
    with ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(client, (URLS[i % len(URLS)] for i in range(CLIENTS))))


def redis_py_lock():
    holders = []

    def client(url):
        connection = redis.Redis.from_url(url)
        for _ in range(10):
            with connection.lock("lock", timeout=600, sleep=0.005, blocking_timeout=120) as lock:
                holders.append(lock)
                lock.extend(60)
                lock.reacquire()
                time.sleep(0.001)
                assert holders == [lock], "the lock has two holders"
                holders.pop()

    at_all_nodes(client)
    assert not redis.Redis.from_url(URLS[0]).exists("lock"), "the lock was not released"


def redis_py_transaction() -> None:
    def increment(pipe: redis.client.Pipeline) -> None:
        number = int(pipe.get("watched") or 0)
        pipe.multi()
        pipe.set("watched", number + 1)

    def client(url: str) -> None:
        connection = redis.Redis.from_url(url)
        for _ in range(25):
            connection.transaction(increment, "watched")

    at_all_nodes(client)
    assert int(redis.Redis.from_url(URLS[0]).get("watched")) == CLIENTS * 25


def flask_limiter(strategy):
    def application(url):
        app = Flask(__name__)
        limiter = Limiter(lambda: strategy, app=app, storage_uri=url, strategy=strategy)
        app.route("/")(limiter.limit("100/day")(lambda: "hello"))
        return app, limiter

    applications = {url: application(url) for url in URLS}

    def client(url):
        browser = applications[url][0].test_client()
        return [browser.get("/").status_code for _ in range(20)]

    codes = sum(at_all_nodes(client), [])
    assert (codes.count(200), codes.count(429)) == (100, CLIENTS * 20 - 100), codes


def django_incr():
    def client(url):
        return [caches[url].incr("count") for _ in range(30)]

    backend = "django_redis.cache.RedisCache"
    settings.configure(CACHES={url: {"BACKEND": backend, "LOCATION": url} for url in URLS})
    caches[URLS[0]].set("count", 0, timeout=600)
    assert sorted(sum(at_all_nodes(client), [])) == list(range(1, CLIENTS * 30 + 1))
    assert caches[URLS[1]].get("count") == CLIENTS * 30
    assert caches[URLS[2]].ttl("count") > 0


def script_at_another_node():
    digest = redis.Redis.from_url(URLS[0]).script_load("return 7")
    assert [redis.Redis.from_url(url).evalsha(digest, 0) for url in URLS] == [7] * len(URLS)


redis_py_lock()
redis_py_transaction()
flask_limiter("fixed-window")
flask_limiter("fixed-window-elastic-expiry")
django_incr()
script_at_another_node()
