#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Pipelined blocks, scripts and sorted-set commands share their syncs, and give the replies of a
# real redis-server.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-server redis-cli python3
export SYNC_COUNT=$TMPDIR/syncs SLOW_DISK=$TMPDIR/delay LD_PRELOAD=$QUORATE_BIN/../tests/bench/slow_disk.so
export ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0
echo 'redis-block-overlap = yes' >"$TMPDIR/node.conf" # until the first node reloads it
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh
unset LD_PRELOAD

theirs=$("$QUORATE_BIN/../tests/system/free_port_main")
redis-server --bind 127.0.0.1 --port "$theirs" --save '' --dir "$TMPDIR" >"$TMPDIR/redis.log" &
node_pids[4]=$!
until redis-cli -h 127.0.0.1 -p "$theirs" PING &>/dev/null; do sleep 0.05; done
soon 0 bucket set "\$redis.2" --max-rate 20
python3 -B tests/system/frontend/redis_pipeline.py "${node_pids[1]}" "$theirs" "${redis_urls[@]##*:}" ||
    fail 'a pipeline has failed'
node_stop 1 2 3
[ "$failures" = 0 ]
