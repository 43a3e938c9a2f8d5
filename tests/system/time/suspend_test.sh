#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Values and locks that are acknowledged right after a suspend have their whole TTL.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
program=$PWD/tests/system/time/suspend.py
cd "$TMPDIR" || exit 1

nodes=()
for i in 1 2 3; do
    port=$("$QUORATE_BIN/../tests/system/free_port_main")
    truncate -s 24 "shifts$i"
    SHIFTED_CLOCKS=$PWD/shifts$i LD_PRELOAD=$QUORATE_BIN/../tests/bench/shifted_clocks.so \
        node_start $i "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:$port"
    nodes+=("${node_pids[i]}:$port:shifts$i")
done
nodes_found 8
soon 0 bucket set --default --strict yes
for kind in ${KINDS:-laptop guest vm}; do
    soon 0 cluster status
    python3 "$program" "$kind" "${nodes[@]}" || fail "a TTL is short after the suspend of a $kind"
done
[ "$failures" = 0 ]
