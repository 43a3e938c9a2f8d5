#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Four nodes are upgraded from release 1.2, one at a time, under a session store, a rate limiter, a
# leaderboard and transfers. No result is wrong, and only the restarting node returns errors.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
need python3
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

ports=()
for n in 1 2 3 4; do
    ports[n]=$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start "$n" "$released/quorate-node" --redis "127.0.0.1:${ports[n]}"
done
node_ready 1 2 3 4 || exit 1
soon 0 cluster init --nodes 4 --shards 16 --if-absent
soon 0 bucket set "\$redis.1" --strict yes
soon 0 verify --wait 1m
PYTHONPATH=tests/soak python3 -B tests/release/upgrade_applications.py "$TMPDIR"/ports{1..4} &
node_pids[100]=$!

for n in 1 2 3 4; do
    sleep 4 # of load on each mixture of releases
    soon 0 cluster can-stop "n$n" --wait 1m
    touch "$TMPDIR/ports$n.sick"
    node_stop "$n"
    node_start "$n" "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:${ports[n]}"
    node_ready "$n" || exit 1
    soon 0 cluster status -e "127.0.0.1:${node_clients[n]}"
    rm "$TMPDIR/ports$n.sick"
done
sleep 4
kill -TERM "${node_pids[100]}"
wait "${node_pids[100]}" || fail 'the applications saw an error or a wrong result'
node_pids[100]=
node_stop 1 2 3 4
[ "$failures" = 0 ]
