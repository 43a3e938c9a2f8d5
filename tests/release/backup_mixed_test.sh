#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Owners that run release 0.6 never confirm whole commits. The backup waits for them, survives an
# outage near the end of that wait, and warns. After the upgrade, its next point is whole.
# Only the backup tool is of this build, whose nodes refuse 0.6. The newer nodes run 0.7.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 63d01e6e quorate-node
released_build 7001c635 quorate-node
old=$PWD/build/released/63d01e6e/quorate-node new=$PWD/build/released/7001c635/quorate-node
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

node_start 1 "$new"
for n in 2 3; do node_start $n "$old"; done
node_ready 1 2 3 || exit 1
soon 0 -e "127.0.0.1:${node_clients[2]}" cluster init --nodes 3 --replicas 1 --shards 4 --if-absent
soon 0 verify --wait 1m
soon 0 counter add -b "\$redis.0" visits 1

export QUORATE_DISCOVER=no
says 0 backup files -e "127.0.0.1:${node_clients[2]}"
has 'a node runs a release before 0.7'

"$QUORATE_BIN/quorate" backup files -e "127.0.0.1:${node_clients[1]}" --format json >backup.log 2>&1 &
node_pids[9]=$!
sleep 25 # of the 30 s that it waits
node_stop 1
sleep 8
node_start 1 "$new"
wait "${node_pids[9]}" || fail "the backup exits with $?"
node_pids[9]=
out=$(<backup.log)
has 'may have parts of Redis commits'
has '"whole_commits":false'

nodes_restart "$new" 2 3
soon 0 verify --wait 1m
says 0 backup files --format json
has '"whole_commits":true'
[ "$failures" = 0 ]
