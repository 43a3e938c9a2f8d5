#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Quotas through all four APIs, and in dumps and backups. The simulator checks how exact they are.
# shellcheck disable=SC2016
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
need curl redis-cli

start() {
    for n in 1 2 3; do
        node_start $n "$QUORATE_BIN/quorate-node" --redis 127.0.0.1:0 --http 127.0.0.1:0
    done
    nodes_found 16
    soon 0 verify --wait 1m
    http_port=$(sed -n 's/^http=.*://p' "$TMPDIR/ports1")
    redis_port=$(sed -n 's/^redis=.*://p' "$TMPDIR/ports1")
}

redis() { out=$(redis-cli -h 127.0.0.1 -p "$redis_port" "$@" 2>&1); }
session() { out=$(printf '%s\n' "$@" | redis-cli -h 127.0.0.1 -p "$redis_port" 2>&1); }
http() { out=$(curl -si --noproxy '*' "${@:2}" "http://127.0.0.1:$http_port$1"); }
dynamo() { http / -H "X-Amz-Target: DynamoDB_20120810.$1" -d "$2"; }

# gives TEXT COMMAND...
gives() {
    "${@:2}"
    [[ $out == *"$1"* ]] || fail "${*:2}: no '$1' in: $out"
}

# eventually TEXT COMMAND...: repeats the command until its output has the text.
eventually() {
    local deadline=$((SECONDS + 30))
    while "${@:2}" && [[ $out != *"$1"* ]] && ((SECONDS < deadline)); do sleep 0.02; done
    has "$1"
}

item() { echo '{"TableName":"links","Item":{"code":{"S":"'"$1"'"},"owner":{"S":"'"${2:-ada}"'"}}}'; }
key() { echo '{"TableName":"links","Key":{"code":{"S":"'"$1"'"}}}'; }

start
says 2 bucket set files --max-rate 0
has 'or none'
says 2 bucket set files --max-bytes much
says 2 bucket set '$index.links.byOwner' --max-bytes 1M

# Size: the native and HTTP APIs.
says 0 put -b files --w all large "$(printf %02000d 0)"
says 0 put -b files --w all small 12
says 0 bucket set files --max-bytes 1K
has 'max-bytes 1'
eventually ' 507 ' http '/kv/files/probe?blind=overwrite' -X PUT -d x
SOON_HAS='quota of 1024 bytes' soon 3 put -b files --blind overwrite probe x
says 3 put -b files small 12 # a sibling
says 3 put -b files --blind overwrite small 34
says 3 put -b files --if-present small 123
says 0 put -b files --if-present small 34
says 0 put -b other k v
says 0 get -b files large
says 0 del -b files large
soon 0 put -b files k v

# Size: a Redis command is refused as a whole.
gives OK redis MSET a 1 b 2 c 3
gives 2 redis HSET h f 1 g 2
says 0 bucket set '$redis.0' --max-bytes 1B
eventually OOM redis SET new 1
gives OK redis SET a 1 XX
for command in 'SET a 1' 'SET a 12 XX' 'MSET a 1 x 2' 'HSET h f 1 new 2' 'MSET x 1 y 2' \
    'HSET x f 1 g 2' 'SADD x 1 2' 'INCR x' 'SETNX x 1' 'SET h 1' \
    'RENAME a x' 'RENAME h x' 'SET x 1 EX 100' 'COPY h c REPLACE'; do
    # shellcheck disable=SC2086
    gives OOM redis $command
done
gives OOM redis EVAL 'return redis.call("SET", KEYS[1], 1)' 1 x
gives OOM session MULTI 'HSET h new 1' 'EXPIRE h 1000' EXEC
gives OOM session MULTI 'HDEL h f' 'HSET h new 1 newer 2' EXEC
# The holder of a lock can still extend it.
gives OK redis EVAL 'return redis.call("SET", KEYS[1], 1, "PX", 100000)' 1 a
gives 4000000001 session "EVAL 'redis.call([[EXPIREAT]], KEYS[1], 4000000001)' 1 a" 'EXPIRETIME a'
gives 4000000002 session 'WATCH a' MULTI 'EXPIREAT a 4000000002' EXEC 'EXPIRETIME a'
for pair in '0 EXISTS x y' '2 HLEN h' '-1 TTL h' '1 EXPIRE a 1000' '1 HDEL h f' '2 GETDEL b' \
    '2 DEL c h'; do
    # shellcheck disable=SC2086
    redis ${pair#* }
    [ "$out" = "${pair%% *}" ] || fail "$pair: $out"
done
gives OK redis -n 1 SET x 1

# Size: so is a block on several keys or databases.
eventually OOM session MULTI 'SET a 1' 'GET b' EXEC
gives OOM session MULTI 'DEL a' 'SET x 1' EXEC
gives OOM session 'SELECT 1' MULTI 'DEL x' 'SELECT 0' 'SELECT 99' 'SET x 1' EXEC
gives OOM session MULTI 'DEL a' "EVAL 'redis.call([[SET]], KEYS[1], 1)' 1 x" EXEC
gives $'QUEUED\n1\n0\nOK\n2' session MULTI 'EXISTS a' 'DEL x' 'SELECT 1' 'INCR x' EXEC

# Size: DynamoDB.
gives ' 200 ' dynamo CreateTable "$dynamo_links"
for code in a b c; do gives ' 200 ' dynamo PutItem "$(item $code)"; done
says 0 bucket set '$table.links' --max-bytes 1B
eventually LimitExceededException dynamo PutItem "$(item a ada-lovelace)"
gives ' 200 ' dynamo PutItem "$(item b bob)"
gives ' 200 ' dynamo TransactWriteItems '{"TransactItems":[{"Put":'"$(item b ada)"'}]}'
gives 'quota' dynamo TransactWriteItems '{"TransactItems":[{"Delete":'"$(key a)"'},{"Put":'"$(item x)"'}]}'
gives LimitExceededException dynamo PutItem "$(item y)"
SOON_HAS='byOwner","keys":3,' soon 0 bucket list --format json # no entry for a refused item
gives ada dynamo GetItem "$(key a)"
gives ' 200 ' dynamo TransactWriteItems '{"TransactItems":[{"Delete":'"$(key b)"'}]}'
gives ' 200 ' dynamo DeleteItem "$(key c)"
gives '"Count":1' dynamo Scan '{"TableName":"links","IndexName":"byOwner"}'

# Rate. A command of many requests counts once, so even the lowest quota lets it pass.
for bucket in files '$redis.1' '$table.links'; do says 0 bucket set "$bucket" --max-rate 1; done
eventually ' 429 ' http /kv/files/k
has 'Retry-After: 1'
eventually TRYAGAIN redis -n 1 GET x
eventually ProvisionedThroughputExceededException dynamo GetItem "$(key a)"
eventually OK redis -n 1 MSET a 1 b 2 c 3 d 4
says 0 bench read -b files --r 1 --connections 3 --operations 60 --warm-up 0 --format json
has OVERLOADED

# An admitted block runs to its end, and the database then owes 100 seconds.
says 0 bucket set '$redis.3' --max-rate 1
eventually TRYAGAIN redis -n 3 GET x
mapfile -t block < <(seq 100 | sed 's/.*/INCRBY k& &/')
eventually "$(seq 100)" session 'SELECT 3' MULTI "${block[@]}" EXEC
sleep 3 # a debt that was cut to one second's quota would be repaid by now
gives TRYAGAIN session 'SELECT 4' MULTI 'SET x 1' 'SELECT 3' 'SET x 1' EXEC
# A WATCH over the rate fails its own EXEC, even if that is within the quotas, and no later one.
gives $'OK\nOK\nOK\nOK\nQUEUED\nTRYAGAIN WATCH' session 'SELECT 3' 'WATCH x' 'SELECT 4' \
    MULTI 'SET x 1' EXEC MULTI 'INCRBY x 70' EXEC
has $'QUEUED\n70'
says 0 bucket set '$redis.3' --max-rate none
eventually 100 redis -n 3 GET k100

# A drop slows down instead of failing.
seq 64 | sed 's/$/\tv/' >"$TMPDIR/keys"
says 0 load -b old "$TMPDIR/keys"
says 0 bucket set old --max-rate 30
says 0 bucket drop old --yes
has '64 keys deleted'

# The journal of RENAME is in a bucket of its own, which can inherit a default quota.
gives 2 redis -n 2 HSET h1 f 1 g 2
says 0 bucket set '$redis.2.renames' --max-rate 1
for n in 1 2 3; do gives OK redis -n 2 RENAME h$n h$((n + 1)); done

# A backup is not limited, and a restore sets the quotas after it has written the keys.
says 0 backup "$TMPDIR/backup"
says 0 bucket set files --max-rate none
[[ $out != *max-rate* ]] || fail "the rate quota remains: $out"
SOON_HAS='"max_bytes":1024' soon 0 dump -b files --format json
node_stop 1 2 3
rm -r "$TMPDIR"/n[123]
start
says 0 restore "$TMPDIR/backup"
says 0 bucket show files --format json
has '"max_rate":1,"max_bytes":1024'
eventually OOM redis SET a 12
eventually ada dynamo GetItem "$(key a)"
eventually LimitExceededException dynamo PutItem "$(item a ada-lovelace)"
[ "$failures" = 0 ]
