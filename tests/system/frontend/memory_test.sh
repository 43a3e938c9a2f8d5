#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Nodes with default settings and 512 MiB survive the largest requests of all APIs at once, with
# clients that stall, and keep completing them. The long form:
#
#   DURATION=600 TEST_TIMEOUT=900 [NODES=3] tests/run.sh tests/system/frontend/memory_test.sh
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

if grep -qa '__[at]san_init' "$QUORATE_BIN/quorate-node"; then
    echo 'sanitizers cannot run under a memory limit'
    exit 77
fi

# shellcheck disable=SC2317,SC2329 # node_start calls it
limited_node() {
    ulimit -d $((512 << 10))
    exec "$QUORATE_BIN/quorate-node" "$@"
}

count=${NODES:-1}
for n in $(seq "$count"); do
    node_start "$n" limited_node --http 127.0.0.1:0 --redis 127.0.0.1:0
    node_ready "$n" || exit 1
done
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
soon 0 cluster init --nodes "$count" --replicas "$count" --if-absent
soon 0 bucket set large --conflict lww
python3 -B tests/system/frontend/memory_load.py "$TMPDIR/ports1" "${DURATION:-0}" "${node_pids[@]}" ||
    fail "the load failed: $(tail -n 25 "$TMPDIR"/n?.log)"
grep -q 'memory budget: 50[0-9] of 512 MiB' "$TMPDIR/n1.log" || fail 'the budget is not logged'
[ "$failures" = 0 ]
