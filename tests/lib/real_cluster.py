# SPDX-License-Identifier: Apache-2.0
"""A cluster of real nodes on 127.0.0.1, and a runner for tables of cases that each have their own.

Commands get their endpoints and secrets as options and never from the environment, so a printed
command works only if it repeats them.
"""
import base64
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

BIN, WORK = Path(os.environ["QUORATE_BIN"]), Path(os.environ["TMPDIR"])
PATIENCE = 180


def free_port():
    return int(subprocess.check_output(BIN / "../tests/system/free_port_main"))


def until(what, condition, pause=0.05):
    """Returns the first true result of the condition."""
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(min(pause := pause * 1.3, 1))
    return result


def printed(text, label=""):
    """The arguments of each command that ends a line which begins with the label."""
    return [shlex.split(words) for words in re.findall(f"(?m)^{label}.*?: quorate (.*)$", text)]


class Cluster:
    def __init__(self, name):
        self.folder = WORK / re.sub(r"\W+", "-", name)
        self.folder.mkdir()
        self.nodes, self.ports, self.own_settings, self.commands = {}, {}, {}, []
        self.programs, self.settings, self.credentials = BIN, [], []
        self.log = open(self.folder / "commands.log", "w", buffering=1)
        self.environment = {key: value for key, value in os.environ.items()
                            if not key.startswith("QUORATE_") or key == "QUORATE_CLI_TIMEOUT"}
        # A command that omits its endpoints must not reach the default port.
        self.environment |= {"QUORATE_ENDPOINTS": f"127.0.0.1:{free_port()}"}
        self.limit_repair(None)

    def close(self):
        for process in self.commands:
            process.kill()
            process.wait()
        self.kill(*self.nodes)
        self.log.close()

    def address(self, name, kind="listen"):
        if (name, kind) not in self.ports:
            self.ports[name, kind] = free_port()
        return f"127.0.0.1:{self.ports[name, kind]}"

    def start(self, name, *more, programs=None):
        seeds = [f"--join={self.address(other, 'gossip')}" for other in self.nodes]
        ports = [f"--{kind}={self.address(name, kind)}"
                 for kind in ("listen", "peer", "gossip", "redis", "http")]
        ready = self.folder / f"{name}.ports"
        ready.unlink(missing_ok=True)
        with open(self.folder / f"{name}.log", "a") as log:
            node = self.nodes[name] = subprocess.Popen(
                [(programs or self.programs) / "quorate-node", f"--data={name}", f"--name={name}",
                 "--config=repair.conf", "--memory=64M", "--gossip-profile=local",
                 "--gossip-timing=suspicion-max-mult=2",
                 "--value-max=1M", "--log-segment=4M", "--step-aside=no", f"--port-file={ready}",
                 *ports, *seeds, *self.settings,
                 *self.own_settings.get(name, []), *more],
                cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stderr=log)
        until(f"{name} to listen", lambda: ready.exists() or node.poll() is not None, 0.01)
        assert node.poll() is None, f"{name} does not start"

    def kill(self, *names, how=signal.SIGKILL):
        """Also ends the other processes of a node that has several."""
        for node in [self.nodes.pop(name) for name in names]:
            children = Path(f"/proc/{node.pid}/task/{node.pid}/children")
            has_others = how == signal.SIGKILL and node.returncode is None
            others = children.read_text().split() if has_others else []
            node.send_signal(how)
            for pid in others:
                subprocess.run(["kill", "-KILL", pid], stderr=subprocess.DEVNULL)
            node.wait()

    def stop(self, *names):
        self.kill(*names, how=signal.SIGTERM)

    def cut_off(self, name):
        """Restarts a node so that clients reach it, but it neither gossips nor links with peers."""
        self.kill(name)
        (self.folder / "cut.key").write_text(base64.b64encode(os.urandom(32)).decode())
        (self.folder / "cut.key").chmod(0o600)
        self.start(name, "--gossip-label=cut", "--peer-proof=yes", "--cluster-key=cut.key")

    def limit_repair(self, rate):
        (self.folder / "repair.conf").write_text(f"repair-rate = {rate or '1G'}\n")
        for node in self.nodes.values():
            node.send_signal(signal.SIGHUP)

    def form(self, count, replicas, shards):
        for number in range(1, count + 1):
            self.start(f"n{number}")
        init = f"cluster init --nodes {count} --replicas {replicas} --shards {shards} --if-absent"
        until("the cluster to form", lambda: self.run(init, code=None).returncode == 0)
        self.await_health()

    def options(self, via=None):
        return ["-e", ",".join(map(self.address, via or self.nodes)), *self.credentials]

    def spawn(self, arguments, **streams):
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT} | streams
        self.commands.append(subprocess.Popen(
            [self.programs / "quorate", *arguments], cwd=self.folder, env=self.environment,
            stdin=subprocess.DEVNULL, text=True, **streams))
        return self.commands[-1]

    def execute(self, arguments, code=0):
        """Runs quorate with exactly these arguments. A code of None accepts any exit code."""
        process = self.spawn(arguments)
        out = process.communicate(timeout=PATIENCE)[0]
        self.log.write(f"{datetime.now():%T.%f} $ {shlex.join(arguments)}\n{out}"
                       f"exit code {process.returncode}\n")
        assert code in (None, process.returncode), \
            f"{shlex.join(arguments)}: exit code {process.returncode} instead of {code}: {out}"
        return subprocess.CompletedProcess(arguments, process.returncode, out)

    def run(self, words, code=0, via=None):
        return self.execute([*self.options(via), *shlex.split(words)], code)

    def plan(self, *steps, via=None):
        """Returns the output of the last step."""
        runs = [self.run(f"cluster plan {step} --timeout 30s", via=via) for step in steps]
        return runs[-1].stdout

    def json(self, words, via=None):
        out = self.run(f"{words} --format json", code=None, via=via).stdout
        return json.loads(next((line for line in out.splitlines() if line[:1] == "{"), "{}"))

    def await_status(self, pattern):
        def look():
            out = self.run("cluster status", code=None).stdout
            return re.search(pattern, out) and out
        return until(f"a status with {pattern}", look)

    def await_health(self):
        def is_healthy():
            status = self.run("cluster status --moves", code=None)
            return status.returncode == 0 and "no replicas are moving" in status.stdout
        until("a healthy cluster", is_healthy)


def run_cases(cases, jobs):
    """Calls each function of a dictionary with a new Cluster, and exits. CASES=PATTERN selects."""
    def run(name):
        cluster, began, failure = Cluster(name), time.monotonic(), ""
        try:
            cases[name](cluster)
        except Exception:
            failure = traceback.format_exc()
        cluster.close()
        if failure:
            print(f"FAIL: {name}; see {cluster.folder}\n{failure}")
        else:
            print(f"note: {name}: {time.monotonic() - began:.1f} s")
            shutil.rmtree(cluster.folder)
        return not failure

    chosen = [name for name in cases if re.search(os.environ.get("CASES", ""), name)]
    assert chosen, "no case has such a name"
    with ThreadPoolExecutor(int(os.environ.get("CASE_JOBS", jobs))) as pool:
        sys.exit(not all(list(pool.map(run, chosen))))
