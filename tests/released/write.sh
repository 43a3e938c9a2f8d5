#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Writes the data, headers and names of a release into tests/released/COMMIT, using the programs in
# QUORATE_BIN (build/release/bin) and the helpers that `make test` builds.
# Nothing that a test reads may expire before 2100.
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${QUORATE_BIN:=$PWD/build/release/bin}"
commit=$("$QUORATE_BIN/quorate" --version | cut -d + -f 2)
git cat-file -e "$commit^{commit}" || exit 1
release=$PWD/tests/released/$commit
TMPDIR=$(mktemp -d) || exit 1
# shellcheck source=tests/lib/released_data.sh
. tests/lib/released_data.sh
need mdb_dump redis-cli
trap 'nodes_end; rm -r "$TMPDIR"' EXIT
# The topology stores these ports, so they must be outside the range that tests listen on.
node_clients=('' 1880{1..4}) node_peers=('' 1884{1..4})
export QUORATE_ENDPOINTS=127.0.0.1:18801 QUORATE_NODE_LOG_SEGMENT=4M QUORATE_NODE_VALUE_MAX=1M

# archive NAME FILE...
archive() {
    tar cSJf "$release/$1.tar.xz" --owner 0 --group 0 --numeric-owner --exclude ring \
        --exclude ballast --exclude lock.mdb "${@:2}" || fail "archive $1"
}

plan() {
    soon 0 cluster plan "$@"
    says 0 cluster plan commit --wait
    soon 0 cluster status
}

back_up() {
    says 0 backup backup
    says 0 backup encrypted --key-file backup.key
}

mkdir -p "$release"
git archive --prefix headers/ "$commit:client" 'quorate*.h' | xz >"$release/headers.tar.xz"
cd "$TMPDIR" || exit 1
cluster_create 8
says 0 cluster finalize
says 0 load <(seq 500 | awk '{ printf "plain-%03d\tvalue number %d\n", $1, $1 }')
says 0 put both left
says 0 put both right
says 0 put claim ann --if-absent
echo 'a long password' | "$QUORATE_BIN/quorate" user add ada || fail 'user add'
node_start 4 "$QUORATE_BIN/quorate-node"
plan join n4
plan double
plan fold
for move in n{1..4}:n{1..4}; do
    "$QUORATE_BIN/quorate" cluster plan move 0 "${move%:*}" "${move#*:}" &>/dev/null && break
done
plan show
says 0 put -b news gone 1 --w all
says 0 watch -b news --from snapshot --cursor news.cursor --once
says 0 watch -b "\$redis.0" series --from snapshot --cursor series.cursor --once
(umask 077 && printf 'not a secret: only for this test' | base64 >backup.key)
back_up

says 0 del -b news gone
says 0 put -b news fresh 2
says 0 del plain-{100..119}
says 0 load -b documents <(documents)
says 0 bucket set limited --max-rate 5000 --max-bytes 1G
redis_says "$redis" 'set text hello' OK
redis_says "$redis" 'set session alive exat 4102444800' OK
redis_says "$redis" 'incrby visits 42' 42
redis_says "$redis" 'hset ada born 1815 title countess' 2
redis_says "$redis" 'sadd tags red green blue' 3
redis_says "$redis" 'srem tags green' 1
redis_says "$redis" 'zadd board 3 ann -1.5 bob 20 cy 4 dee' 4
redis_says "$redis" 'zincrby board 30 ann' 33
redis_says "$redis" 'zrem board dee' 1
redis_says "$redis" 'incrby stock 5' 5
redis_says "$redis" 'set stock 100' OK
redis_says "$redis" 'decrby stock 7' 93
# Consecutive members take short entries in the change log.
redis_says "$redis" "sadd series-gone $(echo member-{001..200})" 200
redis_says "$redis" "sadd series-kept $(echo member-{001..300})" 300
redis_says "$redis" 'del series-gone' 1
# The increments of a commit are stored apart from the plain ones.
redis_says "$redis" 'incrby {bank}a 100' 100
redis_says "$redis" "$payment" 7
# n1 forwards some of these expires, whose versions then store the id of that operation.
PYTHONPATH=$OLDPWD/client/python python3 -B -c 'import quorate
db = quorate.Client(discover=False, timeout=30)
for n in range(32):
    db.put(f"renewed-{n}", "renewed value", ttl=60)
    db.expire(f"renewed-{n}", 3e9)' || fail expire
# The members outlive their first deadline only if the renewal is read correctly.
for command in 'expire '{ada,tags}' 10' 'expireat '{ada,tags}' 4102444800'; do
    redis_says "$redis" "$command" 1
done
{
    dynamo CreateTable '{"TableName":"links","BillingMode":"PAY_PER_REQUEST",
        "KeySchema":[{"AttributeName":"p","KeyType":"HASH"},{"AttributeName":"n","KeyType":"RANGE"}],
        "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"},
            {"AttributeName":"n","AttributeType":"N"},{"AttributeName":"owner","AttributeType":"S"}],
        "GlobalSecondaryIndexes":[{"IndexName":"by-owner","Projection":{"ProjectionType":"ALL"},
            "KeySchema":[{"AttributeName":"owner","KeyType":"HASH"}]}]}'
    for n in -5 2 10 1.5 300; do
        dynamo PutItem '{"TableName":"links","Item":{"p":{"S":"a"},"n":{"N":"'$n'"},"owner":{"S":"ada"}}}'
    done
    dynamo CreateTable '{"TableName":"accounts","BillingMode":"PAY_PER_REQUEST",
        "KeySchema":[{"AttributeName":"p","KeyType":"HASH"}],
        "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"}]}'
} >/dev/null
for n in {1..8}; do
    transfer "$n" || fail "transfer $n"
done
says 0 verify --wait 50s
values_are_there
back_up
"$QUORATE_BIN/quorate" dump >dump.jsonl || fail dump
# Users can keep the payload of a Redis DUMP. This file has it as the escapes of an inline command.
redis-cli -p "$redis" --no-raw dump board >board.payload || fail 'Redis DUMP'
archive saved backup encrypted backup.key dump.jsonl {news,series}.cursor board.payload
metric_names | sort -u >"$release/metrics.txt"
setting_names | sort -u >"$release/settings.txt"
node_stop 1 2 3 4

# With an uncached file and a small memtable, n1 stores its filters and stops with a spool.
dd if=n1/tree/data.mdb iflag=nocache count=0 status=none
QUORATE_NODE_MEMTABLE=64K start 2 3 4
soon 0 cluster status
says 0 load -b spooled --w all <(seq 100 | sed 's/.*/&\tlast write &/')
node_stop 1 2 3 4
for name in filters: spooled; do
    mdb_dump -p -s meta n1/tree | grep "^ $name" >/dev/null || fail "n1 has no record $name"
done
for file in n?/tree/data.mdb; do
    # The header of a zstd frame that needs a dictionary.
    LC_ALL=C grep -qaP '\x28\xb5\x2f\xfd\x63' "$file" || fail "$file uses no dictionary"
done
archive clean n?

# n3 misses some writes, and then the other nodes are killed with transactions in flight.
start 2 3 4
soon 0 cluster status
kill -KILL "${node_pids[3]}"
says 0 load <(seq 100 | awk '{ printf "without-n3-%03d\tn3 was away %d\n", $1, $1 }')
redis_says "$redis" 'hset ada died 1852' 1
redis_says "$redis" "$payment" 14
for n in {1..8}; do
    while transfer "$n"; do :; done 2>/dev/null &
done
sleep 1
nodes_end
node_pids=()
archive killed n?
[ "$failures" = 0 ]
