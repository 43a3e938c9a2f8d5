#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Prints the latency of a light client on three nodes: alone, and beside a client that saturates them
# in another bucket. The result needs a quiet machine.
#   tests/bench/fair.sh [QUORATE-NODE]      DURATION=10 HEAVY='write --value-size 4000'
set -u
cd "$(dirname "$0")/../.." || exit 1
export QUORATE_BIN=${QUORATE_BIN:-$PWD/build/release/bin}
binary=${1:-$QUORATE_BIN/quorate-node} duration=${DURATION:-10}
read -ra heavy <<<"${HEAVY:-write --value-size 4000}"
heavy+=(-b heavy --connections 48 --depth 128)
light=(a -b light --keys 1000 --connections 3 --depth 16 --rate 100 --duration "$duration")
TMPDIR=$(mktemp -d)

fail() {
    echo "$1" >&2
    exit 1
}

# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
trap 'nodes_end; rm -rf "$TMPDIR"' EXIT

# measure TITLE ARGUMENT...
measure() {
    "$QUORATE_BIN/quorate" bench "${@:2}" --format json 2>/dev/null | awk -f tests/bench/flat.awk |
        awk -v title="$1" '{ of[$1] = $2 }
            END { printf "%-20s %7d/s, %d failed; mean %d us, p99 %d us\n", title,
                  of["operations"] * 1e6 / of["elapsed_us"], of["failed"],
                  of["latency.all.mean_us"], of["latency.all.p99_us"] }'
}

for n in 1 2 3; do node_start "$n" "$binary"; done
nodes_found 64
measure 'light, alone' "${light[@]}"
measure 'heavy, alone' "${heavy[@]}" --duration "$duration"
measure 'heavy, beside light' "${heavy[@]}" --warm-up "$duration" --duration "$duration" &
measure 'light, beside heavy' "${light[@]}" --warm-up "$duration"
wait $!
