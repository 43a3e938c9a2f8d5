#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Seven real nodes in three regions, 40 ms apart. A cluster with data gains two regions. While the WAN
# is cut, `local` requests succeed in each region that has its majority, and no others do. After it
# heals, all replicas converge, every acknowledged write is everywhere and no deleted key returns.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/wan.sh
. tests/lib/wan.sh

failures=0
patient=(--timeout 30s) # longer than any request takes, and the WAN stays cut for longer still

fail() {
    echo "FAIL: $*"
    failures=$((failures + 1))
}

# records PREFIX: twenty lines of key and value.
records() {
    seq 20 | sed "s/.*/$1-&\tvalue of $1-&/"
}

# reads REGION KEY: a local read returns the key's value.
reads() {
    [ "$(wan_in "$1" get "$2" --r local "${patient[@]}")" = "value of $2" ] || fail "$1 does not read $2"
}

# lacks REGION KEY: a local read finds nothing.
lacks() {
    wan_in "$1" get "$2" --r local "${patient[@]}" >/dev/null 2>&1
    [ $? = 1 ] || fail "$1 has $2, or does not answer"
}

# serves REGION PREFIX: local writes and reads succeed, and so do deletes of the old keys PREFIX-*.
serves() {
    local doomed
    records "new-$2" | wan_in "$1" load - -c local "${patient[@]}" >/dev/null ||
        fail "$1 does not accept local writes"
    records "new-$2" >>"$TMPDIR/expected"
    reads "$1" "new-$2-7"
    reads "$1" kept-7
    mapfile -t doomed < <(records "$2" | cut -f 1)
    wan_in "$1" del "${doomed[@]}" -c local "${patient[@]}" >/dev/null || fail "$1 does not delete"
    lacks "$1" "$2-7"
}

# redis_at NUMBER: sends the commands on standard input to that node, and prints the replies.
redis_at() {
    # shellcheck disable=SC2016
    net_in "${wan_region_of[$1]}" bash -c 'exec 3<>"/dev/tcp/$0/6379"; cat >&3; echo quit >&3; cat <&3' \
        "$(wan_address "$1")" | tr -d '\r'
}

# A rate limiter counts 20 requests in each region at once.
limiter_runs() {
    local number clients=()
    for number in 1 4 7; do
        printf 'quorate level local local\nincr hits\nexpire hits 3600\n%.0s' {1..20} |
            redis_at $number >"$TMPDIR/limiter$number" &
        clients+=($!)
    done
    wait "${clients[@]}"
    grep '^-' "$TMPDIR"/limiter? && fail 'the rate limiter got errors'
}

# Gossip can still doubt a member after the replicas are equal, and the node then refuses the level all.
hits_delete() {
    printf 'quorate level quorum all\ndel hits\n' | redis_at 7 | sed -n 2p | tee -a "$TMPDIR/deletes" | grep -q '^:'
}

node_kill() {
    kill -KILL "${net_pids[$1]}"
    wait "${net_pids[$1]}" 2>/dev/null
    unset "net_pids[$1]"
}

wan_begin 40
wan_found
records kept >"$TMPDIR/expected"
for prefix in kept eu us ap later; do
    records $prefix
done | wan_in eu load - "${patient[@]}" >/dev/null || fail 'load'
wan_spread
wan_in us put everywhere 'value of everywhere' --w each "${patient[@]}" >/dev/null || fail 'w=each'
printf 'everywhere\tvalue of everywhere\n' >>"$TMPDIR/expected"

limiter_runs
wan_cut
limiter_runs
for region in "${wan_regions[@]}"; do
    serves "$region" "$region"
    reads "$region" everywhere
done
lacks ap new-eu-7 # nothing crosses the WAN
reads ap eu-7
wan_in eu get kept-7 --r quorum --timeout 1s >/dev/null 2>&1 && fail 'three of seven make a quorum'

node_kill 4
serves us later
node_kill 5
wan_in us get kept-7 --r local --timeout 1s >/dev/null 2>&1 && fail 'one of three makes a majority'
wan_node 4
wan_node 5

wan_heal
net_wait 'equal replicas' 120 wan_in eu verify --wait 10s
hits=$(echo 'get hits' | redis_at 7 | sed -n 2p)
[ "$hits" = 120 ] || fail "the rate limiter has counted $hits of 120 requests"
net_wait 'a delete on all replicas' 60 hits_delete
wan_in eu dump --format tsv "${patient[@]}" 2>/dev/null | sort | diff - <(sort "$TMPDIR/expected") ||
    fail 'the cluster has other keys than were acknowledged'
for region in "${wan_regions[@]}"; do
    for prefix in eu us ap later; do
        reads "$region" "new-$prefix-7"
        lacks "$region" "$prefix-7"
    done
done
[ "$failures" -eq 0 ]
