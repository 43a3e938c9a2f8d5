# SPDX-License-Identifier: Apache-2.0
"""The clients under test. An adapter reads one command per line, and answers with one line:

    open ENDPOINTS TIMEOUT_MS CANCEL_MS DISCOVER SECRETS PASSWORD    "-" is none; the user is app
    COMMAND BUCKET KEY

The answer is an outcome of cases.txt, "wrong" for a read of another value than 100, or "absent" if
the library lacks the call. `where` names the node that served a read. `burst` makes 1,500
concurrent increments, and gives all of their outcomes, each followed by a semicolon. `who` makes
a put and a get, and gives the number of fallback nodes that answered each.

The campaign in tests/e2e sends COMMAND BUCKET KEY VALUE, where a value is one character. A success
is followed by its result:

    read, latest            the key's values
    write, claim, remove    none: an overwriting put, a put if absent, and a delete
    append, swap            the old value: an update that adds to it, and a compare-and-set loop
    count                   the counter's new total

It also compiles the adapters with older libraries, without the lines that end in "// since X.Y"."""
import asyncio
import json
import os
import re
import shutil
import sys
from asyncio.subprocess import PIPE
from pathlib import Path

from cluster import BIN, WORK, spawn

HERE = Path(__file__).parent


class Adapter:
    def __init__(self, name, *program):
        self.name, self.program, self.process = name, program, None
        self.port = "http" if name == "go" else "listen"

    async def ask(self, *words):
        self.process = self.process or await spawn(*self.program, stdin=PIPE, stdout=PIPE,
                                                   limit=1 << 22)
        self.process.stdin.write(" ".join(map(str, words)).encode() + b"\n")
        answer = await asyncio.wait_for(self.process.stdout.readline(), 100)
        assert answer, f"the adapter for {self.name} has ended"
        return answer.decode().strip()

    async def close(self):
        if self.process:
            self.process.stdin.close()
            assert await self.process.wait() == 0, self.name


class CommandLine(Adapter):
    """Judges by the exit code, as a script would."""

    COMMANDS = {
        "get": "get @", "get_strict": "get @ --strict", "get_latest": "get @ --latest",
        "get_pr0": "get @ --pr 0",
        "get_many": "get @ @ -f raw", "counter_get": "counter get @", "members": "set members @",
        "keys": "keys @", "put": "put @ 101", "put_strict": "put @ 101 --strict",
        "delete": "del @ --strict", "expire": "expire @ --ttl 1h", "add": "counter add @",
        "create": "put @ 101 --if-absent", "set_add": "set add @ 101", "delete_whole": "del @",
        "read": "get @ -f json", "latest": "get @ --latest -f json", "count": "counter add @",
        "write": "put @ --blind overwrite %", "claim": "put @ --if-absent %", "remove": "del @"}
    READS = {"get", "get_strict", "get_latest", "get_many", "counter_get", "members", "keys",
             "read", "latest", "get_pr0"}

    async def ask(self, command, *words):
        if command == "open":
            endpoints, timeout, cancel, discover, secrets, password = words
            self.options = ["-e", endpoints, "--timeout", f"{cancel or timeout}ms"]
            self.options += ["--secrets", secrets] if secrets != "-" else []
            self.options += ["--user", "app"] if password != "-" else []
            self.env = os.environ | {"QUORATE_PASSWORD": password,
                                     "QUORATE_DISCOVER": "yes" if discover else "no"}
            return "ok"
        if command not in self.COMMANDS:
            return "absent"
        bucket, key, *value = words
        line = self.COMMANDS[command].replace("@", key).replace("%", "".join(value))
        process = await spawn(BIN / "quorate", *line.split(), "-b", bucket, *self.options,
                              stdout=PIPE, stderr=PIPE, env=self.env)
        out, why = (text.decode() for text in await process.communicate())
        if process.returncode in (0, 1) and value:
            results = [out.strip()] if command == "count" else []
            if command in self.READS and not process.returncode:
                results = [one["value"] for one in json.loads(out)["values"]]
            return " ".join(["fallback" if "only fallback nodes" in why else "ok", *results])
        if process.returncode in (0, 1):
            is_right = command not in self.READS or set(out.split()) in ({"100"}, {key})
            return "fallback" if "only fallback nodes" in why else "ok" if is_right else "wrong"
        codes = {2: "INVALID", 3: "UNAVAILABLE", 5: "CONNECT",
                 4: "CLOSED" if re.search("connection .* ended", why) else "TIMEOUT",
                 7: "PRECONDITION" if command in ("create", "claim") else "DENIED",
                 8: "PROTOCOL" if "protocol" in why else "DENIED"}
        is_unknown = process.returncode == 4 and command not in self.READS
        return f"{'unknown' if is_unknown else 'refused'} {codes[process.returncode]} {why}"


def available():
    for client in (Adapter("c", BIN / "../tests/system/client/contract/adapter_main"),
                   Adapter("python", sys.executable, HERE / "adapter.py", "Client"),
                   Adapter("asyncio", sys.executable, HERE / "adapter.py", "AsyncClient"),
                   Adapter("node", "node", HERE / "adapter.js"),
                   Adapter("go", WORK / "adapter"), CommandLine("cli")):
        if client.name not in ("node", "go") or shutil.which(client.name):
            yield client
        else:
            print(f"skipped: {client.name} is not installed, so its client is not tested")
