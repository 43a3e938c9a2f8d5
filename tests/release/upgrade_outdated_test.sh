#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# One node is upgraded among peers that are too old. If they answer, it exits and changes nothing.
# Otherwise it marks its directory and refuses them, and the previous release lets it rejoin.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
new=${QUORATE_BIN:?}/quorate-node n1=127.0.0.1:${node_clients[1]}

files_of_n1() { find "$TMPDIR/n1" -type f -printf '%p %s %T@\n' | sort; }

for n in 1 2 3; do node_start $n "$outdated"; done
nodes_found 4
soon 0 put before value --w all --blind overwrite
SOON_HAS='needs release 1.2' soon 7 cluster finalize

# The Debian package runs this check before it stops the node, which saves its peers once a second.
for ((i = 0; i < 600; i++)); do
    grep -q "^member" "$TMPDIR/n1/ring" && break
    sleep 0.1
done
out=$("$new" --name n1 --data "$TMPDIR/n1" --listen "$n1" \
    --gossip "127.0.0.1:${node_gossips[1]}" --check 2>&1) && fail 'the check passes'
has 'needs peers with 1.2 or later'

node_stop 1
before=$(files_of_n1)
node_start 1 "$new"
(node_ready 1) >/dev/null && fail 'n1 starts among outdated peers' && exit 1
wait "${node_pids[1]}" && fail 'n1 reports success'
out=$(tail -n 1 "$TMPDIR/n1.log")
has 'runs release 1.1.1, but this release needs peers with 1.2 or later. Nothing was changed'
[ "$(files_of_n1)" = "$before" ] || fail 'the directory of n1 has changed'

kill -STOP "${node_pids[@]:2}"
node_start 1 "$new"
node_ready 1 || exit 1
kill -CONT "${node_pids[@]:2}"
SOON_HAS='upgrade needed: n2, n3 run a release that is too old*stop all nodes' soon 3 cluster status -e "$n1"
QUORATE_DISCOVER=no says 7 cluster finalize -e "$n1"
QUORATE_DISCOVER=no soon 0 put meanwhile value --strict --blind overwrite -e "127.0.0.1:${node_clients[2]}"

nodes_restart "$released/quorate-node" 1
soon 0 cluster status
soon 0 verify --wait 1m

nodes_restart "$new" 1 2 3
nodes_finalized
says 0 cluster finalize
for key in before meanwhile; do SOON_HAS=value soon 0 get $key --r all; done
[ "$failures" = 0 ]
