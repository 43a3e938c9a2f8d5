#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A 0.9 cluster can still have a member with release 0.8. A node of this build refuses that member
# by name and serves with the others. The member catches up when it is upgraded.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 1633c14e quorate-node
released_build c6872007 quorate-node
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

for n in 1 2 3; do node_start $n build/released/1633c14e/quorate-node; done
nodes_found 4
soon 0 put before value --w all --blind overwrite
soon 0 verify --wait 1m
nodes_restart build/released/c6872007/quorate-node 2
nodes_restart "$QUORATE_BIN/quorate-node" 1

first=(-e "127.0.0.1:${node_clients[1]}")
SOON_HAS='n3*upgrade the older node' soon 3 cluster status "${first[@]}"
grep -q 'link to n3 .*upgrade the older node' "$TMPDIR/n1.log" || fail 'n1 does not log the refusal'
QUORATE_DISCOVER=no soon 0 put meanwhile value --strict --blind overwrite "${first[@]}"

nodes_restart "$QUORATE_BIN/quorate-node" 2 3
soon 0 verify --wait 1m
for key in before meanwhile; do SOON_HAS=value soon 0 get $key --r all; done
[ "$failures" = 0 ]
