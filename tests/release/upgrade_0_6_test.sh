#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Release 0.6 is refused as a peer, and its cluster is upgraded by stopping all nodes. Unlike older
# releases, it needs no automatic finalization.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 63d01e6e quorate-node
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

for n in 1 2 3; do node_start $n build/released/63d01e6e/quorate-node; done
nodes_found 4
soon 0 put before value --w all --blind overwrite
soon 0 verify --wait 1m
nodes_restart "$QUORATE_BIN/quorate-node" 1

SOON_HAS='upgrade the older node' soon 3 cluster status -e "127.0.0.1:${node_clients[1]}"
grep -q 'link to n[23] .*upgrade the older node' "$TMPDIR/n1.log" || fail 'n1 does not log the refusal'
QUORATE_DISCOVER=no soon 0 put meanwhile value --strict --blind overwrite -e "127.0.0.1:${node_clients[2]}"

nodes_restart "$QUORATE_BIN/quorate-node" 1 2 3
soon 0 verify --wait 1m
for key in before meanwhile; do SOON_HAS=value soon 0 get $key --r all; done
[ "$failures" = 0 ]
