#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# No tool that lists keys omits a corrupt one, even if the tool is the first to read its record.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

start() {
    local n
    for n in "$@"; do
        node_start "$n" "$QUORATE_BIN/quorate-node" --memory 32M --log-segment 256K
    done
    node_ready "$@" || exit 1
}

# scan_has TEXT: scans the shard through n1.
scan_has() {
    exec 3<>"/dev/tcp/127.0.0.1/${node_clients[1]}"
    printf '\x94\x00\x01\xa4scan\x92\x00\x80' >&3
    out=$(timeout 20 dd bs=64K count=1 status=none <&3 | tr -cd '[:print:]')
    exec 3>&-
    has "$1"
}

start 1 2 3
nodes_found 1
soon 0 put other intact --w all
node_stop 3
soon 0 put key precious
says 0 backup "$TMPDIR/backup"
node_stop 1 2
grep -abo precious "$TMPDIR/n1/tree/data.mdb" | while IFS=: read -r offset _; do
    printf X | dd of="$TMPDIR/n1/tree/data.mdb" bs=1 seek="$offset" conv=notrunc status=none
done

start 1
soon 0 get other --r one
says 3 dump --r one
has '"complete":false'
has intact
has '1 of 1 shards have corrupt keys'
scan_has DAMAGED

start 3
soon 0 get other
says 3 keys
says 3 verify
says 3 backup verify "$TMPDIR/backup" --against-cluster
has 'have corrupt keys'

start 2
soon 0 dump
has precious
scan_has precious
[ "$failures" -eq 0 ]
