#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# When large values fill the queue to a peer, only large messages are dropped.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-cli
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

for n in 1 2; do
    node_start "$n" "$QUORATE_BIN/quorate-node" --redis 127.0.0.1:0 --link-queue-max 128K --value-max 128K
    node_ready "$n" || exit 1
done
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
soon 0 cluster init --nodes 2 --replicas 2 --shards 1 --if-absent
soon 0 put k v --w all --blind overwrite

# One command makes all of its writes in the same loop iteration.
large=$(printf '%0100000d' 0)
port=$(sed -n 's/^redis=.*://p' "$TMPDIR/ports1")
for _ in 1 2 3 4 5; do
    redis-cli -h 127.0.0.1 -p "$port" mset a "$large" b "$large" c small d "$large" e small
    grep -q 'dropping messages' "$TMPDIR"/n?.log && break
done
grep -Eq 'this one has [0-9]{6} bytes' "$TMPDIR"/n?.log || fail 'the queue was never full'
! grep -E 'this one has [0-9]{1,3} bytes' "$TMPDIR"/n?.log || fail 'a small message was dropped'
[ "$failures" = 0 ]
