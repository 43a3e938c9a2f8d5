#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What can-stop, cluster status and quorate-members say while a node stops, stays down and catches up.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

start() {
    node_start "$1" "$QUORATE_BIN/quorate-node" --zone "z$(($1 / 3))" --gossip-timing gossip-dead=500ms "${@:2}"
    node_ready "$1"
}

members() { out=$("$QUORATE_BIN/quorate-members" "127.0.0.1:${node_gossips[1]}" "$@"); }

for n in 1 2 3; do
    start "$n"
done
nodes_found 16
says 0 cluster can-stop n1 --wait 50s
says 0 cluster can-stop --zone z1 --wait 50s
says 3 cluster can-stop --zone z0
has 'a quorum is 2 of 3 replicas, and fewer would remain for 16 shards'
says 3 cluster can-stop n1 --zone z1
says 3 cluster can-stop --zone z0 --zone z1
says 2 cluster can-stop --zone z9 --zone z1
says 2 cluster can-stop
says 2 cluster can-stop --zone z9
says 2 cluster can-stop n1 n9 --wait 1h
has "no node named 'n9'"

node_stop 3
seq -f $'key%g\tvalue' 10000 >records
members
says 0 load records --timeout 30s
members --name n1 --format json
has '"keys":10000,'
# The status page shows these two as Data and Disk. Each key's bucket is "default".
SOON_HAS="\"bytes\":$(($(tr -d '\t\n' <records | wc -c) + 7 * 10000))," soon 3 cluster status --format json
for ((tries = 0; tries < 50; tries++)); do # the files may be growing
    says 3 cluster status --format json
    [[ $out =~ \"disk_bytes\":([0-9]+) ]]
    apart=$((BASH_REMATCH[1] - $(du -cB1 n1/log n1/tree | tail -n 1 | cut -f 1)))
    ((${apart#-} < 1 << 20)) && break
    sleep 0.1
done
((tries < 50)) || fail "disk_bytes differs from du by $apart"
says 3 cluster can-stop n1 --format json --timeout 30s
has '{"can_stop":false,"short_shards":16,"reasons":["n3 is down'
says 0 cluster can-stop n3 --wait 50s
until grep -q 'n3 .* is forgotten' n1.log; do
    sleep 0.1
done
SOON_HAS='n3  *stopped*backlog 10000 writes' soon 3 cluster status
members --state stopped
grep -qE "^n3 +127.0.0.1:${node_gossips[3]} +stopped +z1 +16 .* [0-9]+s " <<<"$out" || fail "no row: $out"

# A node that starts later knows the absent member only from the topology.
node_stop 1
start 1
members --name n3 --format json
has '"name":"n3"'

start 3 --repair-keys 100
SOON_HAS='catching up: n3 is fetching missed writes' soon 0 cluster status
says 3 cluster can-stop n1 --timeout 30s
has 'n3 is catching up and lacks'
node_stop 3

"$QUORATE_BIN/quorate" bench write --rate 1000 --duration 10m -b busy \
    -e "127.0.0.1:${node_clients[1]}" >writes.log 2>&1 &
node_pids[4]=$!
SOON_HAS=busy soon 0 bucket list
start 3
says 0 cluster can-stop n1 --wait 50s
kill "${node_pids[4]}" || fail "the writes were not constant: $(cat writes.log)"
node_stop 1 2
says 0 keys --r 1
[ "$(grep -c '^key' <<<"$out")" = 10000 ] || fail 'n3 had not caught up'

node_stop 3
start 3
SOON_HAS='n1  *dead*gossip  n3: *--join' soon 3 cluster status
[ "$failures" -eq 0 ]
