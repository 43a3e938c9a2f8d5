#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The syncs of n3 hang. It notices that even while the cluster is idle, every tool names the disk,
# requests through all APIs succeed, and n3 returns by itself.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3 curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
program=$PWD/tests/system/kv/restart_load.py
cd "$TMPDIR" || exit 1

# page PATH: fetches it from n3 into $out, followed by the HTTP status.
page() {
    out=$(curl -s --noproxy '*' -m 10 -w '%{http_code}' "http://127.0.0.1:$http$1")
}

# members CODE: repeats quorate-members until it exits with that code.
members() {
    local deadline=$((SECONDS + 60))
    while ((SECONDS < deadline)); do
        out=$("$QUORATE_BIN/quorate-members" --format json "127.0.0.1:${node_gossips[1]}")
        [ $? = "$1" ] && return
        sleep 0.2
    done
    fail "quorate-members never exits with $1: $out"
}

# The DynamoDB clients use n3 itself, and the Redis clients use n1.
http=$("$QUORATE_BIN/../tests/system/free_port_main")
redis=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:$redis"
node_start 2 "$QUORATE_BIN/quorate-node"
SLOW_DISK=$TMPDIR/hang LD_PRELOAD=$QUORATE_BIN/../tests/bench/slow_disk.so \
    node_start 3 "$QUORATE_BIN/quorate-node" --http "127.0.0.1:$http"
nodes_found 8
soon 0 cluster status
soon 0 cluster can-stop n2

echo 1000000000 >hang
SOON_HAS='disk stalled' soon 3 cluster status
has 'n3 is unhealthy'
has 'n3: hung or very slow'
says 3 cluster can-stop n2
has 'n3 is unhealthy: disk stalled'
soon 0 cluster can-stop n3
page /readyz
has 'the disk of this node is stalled'
has 503
page /metrics
has $'\nquorate_disk_stalled 1'
page /cluster.json
has '"trouble":"disk stalled"'
members 3
has '"disk_stalled":true'
out=$(cat n3.log)
has 'the disk is stalled: a write to the write-ahead log has waited for a second'

python3 "$program" "$http" "$redis" >load 2>&1 &
node_pids[0]=$!
until [ -s load ]; do
    sleep 0.05
done
for ((i = 0; i < 24; i++)); do
    says 0 put --if-absent -e "127.0.0.1:${node_clients[1 + i % 3]}" "key$i" value
done
rm hang
soon 0 cluster status
members 0
kill "${node_pids[0]}"
wait "${node_pids[0]}" || fail 'requests have failed'
node_pids[0]=
cat load
page /readyz
has 200
page /metrics
has $'\nquorate_disk_stalled 0'
out=$(cat n3.log)
has 'it is no longer stalled'
[ "$failures" = 0 ]
