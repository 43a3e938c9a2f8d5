#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# An oversized script that swaps two pairs of large keys cannot be committed in one step, and a crash
# between its parts could lose a value. It is refused, and each key keeps its value and expiry.
set -eu
keys='5 {v}a {v}b {v}c {v}d {v}t'
swap="local c,k=redis.call,KEYS for i=1,3,2 do c('rename',k[i],k[5])
    c('hset',k[5],unpack(c('hgetall',k[5])))c('rename',k[i+1],k[i])c('rename',k[5],k[i+1])end"
fill="redis.call('hset',KEYS[1],'name',ARGV[1],'bulk',('x'):rep(1000):rep(2200))"
list="local r={} for i,k in ipairs(KEYS) do local v=redis.pcall('hget',k,'name')
    if type(v)=='table' then v=redis.call('getrange',k,-1,-1) end
    r[i]=(v or '-')..(redis.call('ttl',k)>0 and '+' or '') end return r"

# A scenario separates arguments by spaces, and Lua also accepts tabs.
lua() {
    printf %s "$1" | tr ' \n' '\t'
}

{
    echo 'cluster nodes=3 memtable_bytes=100000000'
    echo "redis eval $fill 1 {v}a A; eval $fill 1 {v}c C; expire {v}c 900"
    echo 'redis setrange {v}b 2200000 B; setrange {v}d 2200000 D; expire {v}d 900'
    echo 'redis hset {v}t name T old 1; expire {v}t 5'
    printf '%s\n' "redis via=n2 eval $(lua "$swap") $keys" "redis via=n2 eval $(lua "$list") $keys" ----
} >"$TMPDIR/story.txt"
"$QUORATE_BIN/quorate-sim" story "$TMPDIR/story.txt" | tee "$TMPDIR/out.txt"
grep -q 'only if it stores values in one key' "$TMPDIR/out.txt"
# Each key's value, with a plus sign if it expires.
grep -qxF '*5 A B C+ D+ T+' "$TMPDIR/out.txt"
