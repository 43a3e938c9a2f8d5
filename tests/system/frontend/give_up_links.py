# SPDX-License-Identifier: Apache-2.0
"""Connections for give_up_cells.py, which control exactly what they send and how they end."""
import _ssl
import contextlib
import ctypes
import functools
import os
import re
import socket
import ssl
import time
from pathlib import Path

FOLDER = Path(os.environ["TMPDIR"])
TRANSPORTS = "plain", "TLS 1.2", "TLS 1.3", "padded TLS 1.3"
OPENSSL = ctypes.CDLL(getattr(_ssl, "__file__", None))


@functools.cache
def tls_context(transport):
    context = ssl.create_default_context(cafile=FOLDER / "node.pem")
    if transport == "TLS 1.2":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    if transport.startswith("padded"):
        # Python has no option for padding. OpenSSL's context is the first member of Python's.
        pointer = ctypes.c_void_p.from_address(id(context) + object.__basicsize__)
        assert OPENSSL.SSL_CTX_set_block_padding(pointer, ctypes.c_size_t(64)) == 1
    return context


def http(line, body=""):
    return f"{line} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(body)}\r\n\r\n{body}"


def write(api, key, value):
    return f"SET {key} {value}\r\n" if api == "redis" else http(f"PUT /kv/last/{key}", value)


def read(api, key):
    return f"GET {key}\r\n" if api == "redis" else http(f"GET /kv/last/{key}?r=all")


def has_failed(replies):
    return not replies or re.search(r"^-.*|HTTP/1.1 (?!2|404).*", replies, re.MULTILINE)


class Link:
    def __init__(self, node, api, transport="plain"):
        port = re.search(rf"{api}=.*:(\d+)", (FOLDER / f"ports{node}").read_text())[1]
        self.socket, self.tls = socket.create_connection(("127.0.0.1", int(port)), 60), None
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if transport != "plain":
            self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
            self.tls = tls_context(transport).wrap_bio(self.incoming, self.outgoing,
                                                       server_hostname="127.0.0.1")
            self.drive(self.tls.do_handshake)
        self.send("PING\r\n" if api == "redis" else http("HEAD /missing"))
        self.receive()

    def drive(self, call):
        while True:
            try:
                return call()
            except ssl.SSLWantReadError:
                if self.outgoing.pending:
                    self.socket.sendall(self.outgoing.read())
                data = self.socket.recv(1 << 16)
                self.incoming.write(data) if data else self.incoming.write_eof()

    def send(self, text, flags=0):
        if self.tls:
            self.tls.write(text.encode())
        self.socket.sendall(self.outgoing.read() if self.tls else text.encode(), flags)

    def update_key(self):
        """Python has no call for this. OpenSSL's connection is the second member of Python's."""
        address = id(self.tls._sslobj) + object.__basicsize__ + ctypes.sizeof(ctypes.c_void_p)
        assert OPENSSL.SSL_key_update(ctypes.c_void_p.from_address(address), 1) == 1
        self.tls.do_handshake()

    def receive(self):
        with contextlib.suppress(ssl.SSLZeroReturnError):
            return (self.drive(lambda: self.tls.read(1 << 16)) if self.tls
                    else self.socket.recv(1 << 16)).decode()
        return ""

    def end(self, how="half-close", last=""):
        """The text `last` leaves in one packet with the end."""
        if last:
            self.send(last, socket.MSG_MORE)
        if self.tls:
            with contextlib.suppress(ssl.SSLWantReadError):
                self.tls.unwrap()
            self.socket.sendall(self.outgoing.read(), socket.MSG_MORE if last else 0)
        if how == "half-close":
            self.socket.shutdown(socket.SHUT_WR)
            return
        self.socket.setblocking(False)
        with self.socket, contextlib.suppress(BlockingIOError):
            self.socket.recv(1 << 16)  # An unread reply would turn the close into a reset.

    def rest(self):
        with self.socket:
            return "".join(iter(self.receive, ""))


def answered(api, request):
    """Repeats the request until it succeeds, as it may not just after a fault."""
    for _ in range(300):
        link = Link(1, api)
        link.end(last=request)
        if not has_failed(replies := link.rest()):
            return replies
        time.sleep(0.1)
    raise AssertionError(replies)
