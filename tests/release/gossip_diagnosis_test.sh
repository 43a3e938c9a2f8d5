#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-members names no fault in a saturated cluster, and copes with 96 members of which a third
# are silent. The times are printed.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need script
export PATH=${QUORATE_BIN:?}:$PATH NO_COLOR=1 QUORATE_ENDPOINTS=10.77.0.1:7400

members() { out=$(net_in a script -qec "quorate-members $*" /dev/null </dev/null); }

net_begin 5 a
for n in 1 2 3 4 5; do
    net_node $n
done
net_wait 'five members' 60 members --wait 5 10.77.0.1
net_wait 'the cluster' 60 net_in a quorate cluster init --nodes 5
net_wait 'a healthy cluster' 60 members 10.77.0.1
net_in a quorate bench write --duration 30 &
load=$!
for ((looks = 0; $(jobs -rp | grep -cx $load); looks++)); do
    members 10.77.0.1 || fail "a false diagnosis: $out"
    out=$(net_in a quorate cluster status --format json)
    has '"faults":[]'
    sleep 0.2
done
wait $load || fail 'the load failed'
echo "note: $looks diagnoses by each tool under full load, $failures false"
kill "${net_pids[@]}"
wait

# These share one namespace, because 96 would overflow the kernel's neighbour table.
for n in $(seq 96); do
    ip netns exec "${net_prefix}a" quorate-node --data "$TMPDIR/m$n" --name "m$n" --memory 32M \
        --log-segment 256K --listen "127.0.0.$n:7400" --gossip "127.0.0.$n:7401" \
        --join 127.0.0.1:7401 2>"$TMPDIR/m$n.log" &
    net_pids[n]=$!
done
net_wait '96 members' 120 members --wait 96 127.0.0.1
net_wait 'the cluster' 60 net_in a quorate -e 127.0.0.1:7400 cluster init --nodes 96
net_wait 'a healthy cluster' 120 members 127.0.0.1
kill -STOP "${net_pids[@]:65}"
has_settled() {
    members --diff 127.0.0.1
    [[ $out == 'degraded: m65, m66, m67, m68, m69 and 27 more are down or cut off'* &&
        $out == *'A: m1, m2, m3, m4, m5 and 59 more'* ]]
}
net_wait 'the diagnosis' 120 has_settled
for arguments in 127.0.0.1 '127.0.0.96 127.0.0.1' '--diff 127.0.0.1'; do
    began=${EPOCHREALTIME/[.,]/}
    members "$arguments"
    has 'and 27 more are down or cut off'
    echo "note: quorate-members $arguments: $(((${EPOCHREALTIME/[.,]/} - began) / 1000)) ms"
done
echo "$out"
[ "$failures" -eq 0 ]
