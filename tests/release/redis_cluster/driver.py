# SPDX-License-Identifier: Apache-2.0
"""Keeps cluster clients busy, and checks them whenever a line of its input names an event.

The arguments are `masters` or `replicas`, from which the clients read, and the nodes. A client
takes the same ones. It answers `set KEY`, `get KEY`, `list PATTERN` and `flush -` with one line,
which begins with `error` after a failure.
"""
import collections
import concurrent.futures
import re
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request

import redis

JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
        "-cp", ".:target/dependency/*", "Client"]
PROGRAMS = {"redis-py": [sys.executable, "client.py"], "ioredis": ["node", "client.js"],
            "go-redis": ["./client"], "Jedis": JAVA + ["jedis"], "Lettuce": JAVA + ["lettuce"],
            "Spring": JAVA + ["spring"]}
KEYS = 200
PATIENCE = 90  # seconds; Lettuce limits how often it reloads its map
REDIRECT_ERROR = re.compile("moved|redirect|TTL exhausted|not known|not allowed", re.IGNORECASE)
plain = redis.Redis.from_url("redis://" + sys.argv[2])  # this node stays up


def eventually(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.5)
    return True


class Client:
    def __init__(self, name):
        self.name = name
        self.keys = [f"item::{name}-{n}" for n in range(KEYS)]
        self.errors = collections.Counter()
        with open(f"{name}.log", "w") as log:
            self.process = subprocess.Popen(PROGRAMS[name] + sys.argv[1:], stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=log, text=True)

    def ask(self, verb, key):
        print(verb, key, file=self.process.stdin, flush=True)
        reply = self.process.stdout.readline().strip()
        assert reply, f"{self.name} has exited"
        if reply.startswith("error"):
            self.errors[re.sub(r"\d+", "N", reply)] += 1
        return reply

    def work(self, stop):
        count = 0
        while not stop.wait(0.02):
            count += 1
            if not self.ask("set", self.keys[count % KEYS]).startswith("error"):
                self.ask("get", self.keys[count % KEYS])

    def lists_all(self):
        values = {self.ask("get", key) for key in self.keys[:40]}
        return self.ask("list", f"item::{self.name}-*") == str(KEYS) and values == {"v"}

    def logs_in(self):
        url = "http://127.0.0.1:" + self.ask("property", "local.server.port")
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                              urllib.request.HTTPCookieProcessor())
        page = browser.open(url + "/login").read().decode()
        token = re.search('name="_csrf".*value="(.*?)"', page)[1]
        form = urllib.parse.urlencode({"username": "user", "password": "secret", "_csrf": token})
        return browser.open(url + "/login", form.encode()).read() == b"hello user"

    def failures(self):
        for key in self.keys:
            eventually(lambda: not self.ask("set", key).startswith("error"))
        if not eventually(self.lists_all):
            yield f"lists {self.ask('list', f'item::{self.name}-*')} of {KEYS} keys"
        self.ask("flush", "-")
        if not eventually(lambda: not plain.exists(*self.keys)):  # Spring evicts in the background
            yield f"leaves {plain.exists(*self.keys)} keys"
        if self.name == "Spring" and not self.logs_in():
            yield "cannot log in"
        yield from filter(REDIRECT_ERROR.search, self.errors)


def await_event(clients):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        work = pool.map(lambda client: client.work(stop), clients)
        event = sys.stdin.readline().strip()
        stop.set()
        list(work)
    return event


def main():
    clients = [Client(name) for name in PROGRAMS]
    while event := await_event(clients):
        failures = [f"{client.name} {text}" for client in clients for text in client.failures()]
        for client in clients:
            for error, count in client.errors.items():
                print(f"note: {event}: {client.name}: {count} times {error}", file=sys.stderr)
            client.errors.clear()
        print("; ".join(failures) or "ok", flush=True)
    for client in clients:
        client.process.communicate()


main()
