#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The extra connections of the blocking Python client use TLS and log in, also after a login ends.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || {
    echo 'there is no Python 3.11'
    exit 77
}

says 0 secrets "$TMPDIR/secrets" n1=127.0.0.1
node_start 1 "$QUORATE_BIN/quorate-node" --secrets "$TMPDIR/secrets/n1" --bootstrap n1 --bootstrap-replicas 1
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]} QUORATE_SECRETS=$TMPDIR/secrets/admin
soon 0 cluster status
PYTHONPATH=client/python python3 -B - <<'END' || fail 'the Python client'
import os, subprocess, sys, time, quorate

def admin(*words, password=""):
    subprocess.run([os.environ["QUORATE_BIN"] + "/quorate", *words, "--timeout=20s"], input=password,
                   text=True, check=True)

def extra_connection():
    """Returns the one that has just served a read and a write."""
    for _ in range(3000):
        before = time.monotonic()
        assert db.get("k").text == "v"
        link = db._calls._clusters.newest.directory.nodes[0].link
        if link and link.pool.idle and link.pool.idle[-1].heard > before and writes_on(link.pool):
            return link.pool.idle[-1].sock
        time.sleep(0.01)
    raise AssertionError("no call used an extra connection")

def writes_on(pool):
    before = time.monotonic()
    db.put("k", "v", blind="overwrite")
    return any(extra.heard > before for extra in pool.idle)

def interrupt(step):
    """Raises where a signal handler could, at a step of the exchange on an extra connection."""
    def profile(frame, event, _argument):
        if event in ("call", "c_return") and (steps or frame.f_code.co_name == "exchange"):
            steps.append(event)
            if len(steps) > step:
                raise KeyboardInterrupt

    steps = []
    extra_connection()
    try:
        sys.setprofile(profile)
        db.put(f"step{step}", "first")
    except KeyboardInterrupt:
        pass
    sys.setprofile(None)

admin("user", "add", "app", password="only-for-this-test\n")
admin("user", "grant", "app", "read,write", "--all")
db = quorate.Client(secrets=os.environ["TMPDIR"] + "/secrets/n1", login=("app", "only-for-this-test"),
                    timeout=20)
db.put("k", "v")
first = extra_connection()
assert first.version().startswith("TLS")
for step in range(10):  # The next write must not wait for a request that was never sent.
    interrupt(step)
    db.put(f"step{step}", "second", blind="overwrite", timeout=10)
first = extra_connection()
admin("user", "password", "app", password="only-for-this-test\n")
assert extra_connection() is not first
admin("user", "password", "app", password="another-long-password\n")
try:
    raise AssertionError(db.get("k"))
except quorate.DeniedError:
    pass
END
[ "$failures" = 0 ]
