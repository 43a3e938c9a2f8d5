#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# load --from-redis copies from a real redis-server. Afterwards both give the same replies.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-server redis-cli
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

theirs=$("$QUORATE_BIN/../tests/system/free_port_main")
ours=$("$QUORATE_BIN/../tests/system/free_port_main")
redis-server --bind 127.0.0.1 --port "$theirs" --save '' --dir "$TMPDIR" >"$TMPDIR/redis.log" &
node_pids[4]=$!
node_start 1 "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:$ours" --value-max 1M
node_start 2 "$QUORATE_BIN/quorate-node" --value-max 1M
node_start 3 "$QUORATE_BIN/quorate-node" --value-max 1M
nodes_found 16
from=(load --from-redis "127.0.0.1:$theirs")
at() { redis-cli -h 127.0.0.1 -p "$@"; }
SOON_HAS='0 written' soon 0 "${from[@]}"

{
    seq 600 | sed 's/.*/SET k& v&/'
    echo "HSET big $(seq 700 | sed 's/.*/f& &/' | tr '\n' ' ')"
    echo "SADD members $(seq 700 | sed 's/^/m/' | tr '\n' ' ')"
    printf '%s\n' 'SET "" ""' 'SET "a\x00\r\nb" "\xff\r\n\x00"' 'SET n 41 EX 5000' 'HSET h "" ""' \
        'EXPIRE members 7000' 'RPUSH queue a' 'ZADD ranks 1.5 a -inf b' 'SELECT 3' 'SET other 3'
} | at "$theirs" >/dev/null

at "$theirs" <<<$'MULTI\nEXEC' >/dev/null
says 0 "${from[@]}" --dry-run --prefix oth
has 'MULTI is in use'
has "create	\$redis.3	other"
lacking=$(grep 'quorate lacks' <<<"$out" | grep -o '[^ ]* ([0-9]*)' | sort | xargs)
[ "$lacking" = 'rpush (1)' ] || fail "the dry run lists as lacking: $lacking"
served() {
    at "$ours" --no-raw COMMAND | sed -n 's/^ *[0-9]*)  1) "\(.*\)"/\1/p'
    for name in client cluster command config script; do
        at "$ours" $name HELP | sed "1d; s/^/$name|/"
    done
    printf 'slowlog|%s\n' get len reset
    echo 'memory|usage'
}
# CONFIG SET is listed, but always fails.
diff <(served | grep -vx 'config|set' | sort) \
    <(sed -n '/ served\[\]/,/;/p' client/cli/transfer/redis_usage.c | cut -s -d'"' -f2 |
    xargs printf '%s\n' | sort) || fail 'redis_usage.c does not list the commands that a node serves'
says 2 "${from[@]}"
has 'were not copied: 1 of type list'
has '2007 written, 0 failed'
replies() {
    printf '%s\n' "MGET $(seq 600 | sed 's/^/k/' | tr '\n' ' ')" 'HGETALL big' 'SMEMBERS members' \
        'GET ""' 'GET "a\x00\r\nb"' 'INCRBY n 0' 'HGETALL h' 'TTL big' \
        'ZRANGE ranks 0 -1 WITHSCORES' 'SELECT 3' 'GET other' |
        at "$1" --csv | tr , '\n' | sort
}
diff <(replies "$theirs") <(replies "$ours") || fail 'the replies differ'
for key in n members; do
    apart=$(($(at "$theirs" TTL $key) - $(at "$ours" TTL $key)))
    ((apart > -100 && apart < 100)) || fail "the expiry times of $key are $apart s apart"
done

# The loader's wall clock is 65,536 s ahead, which does not change a TTL.
at "$theirs" SET skewed 1 EX 5000 >/dev/null
{ head -c 18 /dev/zero && printf '\1\0\0\0\0\0'; } >"$TMPDIR/shifts"
SHIFTED_CLOCKS=$TMPDIR/shifts LD_PRELOAD=$QUORATE_BIN/../tests/bench/shifted_clocks.so \
    "$QUORATE_BIN/quorate" "${from[@]}" --prefix skewed || fail 'the load with a wrong clock fails'
ttl=$(at "$ours" TTL skewed)
((ttl > 4000 && ttl <= 5000)) || fail "a wrong clock turns a TTL of 5000 s into $ttl s"
at "$theirs" DEL skewed >/dev/null

# A repeated copy reports collisions and goes on. The last time is in the year 9999.
printf '%s\n' 'DEL n' 'SADD n a' 'SET k1 changed' 'SET late 1 EXAT 253400000000' | at "$theirs" >/dev/null
says 2 "${from[@]}" --partial
has 'delete the key first'
has '1 keys or fields already had another value'
has '2 written, 1 failed'
at "$theirs" PFADD visitors a >/dev/null
says 2 "${from[@]}" --prefix visitors
has '1 strings are HyperLogLogs'

# redis_start OPTION...: sets `port`.
redis_start() {
    port=$("$QUORATE_BIN/../tests/system/free_port_main")
    redis-server --bind 127.0.0.1 --port "$port" --save '' --dir "$TMPDIR" "$@" >"$TMPDIR/$port.log" &
    node_pids+=($!)
    until at "$port" PING &>/dev/null; do sleep 0.05; done
}

# A server at 90% of maxmemory loses no key. The largest string exceeds its free memory.
redis_start --maxmemory-policy allkeys-lru
{
    seq -f 'SETRANGE page%g 19999 x' 150
    seq -f "HSET pages %g $(printf %020000d 0)" 150
} | at "$port" >/dev/null
seq 150000 | at "$port" -x SET book >/dev/null
at "$port" CONFIG SET maxmemory $(($(at "$port" INFO | sed -n 's/^used_memory:\([0-9]*\).*/\1/p') * 10 / 9)) >/dev/null
says 0 load --from-redis "127.0.0.1:$port" --dry-run
says 0 load --from-redis "127.0.0.1:$port"
has '301 written'
[ "$(at "$port" DBSIZE)" = 152 ] || fail 'Redis has evicted keys'
cmp <(seq 150000 && echo) <(at "$ours" GET book) || fail 'a string that was read in pieces differs'

master=$port
at "$master" CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 0 maxmemory 0 >/dev/null
redis_start --replicaof 127.0.0.1 "$master" --dbfilename replica.rdb
SOON_HAS="this is a replica*--from-redis 127.0.0.1:$master" soon 0 load --from-redis "127.0.0.1:$port" --dry-run

# A quorate node cannot be a master, so this replica never synchronizes.
redis_start --replicaof 127.0.0.1 "$ours"
says 2 load --from-redis "127.0.0.1:$port"
has 'not synchronized'

masters=()
for slots in '0 8000' '8001 16383'; do
    bus=$("$QUORATE_BIN/../tests/system/free_port_main")
    redis_start --cluster-enabled yes --cluster-port "$bus" --cluster-config-file "$bus.conf"
    echo "CLUSTER ADDSLOTSRANGE $slots" | at "$port" >/dev/null
    masters+=("$port")
done
says 2 load --from-redis "127.0.0.1:$port"
has '8001 slots of the Redis Cluster have no master'
at "${masters[0]}" CLUSTER MEET 127.0.0.1 "$port" "$bus" >/dev/null
for port in "${masters[@]}"; do
    until at "$port" CLUSTER INFO | grep -q cluster_state:ok; do sleep 0.1; done
done
seq -f 'SET c%g v' 100 | at "$port" -c >/dev/null
says 0 load --from-redis "127.0.0.1:$port"
has '100 written'
# An abandoned migration leaves a key at a master that does not own its slot, 12182.
printf '%s\n' "CLUSTER SETSLOT 12182 IMPORTING $(at "$port" CLUSTER MYID)" ASKING 'SET foo stray' \
    'CLUSTER SETSLOT 12182 STABLE' | at "${masters[0]}" >/dev/null
says 2 load --from-redis "127.0.0.1:$port"
has 'foo is not copied: Redis answers: MOVED'
says 0 load --from-redis "127.0.0.1:$port" --partial
has '100 skipped'
at "$port" CLUSTER SETSLOT 16383 MIGRATING "$(at "${masters[0]}" CLUSTER MYID)" >/dev/null
says 2 load --from-redis "127.0.0.1:$port"
has 'slots were moving'
at "${masters[0]}" CONFIG SET requirepass other >/dev/null
says 2 load --from-redis "127.0.0.1:$port"
has "${masters[0]}: this master of the Redis Cluster cannot be read"

head -c 1100000 /dev/zero | at "$theirs" -x SET large >/dev/null
says 2 "${from[@]}" --partial --prefix large
has "\$redis.0 large: "
at "$theirs" ACL SETUSER ada on '>secret' '~*' +@read +info +select >/dev/null
at "$theirs" CONFIG SET requirepass other >/dev/null
says 5 "${from[@]}"
has 'Set REDISCLI_AUTH'
REDISCLI_AUTH=secret says 0 load --from-redis "ada@127.0.0.1:$theirs" --partial --prefix k --format json
has '"skipped":600'
REDISCLI_AUTH=secret says 5 "${from[@]}"
has WRONGPASS
says 2 "${from[@]}" --bucket b
says 2 "${from[@]}" file
[ "$failures" = 0 ]
