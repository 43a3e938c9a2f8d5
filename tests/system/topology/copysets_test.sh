#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A limit on partners holds through a restart and a join, and reaches the status and the forecast.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=5
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

for n in 1 2 3 4; do
    node_start "$n" "$QUORATE_BIN/quorate-node" --memory 128M
done
SOON_HAS='3 replicas need at least 4 partners' soon 2 cluster init --nodes 4 --partners 2
soon 0 cluster init --nodes 4 --shards 16 --replicas 2 --partners 2
soon 0 put colour red --w all
nodes_restart "$QUORATE_BIN/quorate-node" 1
SOON_HAS='"partners_limit":2' soon 0 cluster status --format json -e "127.0.0.1:${node_clients[1]}"

node_start 5 "$QUORATE_BIN/quorate-node" --memory 128M
soon 0 cluster plan join n5
has 'partners: at most 2 per node, with a limit of 2'
soon 0 cluster plan commit --wait
SOON_HAS=red soon 0 get colour --r all

# Moves are exempt. Some of these give n1 a third partner.
for shard in $(seq 0 15); do
    for from in n2 n3 n4 n5; do
        out=$("$QUORATE_BIN/quorate" cluster plan move "$shard" "$from" n1 --dry-run 2>&1)
        [[ $out != *warning* ]] || break 2
    done
done
has 'a node has 3 partners, above the limit of 2, because of a balance or a move'

soon 0 bench write --keys 100 --operations 300 --warm-up 0
"$QUORATE_BIN/quorate" cluster export >export.json || fail 'cluster export'
out=$("$QUORATE_BIN/quorate-sim" forecast export.json --format json 2>&1)
has 'Today, a node has up to 2 partners'
out=$(grep '"kind":"add"' <<<"$out")
has '"partners":2,'
exit $((failures > 0))
