# SPDX-License-Identifier: Apache-2.0
"""Runs deploy/proxy/haproxy.cfg on the clients' host. Its log tells which node got each call."""
import re
import socket
from collections import defaultdict
from pathlib import Path

from cluster import WORK, eventually, spawn
from nemesis import host
from schedule import PROXY_HOST, PROXY_PORTS

SHIPPED = Path(__file__).resolve().parents[2] / "deploy/proxy/haproxy.cfg"
LOGGING = """
    log stdout format raw local0
    option logasap
    log-format "route {} %s"
"""


def configuration(nodes, secrets):
    """Sets the nodes and TLS as deploy/README.md describes, and adds the log."""
    def without(words, text):
        return re.sub(rf"(?m)^.*\b({words})\b.*\n", "", text)

    def for_each_node(line):
        return "".join(line[0].replace("n1", f"n{n}").replace("10.0.0.1", host(n)) for n in nodes)

    text = without("n2|n3|user haproxy", SHIPPED.read_text())
    text = re.sub(r"(?m)^.*\bn1\b.*\n", for_each_node, text)
    text = text.replace("listen redis\n", "listen redis" + LOGGING.format("%cp"))
    if not secrets:
        return text.replace("listen http\n", "listen http" + LOGGING.format("%ID")
                            + "    unique-id-format %[req.hdr(route)]\n")
    text = without("abortonclose|acl library|use_backend", text).replace("mode http", "mode tcp")
    return re.sub("default-server check", rf"\g<0> check-ssl ca-file {secrets}/ca.crt", text)


async def start(cluster):
    async def connect():
        socket.create_connection((PROXY_HOST, PROXY_PORTS["redis"])).close()

    (WORK / "haproxy.cfg").write_text(configuration(cluster.regions, cluster.secrets))
    with open(WORK / "haproxy.log", "a") as log:
        await spawn("setsid", "haproxy", "-db", "-f", "haproxy.cfg", stdout=log)
    await eventually(connect)


def assign_nodes(history):
    """A call's node stays unknown if it used several, or if its port has led to several."""
    targets = defaultdict(set)
    for route, n in re.findall(r"route (\S+) n(\d)", (WORK / "haproxy.log").read_text()):
        targets[route].add(int(n))
    assert targets, "HAProxy has logged no connection to a node"
    for call in (call for key in history.keys for call in key.calls if call.is_proxied):
        nodes = {n for route in call.routes for n in targets.get(route, [0])}
        call.node = nodes.pop() if len(nodes) == 1 else 0
