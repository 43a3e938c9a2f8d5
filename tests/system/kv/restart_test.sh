#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Graceful restarts of n2 and n3 fail no request at n1, through any API. RESTARTS sets their number.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/roll.sh
. tests/lib/roll.sh
load=$PWD/tests/system/kv/restart_load.py
cd "${TMPDIR:?}" || exit 1

http=$("$QUORATE_BIN/../tests/system/free_port_main")
redis=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "127.0.0.1:$http" --redis "127.0.0.1:$redis"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 8
soon 0 cluster status

# shellcheck disable=SC2119
client_begin
python3 "$load" "$http" "$redis" >"$TMPDIR/load" 2>&1 &
node_pids[0]=$!
until [ -s "$TMPDIR/load" ]; do
    sleep 0.05
done
for ((round = 0; round < ${RESTARTS:-4}; round++)); do
    n=$((2 + round % 2))
    node_stop "$n"
    node_start "$n" "$QUORATE_BIN/quorate-node"
    node_ready "$n"
    all_well "n$n is back"
    sleep 0.5 # lets the load reach the restarted node
done
kill "${node_pids[0]}"
wait "${node_pids[0]}" || fail 'requests have failed'
node_pids[0]=
cat "$TMPDIR/load"
client_end 'the native client'
[ "$failures" = 0 ]
