#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A rolling upgrade: three nodes of the previous release become this build one by one, the second after
# a kill, while clients read and write at r = w = 2. Nothing wrong is read,
# nothing fails but what was in flight at the node that stopped, and all copies are equal at the end.
# In the middle, with nodes of both kinds, a disk is emptied: the others fill it as they ever did.
# With SECURE=yes, the cluster has TLS, authentication and encrypted gossip. With FINALIZED=no, it starts
# at format 6. The command line and the libraries of the previous release work with the result.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

new=${QUORATE_BIN:?}/quorate-node
connections=6

need node python3
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh

# all_serve WHEN: some writes and reads succeed at all owners. Each try has keys of its own: writes
# that know of no other one would pile up as siblings.
all_serve() {
    local i key
    for ((i = 0; i < 300; i++)); do
        for key in a b c d e f; do
            "$QUORATE_BIN/quorate" put "whole-$key-$i" "$i" --w all --timeout 1s >/dev/null 2>&1 &&
                "$QUORATE_BIN/quorate" get "whole-$key-$i" --r all --timeout 1s --format json \
                    >/dev/null 2>&1 || {
                sleep 0.1
                continue 2
            }
        done
        return
    done
    fail "$1: not all owners answer: $("$QUORATE_BIN/quorate" cluster status)"
}

# load_goes_on WHEN: the load changes a hundred of its keys, however quick or slow the machine is.
load_goes_on() {
    local i dump=("$QUORATE_BIN/quorate" dump -b load --r 2)
    "${dump[@]}" >"$TMPDIR/before" || fail "$1: no dump"
    for ((i = 0; i < 300; i++)); do
        sleep 0.1
        [ "$("${dump[@]}" | grep -cvxFf "$TMPDIR/before")" -ge 100 ] && return
    done
    fail "$1: the load writes no more"
}

# becomes PROGRAM NUMBER...: one node after the other.
becomes() {
    local program=$1 n
    shift
    for n in "$@"; do
        nodes_restart "$program" "$n"
        all_serve "n$n as $program"
        load_goes_on "n$n as $program"
    done
}

# true_of EXPRESSION: holds of what the load says in the end, which is `b` in it.
true_of() {
    python3 -c 'import json, sys
b = json.load(open(sys.argv[1]))
sys.exit(not eval(sys.argv[2]))' "$TMPDIR/load" "$1" || fail "not $1: $(head -c 1500 "$TMPDIR/load")"
}

if [ "${SECURE:-}" = yes ]; then
    node_secrets=$TMPDIR/secrets
    QUORATE_BIN=$released says 0 secrets "$node_secrets" n{1,2,3}=127.0.0.1
    export QUORATE_SECRETS=$node_secrets/admin
fi
founder=$released/quorate-node format=7
[ "${FINALIZED:-}" != no ] || founder=$outdated format=6
for n in 1 2 3; do
    node_start "$n" "$founder"
done
node_ready 1 2 3 || exit 1
for ((tries = 0; tries < 100; tries++)); do # gossip must have seen all
    "$QUORATE_BIN/quorate" cluster init --nodes 3 --shards 16 --replicas 3 --if-absent >"$TMPDIR/init" 2>&1 && break
    sleep 0.1
done
((format == 7)) || nodes_restart "$released/quorate-node" 1 2 3
all_serve 'at first'
SOON_HAS="\"format\":$format" soon 0 cluster status --format json

says 0 bench mixed=50 -b load --keys 1000 --load-only
"$QUORATE_BIN/quorate" bench mixed=50 -b load --keys 1000 --check --strict --r 2 --w 2 \
    --connections $connections --rate 400 --duration 1000 --warm-up 0 --format json \
    >"$TMPDIR/load" 2>"$TMPDIR/load.err" </dev/null &
load=$!

becomes "$new" 1
node_stop 1
rm -rf "$TMPDIR/n1/log" "$TMPDIR/n1/tree"
http=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$new" --http "127.0.0.1:$http"
node_ready 1 || exit 1
all_serve 'n1 with an empty disk beside old nodes'
if [ "${SECURE:-}" = yes ]; then
    SOON_HAS='n1: a password that is stored on the node still works' soon 7 access check
    "$QUORATE_BIN/quorate" user password admin <<<'a new password' || fail 'user password'
    soon 0 access check
else
    dynamo_connect "$http"
    dynamo_ask CreateTable "$dynamo_links" 200 byOwner
fi
kill -KILL "${node_pids[2]}"
wait "${node_pids[2]}" 2>/dev/null
node_start 2 "$new"
all_serve 'n2 after a kill'
becomes "$new" 3
nodes_finalized
SOON_HAS='{"finalized":true,"format":7}' soon 0 cluster finalize --format json

kill -INT $load
wait $load
[ $? = 130 ] || fail "the load: $(cat "$TMPDIR/load.err")"
# A stop of a node costs at most what was in flight there, and what its clients try at once. Who has
# lost its disk belongs to no cluster for a moment. Requests refused with SHUTDOWN did nothing: the
# load goes on asking a node that stops, as no client does that knows others.
true_of 'b["check"]["right"] > 100' # beside 200 writes or more, half and half
true_of "b['failed'] - sum(b['errors'].get(e, 0) for e in ('NO_CLUSTER', 'SHUTDOWN')) <= 4 * 2 * $connections"
true_of 'set(b["errors"]) <= {"CLOSED", "SHUTDOWN", "CONNECT", "TIMEOUT", "UNAVAILABLE", "NO_CLUSTER"}'
true_of 'not any(b["check"][wrong] for wrong in ("foreign", "torn", "other_key", "stale"))'
says 0 verify --wait 60s
python3 -c 'import json, sys
b = json.load(open(sys.argv[1]))
print("note: upgraded:", b["operations"], "requests,", b["failed"], "failed", b["errors"])' "$TMPDIR/load"

QUORATE_BIN=$released says 0 cluster finalize
echo 'a long password' | "$released/quorate" user add ada || fail 'user add'
QUORATE_PASSWORD='a long password' says 0 ping --user ada
out=$("$QUORATE_BIN/quorate" access check 2>&1)
[[ $out != *'lower scrypt cost'* ]] || fail "the password has a weak hash: $out"
PYTHONPATH=$released/client/python python3 -B -c 'import quorate
quorate.Client(timeout=20).bucket("old").put("python", "one")' || fail 'the Python client'
node -e "const db = new (require('$released/client/node').Client)();
    db.bucket('old').put('node', 'two', { timeout: 20000 }).finally(() => db.close())" || fail 'the Node.js client'
QUORATE_BIN=$released says 0 backup "$TMPDIR/backup"
says 0 del -b old python node
QUORATE_BIN=$released says 0 restore "$TMPDIR/backup" -b old
QUORATE_BIN=$released SOON_HAS='one*two' soon 0 get -b old python node --r all
[ "$failures" = 0 ]
