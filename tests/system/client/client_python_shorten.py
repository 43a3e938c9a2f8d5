#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The URL shortener of examples/python, while the node with the given process id is killed:
it takes every URL, each name leads to its own, and all are listed."""
from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path

import quorate

PORT, VICTIM = int(sys.argv[1]), int(sys.argv[2])
URLS = [f"https://example.com/way/{number}" for number in range(400)]


def ask(method: str, path: str, body: str | None = None) -> tuple[HTTPResponse, str]:
    connection = HTTPConnection("127.0.0.1", PORT, timeout=20)
    connection.request(method, path, body)
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    return response, text


def post(url: str) -> str:
    if url == URLS[100]:
        os.kill(VICTIM, signal.SIGKILL)
    response, name = ask("POST", "/", url)
    assert response.status == 201, f"{url}: {response.status} {name}"
    return name.strip()


def wait_for(server: subprocess.Popen[bytes]) -> None:
    while server.poll() is None:
        try:
            assert ask("GET", "/nobody")[0].status == 404
            return
        except ConnectionRefusedError:
            time.sleep(0.05)
    sys.exit("it does not start")


def main() -> None:
    program = Path(__file__).parents[3] / "examples/python/shorten.py"
    server = subprocess.Popen([sys.executable, program, str(PORT), os.environ["QUORATE_ENDPOINTS"]])
    try:
        wait_for(server)
        assert ask("POST", "/", "nowhere")[0].status == 400
        with ThreadPoolExecutor(8) as threads:
            names = list(threads.map(post, URLS))
        assert len(set(names)) == len(URLS)
        for name, url in zip(names, URLS):
            response, _ = ask("GET", name)
            assert response.headers["Location"] == url, f"{name}: {response.status}, not {url}"
        with quorate.Client(os.environ["QUORATE_ENDPOINTS"]) as client:
            listed = [f"/{key.decode()}" for key in client.bucket("urls").keys()]
        assert listed == sorted(names), f"{len(listed)} names are listed"
    finally:
        server.kill()
        server.wait()


if __name__ == "__main__":
    main()
