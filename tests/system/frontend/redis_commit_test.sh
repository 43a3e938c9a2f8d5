#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Clients of one node contend for a few keys while the other two restart, first gracefully and then
# after SIGKILL. No transfer is torn, and no update, pop or increment is repeated.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-cli
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

# at NODE: reads commands that are separated by semicolons, and prints the replies with data.
at() {
    tr ';' '\n' | redis-cli -u "${redis_urls[$1]}" --csv | grep -vx '"OK"\|"QUEUED"'
}

transfer="local a, b = redis.call('get', KEYS[1]) or 0, redis.call('get', KEYS[2]) or 0 \
redis.call('mset', KEYS[1], a - 1, KEYS[2], b + 1) return b + 1"
turn="EVAL \"$transfer\" 2 {@}a {@}b;MULTI;DECR {@}c;HINCRBY {@}d n 1;EXEC;INCR {@}n;SPOP {@}q"
tags=(1 2 3 4 5 6)

# Each line of results has the tag, the position of the command in the turn, and its reply.
client() {
    until [ -e "$TMPDIR/stop" ]; do
        for _ in 1 2 3 4 5 6 7 8; do echo "${turn//@/$1}"; done | at 3 |
            awk -v tag="$1" '{ print tag, NR % 4, $0 }' >>"$TMPDIR/results"
        sleep 0.1
    done
}

restart() { # SIGNAL NODE
    local lines
    soon 0 cluster can-stop "n$2" --wait 1m
    kill "-$1" "${node_pids[$2]}"
    wait "${node_pids[$2]}" 2>/dev/null
    node_start "$2" "$QUORATE_BIN/quorate-node" --redis "${redis_urls[$2]#*//}"
    node_ready "$2" || exit 1
    lines=$(wc -l <"$TMPDIR/results")
    until (($(wc -l <"$TMPDIR/results") > lines + 400)); do sleep 0.1; done
}

: >"$TMPDIR/results"
trap 'touch "$TMPDIR/stop"; nodes_end' EXIT
for tag in "${tags[@]}"; do at 3 <<<"SADD {$tag}q $(seq -s ' ' 400)" >/dev/null; done
clients=()
for tag in "${tags[@]}" "${tags[@]}"; do
    client "$tag" &
    clients+=($!)
done
for n in 1 2; do restart TERM $n; done
! grep -m 3 ERROR "$TMPDIR/results" || fail 'a graceful restart has failed requests'
for n in 1 2; do restart KILL $n; done
touch "$TMPDIR/stop"
wait "${clients[@]}"

! grep -m 3 INCOMPLETE "$TMPDIR/results" || fail 'a request was applied in part'
! grep -v 'ERROR\|NULL\|NIL' "$TMPDIR/results" | sort | uniq -d | grep -m 3 . || fail 'results are repeated'
soon 0 verify --wait 1m
for tag in "${tags[@]}"; do
    sums=$(at 3 <<<"MULTI;GET {$tag}a;GET {$tag}b;GET {$tag}c;HGET {$tag}d n;EXEC" | tr -d '"')
    awk -F, '{ exit !($2 > 0 && $4 > 0 && $1 + $2 == 0 && $3 + $4 == 0) }' <<<"$sums" || fail "torn: $sums"
done

ones=$(at 3 <<<"MULTI;$(seq -f 'INCR {big}%g' 2000);EXEC" | tr , '\n' | grep -cx 1)
[ "$ones" = 2000 ] || fail "a block of 2000 increments has set $ones counters to 1"
node_stop 1 2 3
[ "$failures" = 0 ]
