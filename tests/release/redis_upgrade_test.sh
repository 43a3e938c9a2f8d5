#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Redis keys that release 0.3 wrote keep their expiry times through an upgrade. They can then be renewed,
# and they expire as a whole. The saved cluster has a set and a hash of 100 entries, a string and a counter.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh

# shellcheck disable=SC2016
bucket='$redis.0' keys=(set hash string counter) ports=()
first=9000000000000 later=9000000005000

start() {
    local n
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

for n in 1 2 3; do ports[n]=$("$QUORATE_BIN/../tests/system/free_port_main"); done
tar xJf tests/released/7f95ae4d/expiring.tar.xz -C "$TMPDIR" || exit 1
start 1 2 3
nodes_finalized
expire_at $first 202
redis_says "${ports[1]}" 'SADD set new' 1
expire_at $first 203

for key in "${keys[@]}"; do redis_says "${ports[3]}" "PEXPIREAT $key $later" 1; done
redis_says "${ports[2]}" 'HINCRBY hash 1 1' 8
node_stop 1
start 1
expire_at $later 203

for key in "${keys[@]}"; do redis_says "${ports[1]}" "PEXPIRE $key 100" 1; done
deadline=$((SECONDS + 60))
while [ -n "$(redis_says "${ports[1]}" "EXISTS ${keys[*]}" 0)" ] && ((SECONDS < deadline)); do sleep 0.1; done
redis_says "${ports[1]}" "EXISTS ${keys[*]}" 0
redis_says "${ports[1]}" 'SADD set again' 1
redis_says "${ports[1]}" "PEXPIREAT set $later" 1
redis_says "${ports[1]}" 'SCARD set' 1
says 0 cluster plan partners 4 --dry-run # needs a recent format
node_stop 1 2 3
[ "$failures" = 0 ]
