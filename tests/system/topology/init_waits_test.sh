#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# cluster init waits for nodes that have yet to connect, until its timeout.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
node_start 1 "$QUORATE_BIN/quorate-node"
node_ready 1 || exit 1
"$QUORATE_BIN/quorate" cluster init --nodes 2 --replicas 2 --shards 4 --timeout 60s &
init=$!
out=$("$QUORATE_BIN/quorate" cluster init --nodes 3 2>&1) && fail 'one node formed a cluster of three'
has 'gossip sees 1 of 3 nodes'
node_start 2 "$QUORATE_BIN/quorate-node"
wait "$init" || fail 'cluster init did not wait for the second node'
[ "$failures" = 0 ]
