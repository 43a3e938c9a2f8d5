#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# 64 clients of Redis count through all of five real nodes while nodes are killed and started again,
# and while the network is parted, with clients on both sides. When all is well again the counter has
# each acknowledged increment once, and of those with unknown outcome, which are few, each once at
# most. INCREMENTS (200000) in the environment says how many; `make soak` takes a million, in five
# minutes.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

quorate=${QUORATE_BIN:?}/quorate
wanted=${INCREMENTS:-200000}
rounds=4
unknown_max=1000

counted() {
    echo $(($(cat "$TMPDIR/a.progress" 2>/dev/null || echo 0) + $(cat "$TMPDIR/b.progress" 2>/dev/null || echo 0)))
}
has_counted() {
    [ "$(counted)" -ge "$1" ]
}
# share PART: until so many thousandths of the increments are done.
share() {
    net_wait "$1/1000 of the increments" 600 has_counted $((wanted * $1 / 1000))
}
# In a partition, only the side with most of the owners counts, and its clients can finish first.
partition_is_over() {
    has_counted $((wanted * $1 / 1000)) || [ -s "$TMPDIR/a.counts" ] || [ -s "$TMPDIR/b.counts" ]
}
start() {
    net_node "$1" --redis "10.77.0.$1:6379"
}

net_begin 5 a b
for number in 1 2 3 4 5; do
    start $number
done
net_wait 'five members' 30 net_in a "$QUORATE_BIN/quorate-members" 10.77.0.1:7401 --wait 5
net_in a "$quorate" cluster init --nodes 5 --shards 16 -e 10.77.0.1:7400 >/dev/null ||
    fail 'cluster init'

count() {
    local side=$1
    shift
    net_in "$side" "$QUORATE_BIN/../tests/system/increments_main" "$TMPDIR/$side.progress" \
        $((wanted / 2)) "$@" >"$TMPDIR/$side.counts"
}
count a 10.77.0.{1,2,3,4,5}:6379 &
clients=($!)
count b 10.77.0.{5,4,3,2,1}:6379 &
clients+=($!)

# In each round another node dies, and comes back, and the network is parted for as long.
for ((round = 0; round < rounds; round++)); do
    victim=$((round + 2))
    begin=$((50 + round * 900 / rounds))
    share $begin
    kill -KILL "${net_pids[victim]}"
    wait "${net_pids[victim]}" 2>/dev/null
    share $((begin + 50))
    start $victim
    share $((begin + 100))
    net_move b1 3 4 5 b
    sleep 2
    net_wait 'increments in the partition' 600 partition_is_over $((begin + 150))
    net_move b0 3 4 5 b
done
wait "${clients[@]}"

net_in a "$quorate" verify --wait 60s -e 10.77.0.1:7400 >"$TMPDIR/verify.out" 2>&1 || {
    fail 'the copies are not equal'
    tail -n 30 "$TMPDIR/verify.out"
}
read -r acknowledged unknown refused < <(cat "$TMPDIR"/[ab].counts |
    awk '{ a += $1; u += $2; r += $3 } END { print a, u, r }')
for number in 1 2 3 4 5; do
    # shellcheck disable=SC2016
    total=$(net_in a "$quorate" get -b '$redis.0' counter -e "10.77.0.$number:7400")
    if [ "$total" -lt "$acknowledged" ] || [ "$total" -gt $((acknowledged + unknown)) ]; then
        fail "n$number says $total"
    fi
done
echo "note: $acknowledged acknowledged, $unknown unknown, $refused refused and tried again: $total"
[ "$acknowledged" -ge "$wanted" ] || fail 'the clients have ended early'
[ "$unknown" -le $unknown_max ] || fail "more than $unknown_max are unknown"
[ "$failures" -eq 0 ] || exit 1
