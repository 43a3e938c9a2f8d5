#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Clients of all nodes send plain commands of many entries, while one, two or all three nodes are
# killed. Once the replicas agree, each key has all of its entries or none. ROUNDS=8
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-cli
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

entries=300 keys=6
names=$(seq -s ' ' $entries)
pairs=$(seq $entries | sed 's/.*/& &/' | xargs)
tagged=$(seq -s ' ' -f '{@}%g' $entries)
# Each kind of client runs its commands on new keys, and has a command that counts their entries.
writes=("HSET @ $pairs;HDEL @ $names" "SADD @ $names;DEL @" "ZADD @ $pairs;ZREM @ $names"
    "SADD @ $names;SREM @ $names" "MSET ${tagged// / v } v;UNLINK $tagged")
counts=("HLEN @" "SCARD @" "ZCARD @" "SCARD @" "EXISTS $tagged")
victims=(1 2 '2 3' '1 2 3')

# for_keys PREFIX COMMANDS
for_keys() {
    local key
    for ((key = 0; key < keys; key++)); do tr ';' '\n' <<<"${2//@/$1.$key}"; done
}

# Larger commands take several commits, and count each entry once.
many=$(seq -s ' ' 2500) strings=$(seq -s ' ' -f '{t}%g' 1500)
got=$(tr ';' '\n' <<<"SADD {t}7 5 1024 1025;SADD {t}7 $many;SREM {t}7 0 $many;SADD {t}7 $many;\
MSET ${strings// / v } v;GET {t}7;SADD {t}s $many;DEL {t}1 {t}s {t}x;DEL $strings" |
    redis-cli -u "${redis_urls[1]}" | xargs)
[ "$got" = '3 2497 2500 2500 OK v 2500 2 1499' ] || fail "large commands have answered $got"

for ((round = 0; round < ${ROUNDS:-8}; round++)); do
    clients=()
    : >"$TMPDIR/replies"
    for n in 1 2 3; do
        for kind in "${!writes[@]}"; do
            for_keys "$round.$n.$kind" "${counts[kind]}" >>"$TMPDIR/reads"
            for_keys "$round.$n.$kind" "${writes[kind]}" |
                redis-cli -u "${redis_urls[n]}" --csv >>"$TMPDIR/replies" 2>&1 &
            clients+=($!)
        done
    done
    until (($(wc -l <"$TMPDIR/replies") > 20)); do sleep 0.005; done
    for n in ${victims[round % 4]}; do kill -KILL "${node_pids[n]}"; done
    wait "${clients[@]}" 2>/dev/null
    cat "$TMPDIR/replies" >>"$TMPDIR/all"
    for n in ${victims[round % 4]}; do
        wait "${node_pids[n]}" 2>/dev/null
        node_start "$n" "$QUORATE_BIN/quorate-node" --redis "${redis_urls[n]#*//}"
        node_ready "$n" || exit 1
    done
    soon 0 verify --wait 1m
done

redis-cli -u "${redis_urls[1]}" --csv <"$TMPDIR/reads" >"$TMPDIR/counts"
torn=$(grep -cvx "0\|$entries" "$TMPDIR/counts")
interrupted=$(grep -ci 'closed\|reset\|TIMEOUT\|INCOMPLETE' "$TMPDIR/all")
echo "$torn keys are torn after $interrupted interrupted commands"
[ "$(wc -l <"$TMPDIR/counts")" = "$(wc -l <"$TMPDIR/reads")" ] || fail 'some keys were not read'
((interrupted > 0 && torn == 0)) || fail 'commands must be interrupted, but not torn'
! grep -m 3 INCOMPLETE "$TMPDIR/all" || fail 'a command reports that it was applied in part'
node_stop 1 2 3
[ "$failures" = 0 ]
