#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Clients at three nodes contend for keys with one hash tag and with two, and none sees part of a write.
# Blocks that a fault could tear are counted, logged or refused. ROUNDS sets the number of requests of each client.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-cli
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh
rounds=${ROUNDS:-60}

# at NODE COMMANDS: they are separated by semicolons. Prints a line for each reply with data.
at() {
    tr ';' '\n' <<<"$2" | redis-cli -u "${redis_urls[$1]}" --csv | grep -vx '"OK"\|"QUEUED"'
}

# Each write moves an amount between two keys or sets both, so that their sum stays 0.
move="redis.call('incr', KEYS[1]) redis.call('decr', KEYS[2])"
add="EVAL \"return redis.call('incrby', KEYS[1], ARGV[1])\" 1"
writers=('MULTI;INCR {t}a;DECR {t}b;EXEC' 'MSET {t}b -@ {t}a @' "EVAL \"$move\" 2 {t}b {t}a"
    "MULTI;$add {t}b @;$add {t}a -@;EXEC" 'WATCH {t}a {t}c;MULTI;SET {t}a @;SET {t}b -@;EXEC'
    'MULTI;RENAME {t}a {t}c;RENAME {t}b {t}a;RENAME {t}c {t}b;EXEC')
readers=('MGET {t}a {t}b' 'MULTI;GET {t}b;GET {t}a;EXEC'
    "EVAL_RO \"return redis.call('mget', unpack(KEYS))\" 2 {t}a {t}b")

clients=()
client() { # NODE COMMANDS FILE
    at "$1" "$(for ((i = 1; i <= rounds; i++)); do echo "${2//@/$i}"; done)" >"$TMPDIR/$3.${#clients[@]}" &
    clients+=($!)
}

at 1 'MSET {t}a 0 {t}b 0'
for i in "${!writers[@]}"; do client $((i % 3 + 1)) "${writers[i]}" written; done
for n in 1 2 3; do
    for reader in "${readers[@]}"; do client $n "$reader" read; done
done
wait "${clients[@]}"
! grep -m 3 ERROR "$TMPDIR"/{written,read}.* || fail 'requests have failed'
whole=$(cat "$TMPDIR"/read.* | tr -d '"' | awk -F, '/^[-0-9]+,[-0-9]+$/ && $1 + $2 == 0' | wc -l)
((whole == 9 * rounds)) || fail "only $whole of $((9 * rounds)) reads saw whole writes"
(($(sort -u "$TMPDIR"/read.* | wc -l) > 3)) || fail 'the reads did not overlap the writes'

clients=()
at 1 'MSET x 0 y 0'
writers=('MULTI;INCR x;DECR y;EXEC' 'MSET y -@ x @' "MULTI;$add y @;$add x -@;EXEC"
    'MULTI;SELECT 0;DEL x y;MSET x @ y -@;EXEC' 'MULTI;RENAME x z;RENAME y x;RENAME z y;EXEC')
for i in "${!writers[@]}"; do client $((i % 3 + 1)) "${writers[i]}" across; done
for n in 1 2 3; do client $n 'MULTI;GET y;GET x;EXEC' sums; done
wait "${clients[@]}"
! grep -m 3 ERROR "$TMPDIR"/{across,sums}.* || fail 'requests across tags have failed'
whole=$(cat "$TMPDIR"/sums.* | tr -d '"' | awk -F, '/^[-0-9]+,[-0-9]+$/ && $1 + $2 == 0' | wc -l)
((whole == 3 * rounds)) || fail "only $whole of $((3 * rounds)) reads across tags saw whole writes"

rename="EVAL \"return redis.call('rename', unpack(KEYS))\" 2 {t}s {t}u"
out=$(at 2 "SADD {t}s 1 2 3;$rename;SADD {t}s 4 5;$rename;SCARD {t}s;SCARD {t}u")
[ "$out" = $'3\n2\n0\n2' ] || fail "a script that renames a set: $out"

unrelated='MULTI;INCR a;INCR b;EXEC'
[ "$(at 1 "$unrelated;$unrelated")" = $'1,1\n2,2' ] || fail 'a block on unrelated keys does not run'
weak='QUORATE LEVEL one one;MULTI;INCR {w}a;INCR {w}b;EXEC'
counted() { at 1 'INFO stats' | grep -o 'nonatomic_requests:[0-9]*' | cut -d: -f2; }
before=$(counted)
[ "$(at 1 "$weak")" = 1,1 ] || fail 'a block at a weak level does not run'
(($(counted) == before + 1)) || fail 'it is not counted once'
grep -q 'not atomic under faults, because its consistency level' "$TMPDIR/n1.log" || fail 'it is not logged'

node_stop 1
node_start 1 "$QUORATE_BIN/quorate-node" --redis "${redis_urls[1]#*//}" --redis-isolated-only yes \
    --redis-cluster never
node_ready 1
[[ $(at 1 'CLUSTER SLOTS') = *'cluster support disabled'* ]] || fail 'CLUSTER is not refused'
[ "$(at 1 'MULTI;INCR c;INCR d;EXEC')" = 1,1 ] || fail 'yes refuses a block across tags'
[ "$(at 1 "${weak//w/v}")" = 1,1 ] || fail 'it refuses a weak block, which is isolated'

node_stop 1
node_start 1 "$QUORATE_BIN/quorate-node" --redis "${redis_urls[1]#*//}" --redis-isolated-only atomic \
    --redis-cluster redirect
node_ready 1
[[ $(at 1 "$weak") = *NOTSUPPORTED*'consistency level'* ]] || fail 'atomic does not refuse the weak block'
[[ $(at 1 "$unrelated") = *NOTSUPPORTED*'hash tags'* ]] || fail 'atomic does not refuse a block across tags'
[ "$(at 2 'MGET a b {w}a')" = '"2","2","1"' ] || fail 'a refused block has written'
deadline=$((SECONDS + 60))
until out=$(at 1 "$(printf 'GET %s;' {a..z})"); [[ $out = *MOVED*"${redis_urls[2]#*//}"* ]]; do
    ((SECONDS < deadline)) || { fail "no read is redirected to n2: $out" && break; }
done

# A tagged block needs no more replicas than its commands do.
node_stop 1 2
out=$(at 3 'QUORATE LEVEL one one;MULTI;SET {t}a 7;SET {t}b 8;EXEC;MSET {t}b 9 {t}c 9;MGET {t}a {t}b')
[ "$out" = $'"OK","OK"\n"7","9"' ] || fail "without a majority: $out"
out=$(at 3 'QUORATE LEVEL one one;MULTI;SET p 7;INCR q;EXEC;MSET q 9 r 9;MGET p q')
[ "$out" = $'"OK",1\n"7","9"' ] || fail "across tags without a majority: $out"
node_stop 3
[ "$failures" = 0 ]
