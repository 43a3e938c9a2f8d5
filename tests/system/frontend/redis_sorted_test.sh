#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Sorted sets give the replies of a real redis-server, and survive dump, load, backup and restore.
# SEED and STEPS choose another or a longer random sequence.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-server redis-cli python3
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

theirs=$("$QUORATE_BIN/../tests/system/free_port_main")
redis-server --bind 127.0.0.1 --port "$theirs" --save '' --dir "$TMPDIR" >"$TMPDIR/redis.log" &
node_pids[4]=$!
at() { redis-cli -h 127.0.0.1 -p "$@"; }
until at "$theirs" PING &>/dev/null; do sleep 0.05; done

python3 tests/system/frontend/redis_sorted.py "${SEED:-1}" "${STEPS:-400}" "$theirs" \
    "${redis_urls[@]##*:}" || fail 'the replies differ'

ours=${redis_urls[1]##*:}
sets=('{t}'{small,names,medium,words})
contents() { printf 'ZRANGE %s 0 -1 WITHSCORES\n' one "${sets[@]}" | at "$1" --csv; }
at "$ours" DEL '{t}large' >/dev/null
says 0 watch -b "\$redis.0" one --from snapshot --once
has '"type":"zset","field":"a"'
"$QUORATE_BIN/quorate" dump >"$TMPDIR/dump.jsonl" || fail 'dump failed'
grep -q '"zset":"one","member":"a","value":"1.5"' "$TMPDIR/dump.jsonl" || fail 'the dump lacks a member'
says 0 backup "$TMPDIR/backup"
for command in load restore; do
    at "$ours" DEL "${sets[@]}" >/dev/null
    at "$ours" ZADD one 7 a >/dev/null
    if [ $command = load ]; then
        says 0 load "$TMPDIR/dump.jsonl"
    else
        at "$ours" ZADD one 8 newer >/dev/null
        says 0 restore "$TMPDIR/backup" --overwrite
    fi
    cmp <(contents "$theirs") <(contents "$ours") || fail "the sets differ after $command"
done
echo "{\"bucket\":\"\$redis.0\",\"zset\":\"bad\",\"member\":\"a\",\"value\":\"x\"}" >"$TMPDIR/bad.jsonl"
says 2 load "$TMPDIR/bad.jsonl"
has 'needs a number'

longest=$(printf %02030d 0)
redis_says "$ours" "ZADD k 1 $longest" 1
redis_says "$ours" "ZRANK k $longest" 0
redis_says "$ours" "HSET H 12345678$longest v" 1
for command in "ZADD k 1 a 1 x$longest" 'RENAME k kk' "HSET H 123456789$longest v"; do
    [[ $(at "$ours" <<<"$command") == *TOO_LARGE*'2039 together'*'2031 in a sorted set'* ]] ||
        fail "${command:0:12} accepts too long a name"
done
[ "$(at "$ours" --csv ZREVRANK scan a WITHSCORE)" = '0,"3"' ] || fail 'WITHSCORE is wrong'

# A member that a script reads in both orders counts once towards its limit.
seq 9000 | sed p | xargs redis-cli -h 127.0.0.1 -p "$ours" ZADD big >/dev/null
script="return redis.call('zcount', KEYS[1], 1, 9000) + redis.call('zlexcount', KEYS[1], '[1', '+')"
redis_says "$ours" "EVAL \"$script\" 1 big" 18000
[ "$failures" = 0 ]
