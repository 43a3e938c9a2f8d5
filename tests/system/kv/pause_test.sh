#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A node that was paused refuses the writes that waited in its sockets, in every API, and the
# writes that were forwarded to it meanwhile undo no later ones.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
clients=$PWD/tests/system/kv/pause_clients.py
cd "${TMPDIR:?}" || exit 1

# Leases must not depend on equal monotonic clocks. Where it is permitted, each node gets its own.
for n in 1 2 3; do
    shifted="unshare --time --monotonic $((n % 3 * 5000))"
    $shifted true 2>/dev/null || shifted=
    printf '#!/bin/sh\nexec %s "%s" "$@"\n' "$shifted" "$QUORATE_BIN/quorate-node" >"node$n"
    chmod +x "node$n"
done

port() { "$QUORATE_BIN/../tests/system/free_port_main"; }
http=$(port) redis=$(port) other=$(port)
node_start 1 ./node1 --http "127.0.0.1:$http" --redis "127.0.0.1:$redis"
node_start 2 ./node2 --redis "127.0.0.1:$other"
node_start 3 ./node3
nodes_found 8
soon 0 cluster status
python3 -B "$clients" "${node_pids[1]}" "${node_clients[1]}" "$http" "$redis" "$other" ||
    fail 'a write that waited through the pause has taken effect'
[ "$failures" = 0 ]
