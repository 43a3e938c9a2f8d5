#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# restore --shards writes only to the listed shards of the live cluster. Deletes stand in for a loss,
# except at the end.
# Bucket names begin with a dollar sign.
# shellcheck disable=SC2016
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh
cd "${TMPDIR:?}" || exit 1

port=$("$QUORATE_BIN/../tests/system/free_port_main")
redis_port=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "127.0.0.1:$port" --redis "127.0.0.1:$redis_port"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 4
dynamo_connect "$port"

keys_delete() {
    for key in k{1..40}; do says 0 del "$key"; done
}

# The keys must exist exactly in the shards that match, as the nodes place them.
keys_are_in() { # PATTERN
    local key answer shard found=0
    for key in k{1..40}; do
        answer=$("$QUORATE_BIN/quorate" get "$key" --explain --format json 2>&1)
        shard=$(grep -o '"shard":[0-9]*' <<<"$answer" | cut -d : -f 2)
        # shellcheck disable=SC2053
        if [[ $shard == $1 ]]; then
            found=$((found + 1))
            [[ $answer == *'"saved"'* ]] || fail "$key of shard $shard is missing"
        else
            [[ -n $shard && $answer != *'"saved"'* ]] || fail "$key of shard $shard is back: $answer"
        fi
    done
    ((found > 0 && found < 40)) || fail "$found of 40 keys are in the shards $1"
}

lacks() { # WORDS
    [[ $out != *"$1"* ]] || fail "'$1' in: $out"
}

redis() { # COMMAND WANTED
    redis_says "$redis_port" "$@"
}

item_put() { # TABLE CODE OWNER
    dynamo_ask PutItem '{"TableName":"'"$1"'","Item":{"code":{"S":"'"$2"'"},"owner":{"S":"'"$3"'"}}}' 200 '{}'
}

soon 0 bucket set carts --conflict lww
says 0 bucket set --default --r 3
for key in k{1..40}; do says 0 put "$key" saved; done
says 0 put later saved
says 0 set add admins ann bob
for table in links gone; do
    dynamo_ask CreateTable "${dynamo_links/links/$table}" 200 "$table"
    for code in c{1..20}; do item_put "$table" "$code" ann; done
done
says 0 backup b

# ---- options ---------------------------------------------------------------------------------------

for list in '' '1,' ',1' 2-1 1- -1 '1 2' 1-2-3 65536 99999999999999999999; do
    says 2 restore b --shards="$list"
    has 'such as 3,8-11'
done
says 2 restore b --shards 1,4
has 'there is no shard 4'
says 2 restore b --shards 1 --bucket carts
has 'cannot be combined'

# ---- only the listed shards ------------------------------------------------------------------------

says 1 restore b --shards 0-3
has 'nothing that those shards lack'
has 'clients must pause'
has 'undoes the deletes'
says 7 restore b
has '--shards to restore a part, or --overwrite'
keys_delete
says 0 restore b --shards 0,2-3 --dry-run
says 0 restore b --shards 0 --shards 2-3
keys_are_in '[023]'

# ---- properties, Redis keys and tables -------------------------------------------------------------

says 0 del later
says 0 put later newer
says 0 bucket set carts --reset
says 0 bucket set --default --reset
says 0 set remove admins ann bob
dynamo_ask DeleteTable '{"TableName":"gone"}' 200 gone
dynamo_ask DeleteItem '{"TableName":"links","Key":{"code":{"S":"c1"}}}' 200 '{}'
item_put links c2 bob

# One shard has all definitions. To a restore of that shard, a deleted table looks like a lost one.
skipping=()
for shard in 0 1 2 3; do
    out=$("$QUORATE_BIN/quorate" restore b --shards "$shard" --dry-run 2>&1)
    [[ $out != *'table gone is skipped'* ]] || skipping+=("$shard")
done
[ "${#skipping[@]}" = 3 ] || fail "the shards ${skipping[*]} skip the deleted table"
keys_delete
says 0 restore b --shards "$(IFS=,; echo "${skipping[*]}")"
dynamo_ask DescribeTable '{"TableName":"gone"}' 400 ResourceNotFound

says 0 restore b --shards 0-3
dynamo_ask DescribeTable '{"TableName":"gone"}' 200 byOwner
dynamo_ask Scan '{"TableName":"links","ConsistentRead":true}' 200 '"Count":20'
dynamo_ask GetItem '{"TableName":"links","Key":{"code":{"S":"c2"}},"ConsistentRead":true}' 200 bob
says 0 get later
has newer
says 0 set has admins bob
says 0 bucket show carts --format json
has '"conflict":"lww"'
says 0 bucket show --default --format json
has '"r":"3"'

says 1 restore b --shards 0-3
has 'kept or skipped'
has 'discards the later writes'
lacks 'nothing that those shards lack'

# ---- Redis keys that clients have written since the loss -------------------------------------------

saved_ms=4102444800000 later_ms=4133980800000 long=$(printf 'é%.0s' {1..40})
for key in plain gains moves shrinks loses untouched; do redis "HSET $key old 1 both saved" 2; done
for key in moves loses untouched; do redis "PEXPIREAT $key $saved_ms" 1; done
redis "PEXPIREAT shrinks $((later_ms + 1000))" 1
redis 'SADD members old' 1
redis 'ZADD scores 1 old 2 both' 2
redis 'HSET to-string old 7' 1
redis 'SADD to-hash old' 1
redis 'SET to-set text' OK
for key in total intact whole survivor replaced '"odd\xff\n\x00%s"' "$long"; do redis "INCRBY $key 1000" 1000; done
redis 'INCR equal' 1
redis 'DECRBY debt 1000' -1000
redis 'HINCRBY plain visits 50' 50
for ttl in 2 8 32; do # this hash must outlast the backup, even on a busy machine
    redis 'HSET brief old 1' 1
    redis "EXPIRE brief $ttl" 1
    brief_end=$((SECONDS + ttl + 1))
    says 0 backup r
    [ -n "$(redis 'DEL brief' 1)" ] || break
done

for key in plain gains moves shrinks loses untouched members scores to-string to-hash to-set total whole \
    replaced '"odd\xff\n\x00%s"' "$long" equal debt; do
    redis "DEL $key" 1
done
for key in plain gains moves shrinks loses brief; do redis "HSET $key new 2 both later" 2; done
for key in gains moves shrinks; do redis "PEXPIREAT $key $later_ms" 1; done
redis 'SADD members new' 1
redis "PEXPIREAT members $later_ms" 1
redis 'ZADD scores 3 new 4 both' 2
redis 'SET to-string later' OK
redis 'HSET to-hash new 2' 1
redis 'SADD to-set new' 1
for key in total equal '"odd\xff\n\x00%s"' "$long"; do redis "INCR $key" 1; done
redis 'INCR survivor' 1001
redis 'DECR debt' -1
redis 'SET replaced 5' OK
redis 'HINCRBY plain visits 2' 2
while ((SECONDS <= brief_end)); do sleep 0.2; done

list_is_whole() {
    local start='{"reason":' bucket='"bucket":"$redis.0","key"'
    has "$start\"counter\",$bucket"':"total","saved":"1000","current":"1"}'
    has "$start\"counter\",$bucket"':"equal","saved":"1","current":"1"}'
    has "$start\"counter\",$bucket"':"survivor","saved":"1000","current":"1001"}'
    has "$start\"counter\",$bucket"':"plain","field":"visits","saved":"50","current":"2"}'
    has "$start\"counter\",$bucket:\"$long\""
    has "$start\"counter\",$bucket"':"b2Rk/woAJXM=","key_encoding":"base64","saved":"1000"'
    has "$start\"number\",$bucket"':"replaced","saved":"1000","current":"5"}'
    has "$start\"number\",$bucket"':"scores","field":"both","saved":"2","current":"4"}'
    has "$start\"number\",$bucket"':"to-string","field":"old","saved":"7"}'
    has "$start\"deadline\",$bucket"':"loses","saved":"2100-01-01T00:00:00.000Z"}'
    has "$start\"earlier\",$bucket"':"shrinks","saved":"2101-01-01T00:00:01.000Z"}'
    has "$start\"earlier\",$bucket"':"gains","saved":"never"}'
    has "$start\"earlier\",$bucket"':"members","saved":"never"}'
    has "$start\"expired\",$bucket"':"brief"'
    [[ ${out%%\"expire_earlier\"*} != *earlier* ]] || fail "not_restored has a new reason: $out"
    [ "$(grep -o '"reason"' <<<"$out" | wc -l)" = 15 ] || fail "other keys are named too: $out"
}

says 0 restore r --shards 0-3 --dry-run --format json
list_is_whole
redis 'HLEN plain' 3
says 0 restore r --shards 0-3
has '$redis.0 total: the counter has probably restarted without its saved total of 1000; it is now 1'
has '$redis.0 plain, field visits: the counter has probably restarted without its saved total of 50'
has '$redis.0 odd\xff\x0a\x00%s: the counter'
has "\$redis.0 $long: the counter"
has '$redis.0 equal: the counter has probably restarted'
has '$redis.0 debt: the counter has probably restarted'
has '$redis.0 survivor: the counter may have survived, because it exceeds its saved total of 1000'
has '$redis.0 loses: the key has no deadline now'
has '$redis.0 gains: the key now expires earlier; its saved deadline is never'
lacks 'delete them'
redis 'INCR whole' 1001
says 1 restore r --shards 0-3 --format json
list_is_whole
lacks 'nothing that those shards lack'

# With only the merged entry left, the key's deadline is that of the entry.
for expected in plain=-1 loses=-1 "gains=$later_ms" "moves=$later_ms" "shrinks=$later_ms"; do
    key=${expected%=*}
    redis "HGET $key old" 1
    redis "HGET $key both" later
    redis "PEXPIRETIME $key" "${expected#*=}"
    redis "HDEL $key new both" 2
    redis "PEXPIRETIME $key" "${expected#*=}"
done
redis 'SREM members new' 1
redis 'PEXPIRETIME members' "$later_ms"
redis 'PEXPIRETIME untouched' "$saved_ms"
redis 'HEXISTS brief old' 0
redis 'ZCARD scores' 3
redis 'ZSCORE scores both' 4
redis 'GET to-string' later
redis 'HLEN to-hash' 1
redis 'SCARD to-set' 1
redis 'GET total' 1
redis 'HGET plain visits' 2

redis 'DEL to-string to-hash to-set' 3
says 0 restore r --shards 0-3 --overwrite --format json
has 'discards later writes'
lacks not_restored
redis 'GET total' 1000
redis 'ZCARD scores' 2

# ---- a large collection, and many counters ---------------------------------------------------------

seq 3000 | sed 's/.*/{"bucket":"$redis.1","hash":"large","field":"f&","value":"&"}/' >large.json
says 0 load large.json
says 0 backup r
{
    printf 'SELECT 1\r\nDEL large\r\n'
    seq 1500 | sed 's/.*/HINCRBY large f& 1\r/'
    printf 'QUIT\r\n'
} >increments
exec 8<>"/dev/tcp/127.0.0.1/$redis_port"
cat increments >&8
[ "$(grep -c '^:1' <&8)" = 1501 ] || fail 'the increments have failed'
says 0 restore r --shards 0-3 --format json
has '"written":1500,'
[ "$(grep -o '"reason":"counter"' <<<"$out" | wc -l)" = 1500 ] || fail 'the JSON list is incomplete'
says 1 restore r --shards 0-3
[ "$(grep -c 'large, field .* restarted' <<<"$out")" = 1500 ] || fail 'the printed list is incomplete'

# ---- a table that was created again ----------------------------------------------------------------

dynamo_ask DeleteTable '{"TableName":"gone"}' 200 gone
dynamo_ask CreateTable "${dynamo_links/links/gone}" 200 gone
item_put gone new bob
keys_delete
says 7 restore b --shards "$(IFS=,; echo "${skipping[*]}")" --dry-run
lacks 'delete the new table'
says 7 restore b --shards 0-3
has 'use --table gone --to NEW_NAME --point 1'
has 'delete the new table, which deletes every item'
for key in k{1..40}; do says 0 get "$key"; done
dynamo_ask Scan '{"TableName":"gone","ConsistentRead":true}' 200 '"Count":1,'
says 7 restore b --shards 0-3
lacks 'nothing that those shards lack'
says 0 restore b --table gone --to saved --point 1
dynamo_ask Scan '{"TableName":"saved","ConsistentRead":true}' 200 '"Count":20'
dynamo_ask DeleteTable '{"TableName":"gone"}' 200 gone
says 0 restore b --shards 0-3
dynamo_ask Scan '{"TableName":"gone","ConsistentRead":true}' 200 '"Count":20'

# ---- a point from after the loss, and one from before a doubling -----------------------------------

keys_delete
says 0 backup b --full
says 0 cluster plan double
says 0 cluster plan commit --wait
says 2 restore b --shards 1,6
has 'may be from after the loss'
says 1 restore b --shards 1,6 --at 0s
says 0 restore b --shards 1,6 --point 1
has 'grown from 4 to 8'
lacks 'still to restore'
keys_are_in '[16]'
keys_delete
says 0 restore b --shards 1,3 --point 1
has 'still to restore; repeat the command with --shards 5,7'
says 0 restore b --shards 5,7 --point 1
lacks 'still to restore'
keys_are_in '[1357]'

# ---- another cluster, which has another hash seed --------------------------------------------------

solo_start other
export QUORATE_ENDPOINTS=$solo
says 0 restore b --shards 0-2 --point 1
has 'another cluster'
keys_are_in '[012]'

# ---- the lost disk that had the table definitions, with one replica --------------------------------

node_stop 1 2 3
rm -r n1 n2 n3
printf -v QUORATE_ENDPOINTS '127.0.0.1:%s,' "${node_clients[@]}"
QUORATE_ENDPOINTS=${QUORATE_ENDPOINTS%,}
for n in 1 2 3; do
    http_ports[n]=$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start "$n" "$QUORATE_BIN/quorate-node" --http "127.0.0.1:${http_ports[n]}"
done
node_ready 1 2 3 || exit 1
soon 0 cluster init --nodes 3 --replicas 1 --shards 16
soon 0 cluster status
dynamo_connect "${http_ports[1]}"
dynamo_ask CreateTable "$dynamo_links" 200 links
for code in c{1..30}; do item_put links "$code" ann; done
for bucket in b{1..20}; do says 0 bucket set "$bucket" --conflict lww; done
says 0 backup c
for code in c{1..30}; do item_put links "$code" bob; done

# The definitions are in the shard whose restore would bring back a deleted table.
dynamo_ask CreateTable "${dynamo_links/links/gone}" 200 gone
says 0 backup d
dynamo_ask DeleteTable '{"TableName":"gone"}' 200 gone
for shard in {0..15}; do
    [[ $("$QUORATE_BIN/quorate" restore d --shards "$shard" --dry-run 2>&1) == *'gone is skipped'* ]] || break
done
for key in k{1..400}; do
    out=$("$QUORATE_BIN/quorate" get "$key" --explain --format json 2>&1)
    [[ $out != *"\"shard\":$shard,"* ]] || break
done
n=$(grep -o '"coordinator":"n[123]"' <<<"$out" | tr -dc 0-9)
node_stop "$n"
rm -r "n$n"
node_start "$n" "$QUORATE_BIN/quorate-node" --replace "n$n"
SOON_HAS='--confirm' soon 0 cluster accept-loss
has '$tables'
has 'are written off'
has 'pause the clients'
has 'undoes later deletes'
id=$(sed -n 's/.*--confirm //p' <<<"$out")
says 7 restore c --shards "$shard" --at 0s
has 'is still lost'
says 0 cluster accept-loss --confirm "$id"
read -ra printed <<<"$(sed -n 's/.*restore BACKUP //p' <<<"$out")"
says 0 backup c
says 2 restore c "${printed[@]::2}"
says 1 restore c "${printed[@]::2}" --at 0s
says 0 restore c "${printed[@]}"
dynamo_connect "${http_ports[n % 3 + 1]}"
dynamo_ask Scan '{"TableName":"links","ConsistentRead":true}' 200 '"Count":30'
dynamo_ask Scan '{"TableName":"links","ConsistentRead":true}' 200 bob
for bucket in b{1..20}; do
    SOON_HAS='"conflict":"lww"' soon 0 bucket show "$bucket" --format json
done
[ "$failures" = 0 ]
