#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Redis keys that release 0.3 wrote keep their expiry times through an upgrade and its finalization.
# After that they can be renewed, and they expire as a whole.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 7f95ae4d quorate-node
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh

# shellcheck disable=SC2016
bucket='$redis.0' keys=(set hash string counter) ports=()
first=9000000000000 later=9000000005000

restart_as_new() {
    local n
    node_stop "$@"
    for n in "$@"; do
        node_start "$n" "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:${ports[n]}"
    done
    node_ready "$@" || exit 1
    soon 0 cluster status
    soon 0 verify --wait 1m
}

# expire_at TIME RECORDS: every node reports this time, and so many records have it in a dump.
expire_at() {
    local port key count
    for port in "${ports[@]}"; do
        for key in "${keys[@]}"; do redis_says "$port" "PEXPIRETIME $key" "$1"; done
    done
    soon 0 verify --wait 1m
    says 0 dump -b "$bucket"
    count=$(grep -c "\"expires_ms\":$1" <<<"$out")
    [ "$count" = "$2" ] || fail "$count records expire at $1, not $2"
}

for n in 1 2 3; do
    ports[n]=$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start $n build/released/7f95ae4d/quorate-node --redis "127.0.0.1:${ports[n]}"
done
nodes_found 4
soon 0 verify --wait 1m
redis_says "${ports[1]}" "SADD set $(echo {1..100})" 100
redis_says "${ports[2]}" "HSET hash $(echo {1..200})" 100
redis_says "${ports[3]}" 'SET string v' OK
redis_says "${ports[1]}" 'INCR counter' 1
for key in "${keys[@]}"; do redis_says "${ports[2]}" "PEXPIREAT $key $first" 1; done
redis_says "${ports[3]}" 'HINCRBY hash 1 5' 7

restart_as_new 1 2 3
nodes_finalized
expire_at $first 202
redis_says "${ports[1]}" 'SADD set new' 1
expire_at $first 203

for key in "${keys[@]}"; do redis_says "${ports[3]}" "PEXPIREAT $key $later" 1; done
redis_says "${ports[2]}" 'HINCRBY hash 1 1' 8
restart_as_new 1
expire_at $later 203

for key in "${keys[@]}"; do redis_says "${ports[1]}" "PEXPIRE $key 100" 1; done
deadline=$((SECONDS + 60))
while [ -n "$(redis_says "${ports[1]}" "EXISTS ${keys[*]}" 0)" ] && ((SECONDS < deadline)); do sleep 0.1; done
redis_says "${ports[1]}" "EXISTS ${keys[*]}" 0
redis_says "${ports[1]}" 'SADD set again' 1
redis_says "${ports[1]}" "PEXPIREAT set $later" 1
redis_says "${ports[1]}" 'SCARD set' 1
node_stop 1 2 3
[ "$failures" = 0 ]
