#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This build stops with a spool and stored filters. Release 0.9 opens that directory, and adds and
# deletes keys. This build must then find exactly the right keys, although it trusts its filters.
# Release 0.9 must also finish a purge that this build has left.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need mdb_dump
released_build c6872007 quorate-node
old=build/released/c6872007/quorate-node new=${QUORATE_BIN:?}/quorate-node data=$TMPDIR/data pid='' second=''
trap '[ -z "$pid" ] || kill "$pid" $second' EXIT

fail() {
    echo "$1"
    cat "$TMPDIR/log"
    exit 1
}

quorate() { "$QUORATE_BIN/quorate" -e "$(sed -n 's/^client=//p' "$TMPDIR/ports")" --timeout 1m "$@"; }
bench() { quorate bench --keys 4000 --value-size 600 --connections 4 --depth 64 --warm-up 0 "$@"; }
load() { bench --load-only write -b "$@" >/dev/null || fail "loading $1"; }

await() {
    until "$@" >/dev/null 2>&1; do
        kill -0 "$pid" || fail 'the node has ended'
        sleep 0.1
    done
}

start() {
    rm -f "$TMPDIR/ports"
    "$1" --data "$data" --name n1 --listen 127.0.0.1:0 --gossip 127.0.0.1:0 --peer 127.0.0.1:0 \
        --port-file "$TMPDIR/ports" --memory 128M --gossip-profile local --reclaim-min 0 \
        --http 127.0.0.1:0 >"$TMPDIR/log" 2>&1 &
    pid=$!
    await test -s "$TMPDIR/ports"
}

restart_uncached() {
    { kill "$pid" && wait "$pid"; } || fail 'the stop failed'
    mdb_dump -p -s meta "$data/tree" >"$TMPDIR/meta"
    dd if="$data/tree/data.mdb" iflag=nocache count=0 status=none
    start "$1"
    await quorate cluster status
}

if [ "$(stat -fc %T "$TMPDIR")" = tmpfs ]; then
    echo 'this file system does not evict pages'
    exit 77
fi
start "$old" # a cluster that this build founds cannot be downgraded
await quorate cluster init --nodes 1 --replicas 1 --shards 16
await quorate cluster status
restart_uncached "$new"
load a --keys 12000
restart_uncached "$new"
load b
quorate put gone soon >/dev/null || fail 'put'
restart_uncached "$old"
grep -q '^ spooled' "$TMPDIR/meta" || fail 'the stop has left no spool'
load c
quorate del gone >/dev/null || fail 'delete'
restart_uncached "$new"
load d
restart_uncached "$new"
for bucket in a b c d; do
    bench -b "$bucket" --operations 10000 --check -f json read >"$TMPDIR/out" || fail "reading $bucket"
    grep -q '"missing":0' "$TMPDIR/out" || fail "keys of $bucket are missing"
done
[[ $(quorate dump 2>&1 >/dev/null) == '24000 records'* ]] || fail 'the dump has other keys'

keys_are_below() {
    [ "$(curl -s --noproxy '*' "$(sed -n 's/^http=//p' "$TMPDIR/ports")/metrics" |
        sed -n 's/^quorate_keys //p')" -lt "$1" ]
}

# n1 gives half of its shards away.
restart_uncached "$new"
"$new" --data "$TMPDIR/n2" --name n2 --listen 127.0.0.1:0 --gossip 127.0.0.1:0 --peer 127.0.0.1:0 \
    --memory 128M --gossip-profile local --join "$(sed -n 's/^gossip=//p' "$TMPDIR/ports")" 2>/dev/null &
second=$!
await quorate cluster plan join n2
await quorate cluster plan commit
await keys_are_below 12700
restart_uncached "$old"
grep -q 'former shards' "$TMPDIR/log" || fail 'the stop has left no purge'
await grep -q 'deleted all former shards' "$TMPDIR/log"
restart_uncached "$new"
[[ $(quorate dump 2>&1 >/dev/null) == '24000 records'* ]] || fail 'the purge has changed the keys'
! grep -E 'former shards|corrupt' "$TMPDIR/log" || fail 'release 0.9 has not finished the purge'
