#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A rolling upgrade: three nodes of release 1.1.1, or of the commit RELEASE, become this build one by
# one, that release again, and this build again, while clients read and write at r = w = 2. The cluster is
# then finalized, and the release refuses its data. Nothing wrong is read,
# nothing fails but what was in flight at the node that stopped, and all copies are equal at the end.
# In the middle, with nodes of both kinds, a disk is emptied: the others fill it as they ever did.
# With SECURE=yes, the cluster has TLS, authentication and encrypted gossip.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

release=${RELEASE:-7def3bfb}
new=${QUORATE_BIN:?}/quorate-node
old=$PWD/build/released/$release/quorate-node
connections=6

# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build "$release" quorate-node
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
    says 0 secrets "$node_secrets" n{1,2,3}=127.0.0.1
    export QUORATE_SECRETS=$node_secrets/admin
fi
for n in 1 2 3; do
    node_start "$n" "$old"
done
node_ready 1 2 3 || exit 1
for ((tries = 0; tries < 100; tries++)); do # gossip must have seen all
    "$QUORATE_BIN/quorate" cluster init --nodes 3 --shards 16 --replicas 3 --if-absent >"$TMPDIR/init" 2>&1 && break
    sleep 0.1
done
all_serve 'at first'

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
    soon 0 access check
else
    dynamo_connect "$http"
    dynamo_ask CreateTable "$dynamo_links" 200 byOwner
fi
SOON_HAS='n[23] runs an older one' soon 7 cluster finalize
becomes "$new" 2 3
SOON_HAS='"finalized":true,"format":6' soon 0 cluster status --format json
becomes "$old" 1 2 3
becomes "$new" 1 2 3
soon 0 cluster finalize
SOON_HAS='"finalized":true,"format":7' soon 0 cluster status --format json
load_goes_on 'after the finalization'

kill -INT $load
wait $load
[ $? = 130 ] || fail "the load: $(cat "$TMPDIR/load.err")"
# A stop of a node costs at most what was in flight there, and what its clients try at once. Who has
# lost its disk belongs to no cluster for a moment. Requests refused with SHUTDOWN did nothing: the
# load goes on asking a node that stops, as no client does that knows others.
true_of 'b["check"]["right"] > 300' # beside 600 writes or more, half and half
true_of "b['failed'] - sum(b['errors'].get(e, 0) for e in ('NO_CLUSTER', 'SHUTDOWN')) <= 10 * 2 * $connections"
true_of 'set(b["errors"]) <= {"CLOSED", "SHUTDOWN", "CONNECT", "TIMEOUT", "UNAVAILABLE", "NO_CLUSTER"}'
true_of 'not any(b["check"][wrong] for wrong in ("foreign", "torn", "other_key", "stale"))'
says 0 verify --wait 60s
python3 -c 'import json, sys
b = json.load(open(sys.argv[1]))
print("note: upgraded, back and finalized:", b["operations"], "requests,", b["failed"], "failed", b["errors"])' "$TMPDIR/load"

node_stop 1
node_refuses_data 1 "$old"

[ "$failures" = 0 ]
