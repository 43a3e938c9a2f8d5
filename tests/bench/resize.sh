#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What it costs to agree on a resize: one node joins an empty cluster, and then one leaves.
#   make bench PARTS=resize    SHAPE=6x16 nodes and processes, SHARDS=1024
# It runs in a network namespace of its own, and counts all bytes in it, including headers, gossip and
# the command line's polling. They are divided by the members of SHAPE.
set -u
cd "$(dirname "$0")/../.." || exit 1
[ "${1:-}" = --isolated ] || exec unshare -rn tests/bench/resize.sh --isolated
ip link set lo up || exit 1
QUORATE_BIN=${QUORATE_BIN:-build/release/bin}
# shellcheck source=tests/lib/resize.sh
. tests/lib/resize.sh
TMPDIR=$(mktemp -d -p "${BENCH_DIR:-${TMPDIR:-/tmp}}") || exit 1
trap 'exec 2>/dev/null; supervisors_end; rm -rf "$TMPDIR"' EXIT

sent() { awk '$1 == "lo:" { print $10 }' /proc/net/dev; }

measure() {
    local first bytes seconds
    stage "$@"
    first=$(epoch) bytes=$(sent) seconds=$SECONDS
    commit "$first"
    bytes=$(($(sent) - bytes)) seconds=$((SECONDS - seconds))
    echo "| $* | $(($(epoch) - first)) | $((bytes / (nodes * processes) / 1000)) | $seconds |"
}

large_begin
echo "| $SHAPE, $SHARDS shards | Epochs | kB sent per member | Seconds |"
echo '|---|---:|---:|---:|'
measure join "n$spare"
measure leave n2
