#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A URL shortener. POST stores a URL under a short name, and GET of that name redirects to the
URL. The server is stateless, so several instances can share one cluster.

    python3 shorten.py 8080 127.0.0.1:7411,127.0.0.1:7412
    curl -d https://example.com/a/long/way http://127.0.0.1:8080/
"""
from __future__ import annotations

import re
import secrets
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import quorate

TRIES = 3


class Shortener(BaseHTTPRequestHandler):
    urls: quorate.Client  # all threads share it

    def do_POST(self) -> None:
        url = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        # It becomes a header of an answer: nothing in it may end a line.
        if not re.fullmatch(rb"https?://[!-~]+", url):
            self.answer(400, "post a URL: http://... or https://...\n")
            return
        name = secrets.token_urlsafe(8)  # 64 random bits: nobody else takes the same name
        for tries_left in reversed(range(TRIES)):
            try:
                # If the outcome is unknown, writing it again under the same name does no harm.
                self.urls.put(name, url, blind="overwrite", pw="quorum")
                self.answer(201, f"/{name}\n")
                return
            except quorate.Error as error:
                if not tries_left:
                    self.answer(503, f"{error}\n")

    def do_GET(self) -> None:
        name = self.path[1:] or "-"
        try:
            # Only a quorum of owners can tell that a link is missing.
            url = self.urls.get(name).text or self.urls.get(name, pr="quorum").text
        except quorate.Error as error:
            self.answer(503, f"{error}\n")
            return
        if url:
            self.answer(302, "", url)
        else:
            self.answer(404, "no such name\n")

    def answer(self, status: int, text: str, location: str | None = None) -> None:
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        pass


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: shorten.py PORT HOST:PORT,...")
    Shortener.urls = quorate.Client(sys.argv[2]).bucket("urls")
    ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Shortener).serve_forever()
