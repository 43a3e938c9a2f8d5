#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Rule 1 of docs/internals/abandoned-writes.md on three real nodes. The table is in give_up_cells.py.
# Plain `make test` runs two of its rows, CI runs a selection, and THOROUGH=yes runs them all.
# ROWS=PATTERN selects rows by name, and ATTEMPTS=1 shows how often a cell fails.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3 openssl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

pem=$TMPDIR/node.pem
openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$pem" -out "$pem" 2>/dev/null
for n in 1 2 3; do
    SLOW_DISK=$TMPDIR/slow LD_PRELOAD=$PWD/build/release/tests/bench/slow_disk.so \
        node_start "$n" "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --redis 127.0.0.1:0 \
        --log-segment 16M --tls offered --tls-ca "$pem" --tls-cert "$pem"
done
nodes_found 16
soon 0 cluster status
soon 0 bucket set last --conflict lww
python3 -uB tests/system/frontend/give_up_cells.py "${node_pids[@]}" || fail 'give_up_cells.py'
[ "$failures" = 0 ]
