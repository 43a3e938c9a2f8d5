#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Each node alone accepts as many siblings as one key may have. The merged key is larger than half a WAL
# segment. It must replicate, survive a kill, be backed up, restored, dumped, loaded and resolved.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

quorate=${QUORATE_BIN:?}/quorate
size=${QUORATE_VALUE_BYTES:-1200000}

start() {
    local n
    for n in "$@"; do
        node_start "$n" "$QUORATE_BIN/quorate-node" --value-max "$size" --log-segment 64K --memory 128M \
            --siblings-max 4
    done
    node_ready "$@" || exit 1
}

has_all_siblings() {
    local count
    soon 0 verify
    count=$("$quorate" get big --r all --timeout 20s --format json | grep -o '"value":' | wc -l)
    [ "$count" = 6 ] || fail "$1, the key has $count siblings"
}

start 1 2 3
nodes_found 1
soon 0 put small v --w all
node_stop 2 3
for n in 1 2 3; do
    [ $n = 1 ] || start $n
    soon 0 get small --r 1 -e "127.0.0.1:${node_clients[n]}"
    for _ in 1 2; do
        head -c "$size" /dev/urandom >"$TMPDIR/value"
        says 0 put big "@$TMPDIR/value" --blind siblings --w 1 --timeout 20s \
            -e "127.0.0.1:${node_clients[n]}"
    done
    node_stop $n
done
start 1 2 3
has_all_siblings 'after anti-entropy'
nodes_end
start 1 2 3
has_all_siblings 'after a kill'
says 0 backup "$TMPDIR/backup"
says 0 watch --from snapshot --once
says 0 del big --timeout 20s
says 1 get big
says 0 restore "$TMPDIR/backup" --overwrite
has_all_siblings 'after a restore'
"$quorate" dump >"$TMPDIR/dump" || fail "dump exits with $?"
says 0 del big --timeout 20s
says 0 bucket set default --ttl 1h
says 0 load "$TMPDIR/dump"
has_all_siblings 'after a load'
count=$("$quorate" dump | grep -F '"key":"big"' | grep -o '"expires_ms":' | wc -l)
[ "$count" = 6 ] || fail "the bucket's TTL was applied to $count siblings"
[ "$failures" -eq 0 ]
