# SPDX-License-Identifier: Apache-2.0
"""The record of one round: its cluster, faults and calls. Times are seconds since its start."""
import json
from dataclasses import asdict, dataclass, field

READS = ("read", "latest", "final")
PLANNED = ("restart", "move")
NOTICE_SECONDS = 8  # until gossip has reported a partition to every node
RATE_SECONDS = 3  # without faults, to judge the throughput
TTL_SECONDS = 3


@dataclass
class Call:
    command: str
    value: str = ""
    outcome: str = "ok"  # or fallback, conflict (a false condition), refused, unknown
    result: list = field(default_factory=list)
    start: float = 0
    end: float = 0
    client: str = "redis"
    node: int = 0  # 0: the client chooses among all nodes, or the proxy's choice is unknown
    timeout: float = 20
    style: str = "plain"  # the bucket's conflict rule, or the form of a Redis or DynamoDB write
    error: str = ""
    is_proxied: bool = False
    routes: list = field(default_factory=list)  # its names in the proxy's log

    @property
    def is_ok(self):
        return self.outcome in ("ok", "fallback")

    def __str__(self):
        path = "@haproxy" * self.is_proxied + f"@n{self.node}" * bool(self.node)
        return (f"{self.client}{path} {self.style} {self.command} "
                f"{self.value} -> {self.outcome} {' '.join(self.result)}{self.error[:100]}")


@dataclass
class Key:
    name: str
    workload: str
    level: str
    calls: list = field(default_factory=list)

    def writes(self, *outcomes):
        """The writes with these outcomes, or the acknowledged ones."""
        return [call for call in self.calls if call.command not in READS
                and (call.outcome in outcomes if outcomes else call.is_ok)]

    def answers(self, *commands):
        return [call for call in self.calls if call.command in commands and call.outcome == "ok"]


@dataclass
class Fault:
    kind: str
    nodes: list
    start: float
    end: float
    size: int = 0  # milliseconds, percent, kbit/s, a port, or the number of processes
    hits_clients: bool = False  # it also affects the links between these nodes and the clients

    @property
    def recovered(self):
        """Retransmissions and reconnections back off, so a long fault has a long aftermath."""
        return self.end + min(2 + self.end - self.start, 15)

    @property
    def rate_due(self):
        """When the throughput must have returned."""
        return max(self.recovered, self.end + 5)

    def __str__(self):
        return (f"{self.kind} {','.join(f'n{n}' for n in self.nodes)} {self.size or ''}"
                + " (also for clients)" * self.hits_clients)


@dataclass
class History:
    seed: int
    cluster: dict
    faults: list
    keys: list = field(default_factory=list)
    problems: list = field(default_factory=list)  # such as a node that crashed

    def save(self, path):
        path.write_text(json.dumps(asdict(self)))

    @staticmethod
    def load(path):
        history = History(**json.loads(path.read_text()))
        history.faults = [Fault(**fault) for fault in history.faults]
        history.keys = [Key(**key | {"calls": [Call(**call) for call in key["calls"]]})
                        for key in history.keys]
        return history

    def region(self, call):
        return call.node and self.cluster["regions"][call.node - 1]

    def during(self, *calls):
        start, end = min(call.start for call in calls), max(call.end for call in calls)
        return [fault for fault in self.faults if fault.start < end and start < fault.recovered]

    def situation(self, *calls):
        """Names the state of the cluster from the first of these calls to the last."""
        faults = self.during(*calls)
        if len(faults) != 1:
            return "other faults" if faults else "healthy"
        fault, start = faults[0], min(call.start for call in calls)
        if max(call.end for call in calls) < fault.end:
            if fault.kind == "partition" and not fault.hits_clients:
                return "known partition" if start > fault.start + NOTICE_SECONDS else "other faults"
            if fault.kind in ("kill", "restart", "pause") and len(fault.nodes) == 1:
                has_fallback = len(self.cluster["regions"]) > 3 and not any(self.cluster["regions"])
                return "one node down" + ", no fallback" * (not has_fallback)
        return "other faults"

    def timeline(self, calls, width=40):
        """Draws the calls and the faults around them. The final read lies beyond the right edge."""
        timed = [call for call in calls if call.command != "final"] or calls
        start, end = min(call.start for call in timed), max(call.end for call in timed)
        start, span = start - (end - start) / 8, (end - start) * 1.25 + 1e-6
        lines = []
        for one in self.during(*timed) + sorted(calls, key=lambda call: call.start):
            left, right = (min(width - 1, max(0, int((at - start) / span * width)))
                           for at in (one.start, one.end))
            bar = " " * left + ("#" if isinstance(one, Fault) else "=") * (right - left + 1)
            lines.append(f"  {one.start:7.3f} {one.end:7.3f} |{bar:{width}}| {one}")
        return "\n".join(lines)
