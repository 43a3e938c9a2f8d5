#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Redis writes that reached only their coordinator undo no later DEL, EXPIRE or SET, even if that
# coordinator and the client's node are killed.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
need curl redis-cli
net_begin 3 c

start() { net_node "$@" --redis "10.77.0.$1:6379" --http "10.77.0.$1:8080"; }
redis() { net_in c redis-cli -h "10.77.0.$node" "$@"; }
says() { [ "$(redis "${@:2}")" = "$1" ]; }
quorate() { net_in c "$QUORATE_BIN/quorate" -e 10.77.0.3:7400 "$@"; }
routes() { for n in $via $third; do net_in "$first" ip route "$1" blackhole "10.77.0.$n"; done; }
has_ttl() { [ "$(redis TTL renewed)" -gt 0 ]; }
reads() { net_in c curl -s --noproxy '*' 10.77.0.{1,2,3}:8080/metrics | grep ^quorate_replica_reads; }

# A new coordinator reads before each write. It would thus notice the cut below, and store nothing.
writes_without_reading() {
    local before
    before=$(reads) && says OK SET a b && [ "$(reads)" = "$before" ]
}

for n in 1 2 3; do start $n; done
net_wait 'cluster init' 60 quorate cluster init --nodes 3 --shards 1 --if-absent
net_wait 'a healthy cluster' 60 quorate cluster status
node=1
net_wait 'the Redis API' 60 says OK SET a b
first=$(redis CLUSTER SLOTS | sed -n '3s/.*\.//p')
via=$((first % 3 + 1))
third=$((via % 3 + 1))
node=$via
net_wait 'a first write' 60 says OK MSET string first renewed first
printf '%s\n' 'HSET hash a 1' 'SADD block a' 'SADD retyped a' | redis
net_wait 'a settled coordinator' 60 writes_without_reading

# The first owner still receives the writes, but can send nothing. At a majority, it would
# notice that before it writes.
echo 0 | net_in "$first" tee /proc/sys/net/ipv4/conf/{all,e0}/rp_filter
routes add
printf '%s\r\n' 'QUORATE LEVEL one one' 'SET string old' 'SET renewed old' 'SET new old' \
    'HSET hash b 2' 'SADD block b' 'SADD retyped b' | redis --pipe
printf '%s\n' 'DEL string hash new' 'EXPIRE renewed 1000' MULTI 'DEL block' EXEC 'SET retyped v' |
    redis
kill -KILL "${net_pids[first]}" "${net_pids[via]}"
wait "${net_pids[first]}" "${net_pids[via]}"
routes del
start "$first" --join "10.77.0.$third:7401"
node=$third
net_wait 'the abandoned writes' 60 says 4 EXISTS string hash new block

start $via --join "10.77.0.$third:7401"
net_wait 'the deletes' 60 says 0 EXISTS string hash new block
net_wait 'the expiry' 60 has_ttl
net_wait 'a key of one type' 60 says OK RENAME retyped other
