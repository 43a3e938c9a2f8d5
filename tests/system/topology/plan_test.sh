#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate cluster plan: what is staged and shown, what is refused, and a move that waits for a machine
# which never comes back: the commands name it, and removing it lets the move go on.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1

quorate=${QUORATE_BIN:?}/quorate
joined=
trap '[ -z "$joined" ] || kill -KILL "$joined"' EXIT

cluster_begin 3
export QUORATE_ENDPOINTS=${clients[0]}
for i in $(seq 500); do
    printf 'k%s\tvalue %s\n' "$i" "$i"
done | "$quorate" load - >/dev/null 2>&1 || fail 'load'

says 0 cluster plan
has 'nothing is staged'
says 2 cluster plan join n4
has 'no node called n4 is in the gossip pool'
says 2 cluster plan leave n1
has 'a replication factor of 3 requires that many remaining members'
says 2 cluster plan remove n1
has 'requires --dead'
says 2 cluster plan label n1 --zone $'a\nb'
has "must not contain a line break"
says 0 cluster plan label n1 --zone 'a b' --host 'say "x\y"'
has 'staged  label n1 --zone "a b" --host "say \"x\\y\""'
has 'say "x\y" '
says 0 cluster plan abort
says 7 cluster plan commit
says 7 cluster plan abort
says 2 cluster plan weight n1 1 2
says 0 cluster plan weight n1 50
says 0 cluster plan label n1 --zone a --host h
has 'staged  weight n1 50'
has 'staged  label n1 --zone a --host h'
says 0 cluster plan abort
has 'nothing is staged'
says 2 cluster plan copies 8
has 'the replication factor must be 1..7'
says 2 cluster plan copies 4
has 'a replication factor of 4 requires that many remaining members'
says 0 cluster plan copies 1
has 'replication factor: 1 instead of 3'
has '0 of 48 replicas move, 32 are removed'
says 0 cluster plan show --format json
has '"replicas":3,"replicas_after":1,'
after=$(grep -o '"copies_after":[0-9]*' <<<"$out" | cut -d : -f 2 | sort | tr '\n' ' ')
[ "$after" = '5 5 6 ' ] || fail "copies of each member afterwards: $after"
says 0 cluster plan abort
says 0 cluster plan double
has '32 shards instead of 16'
says 0 cluster plan commit --wait
# The keys of the new shards are counted step by step.
for _ in $(seq 300); do
    says 0 verify --wait 60s
    [[ $out == *'(501 keys'* ]] && break
    sleep 0.1
done
has '32 shards, 3 replicas of each: all equal (501 keys'

# The command waits for a node that is just starting.
"$quorate" cluster plan join n4 >staged 2>&1 &
stager=$!
sleep 0.2
"$QUORATE_BIN/quorate-node" --data n4 --name n4 --listen 127.0.0.1:0 --gossip 127.0.0.1:0 \
    --peer 127.0.0.1:0 --gossip-profile local --join "${gossips[0]}" 2>log &
joined=$!
wait "$stager" || fail "$(cat staged)"
says 0 cluster plan show --format json
has '"steps":["join n4"],"copies":24,'
has '"name":"n4","zone":"","host":'
# The simulator foretells as many.
says 0 cluster plan show
foretold=$("$QUORATE_BIN/quorate-sim" placement movement --scheme static --nodes 3 --shards 32 \
    --theta 0 --keys inf --event add --format csv |
    awk -F , '$21 == "keys" && $22 == "all" && $23 == "moved" { print $26 * 32 * 3 }')
has "$foretold of 96 replicas move"
says 0 cluster plan abort

# n3 is to be replaced, and is gone.
kill -KILL "${pids[2]}"
while grep -q . "/proc/${pids[2]}/cmdline" 2>/dev/null; do
    sleep 0.1
done
says 0 cluster plan replace n3 n4
has 'blocked 32 replicas from n3 to n4: n3 must complete the handoff but is down'
[[ $out != *'repair rate'* ]] || fail "a blocked plan has a duration: $out"
says 0 cluster plan commit
has '32 of 96 replicas move'
"$quorate" cluster plan show --wait >waited 2>&1 &
waiter=$!
says 3 cluster status --moves
has 'moves   32 replicas from n3 to n4: n3 must complete the handoff but is down'
has 'quorate cluster plan remove n3 --dead'
says 3 cluster status --moves --format json
has '"from":"n3","to":"n4","copies":32,"stuck":true'
until grep -q 'n3 must complete the handoff but is down' waited; do
    kill -0 "$waiter" 2>/dev/null || break
    sleep 0.1
done
kill -0 "$waiter" 2>/dev/null || fail "it does not wait: $(cat waited)"

says 0 cluster plan remove n3 --dead
says 0 cluster plan commit --wait
wait "$waiter" || fail "waiting ends with $?: $(cat waited)"
soon 0 cluster status --moves
has 'no replicas are moving'
has 'removed'
says 0 verify --wait 60s
has 'all equal (501 keys'
kill -TERM "$joined"
wait "$joined" || fail "n4 ends with $?: $(tail -n 3 log)"
joined=
cluster_end || fail 'a node did not end well'
[ "$failures" -eq 0 ] || exit 1
