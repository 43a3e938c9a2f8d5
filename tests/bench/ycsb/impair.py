# SPDX-License-Identifier: Apache-2.0
"""Slows down one process for some seconds.

    impair.py PID SECONDS pauses STOPPED_MS RUNNING_MS
    impair.py PID SECONDS network ROUND_TRIP_MS LOSS_PERCENT

The second form routes the process's loopback packets through a tunnel device, because not every
kernel has netem. It runs only in a network namespace that has no other device up.
"""
import fcntl
import os
import random
import select
import signal
import struct
import subprocess
import sys
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from time import monotonic, sleep

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def pauses(pid: int, end: float, stopped_ms: float, running_ms: float) -> None:
    while monotonic() < end:
        for number, milliseconds in (signal.SIGSTOP, stopped_ms), (signal.SIGCONT, running_ms):
            os.kill(pid, number)
            sleep(max(0, min(milliseconds / 1000, end - monotonic())))


def ip(*lines: str) -> str:
    return subprocess.check_output(["ip", "-o", "-batch", "-"], input="\n".join(lines), text=True)


def divert(pid: int, end: float) -> None:
    """Keeps adding routing rules for the sockets that the process opens."""
    known: set[str] = set()
    while monotonic() < end:
        rules = set()
        for line in subprocess.check_output(["ss", "-Htuanp"], text=True).splitlines():
            protocol, _, _, _, local, *_ = line.split()
            host, _, port = local.replace("[::ffff:", "").replace("]", "").rpartition(":")
            if f"pid={pid}," in line and host.startswith("127."):
                rules |= {f"ipproto {protocol} from {host} sport {port}",
                          f"ipproto {protocol} to {host} dport {port}"}
        ip(*(f"rule add pref 1 iif lo {rule} table 9" for rule in rules - known))
        known |= rules
        sleep(max(0, min(1, end - monotonic())))
    ip(*["rule del pref 1"] * len(known))


def network(pid: int, end: float, round_trip_ms: float, loss_percent: float) -> None:
    if len(ip("link show up").splitlines()) != 1:
        sys.exit("impair.py: this needs a network namespace of its own")
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"detour", IFF_TUN | IFF_NO_PI))
    for name, value in (("detour/route_localnet", "1"), ("detour/accept_local", "1"),
                        ("detour/rp_filter", "0"), ("all/rp_filter", "0")):
        Path("/proc/sys/net/ipv4/conf", name).write_text(value)
    ip("link set detour mtu 65535 up", "route add default dev detour src 127.0.0.1 table 9",
       "rule add pref 2 table local", "rule del pref 0")
    packets: deque[tuple[float, bytes]] = deque()
    count = 0
    with ThreadPoolExecutor() as pool:
        diverting = pool.submit(divert, pid, end)
        while packets or not diverting.done():
            wait = max(0, packets[0][0] - monotonic()) if packets else 0.1
            if select.select([device], [], [], wait)[0]:
                packet = os.read(device, 65535)
                if packet[0] >> 4 == 4 and random.uniform(0, 100) >= loss_percent:  # IPv4
                    packets.append((monotonic() + round_trip_ms / 2000, packet))
                    count += 1
            while packets and packets[0][0] <= monotonic():
                os.write(device, packets.popleft()[1])
        diverting.result()
    ip("rule add pref 0 table local", "rule del pref 2")
    if not count:
        sys.exit("impair.py: no packet was diverted")


if __name__ == "__main__":
    {"pauses": pauses, "network": network}[sys.argv[3]](
        int(sys.argv[1]), monotonic() + float(sys.argv[2]), float(sys.argv[4]), float(sys.argv[5]))
