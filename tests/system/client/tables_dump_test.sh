#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What DynamoDB clients have stored goes into a dump, and comes back: tables, items and indexes. Their
# levels are set as those of any bucket.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh

port=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "127.0.0.1:$port"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16
dynamo_connect "$port"

by_owner='{"TableName":"links","IndexName":"byOwner","KeyConditionExpression":"#o = :o",
    "ExpressionAttributeNames":{"#o":"owner"},"ExpressionAttributeValues":{":o":{"S":"ann"}}}'
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'
for code in a b c; do
    dynamo_ask PutItem \
        '{"TableName":"links","Item":{"code":{"S":"'$code'"},"owner":{"S":"ann"}}}' 200 '{}'
done
says 0 bucket set '$table.links' --r 1
timeout 60 "$QUORATE_BIN/quorate" dump >"$TMPDIR/all.json" || fail 'dump'
dynamo_ask DeleteTable '{"TableName":"links"}' 200 DELETING
dynamo_ask DescribeTable '{"TableName":"links"}' 400 ResourceNotFoundException
# Its items go a little later.
while timeout 60 "$QUORATE_BIN/quorate" dump | grep -q '"value":"[^"]'; do
    sleep 0.1
done

says 0 load "$TMPDIR/all.json" --w all # the next reads ask one replica
has ' 0 failed'
[[ $out != *DynamoDB* ]] || fail "a warning about a table that did not exist: $out"
# The background index check can add equal siblings in the same way.
"$QUORATE_BIN/quorate" dump --no-marks | grep -F '"$index.' >"$TMPDIR/entries.json"
sed -i 's/\("value":".*"\)}$/"values":[{\1},{\1}]}/' "$TMPDIR/entries.json"
says 0 load "$TMPDIR/entries.json" --w all
says 0 load "$TMPDIR/all.json"
[[ $'\n'$out == *$'\n0 written'* && $out != *DynamoDB* ]] || fail "the second load: $out"
dynamo_ask GetItem '{"TableName":"links","Key":{"code":{"S":"b"}}}' 200 '"owner":{"S":"ann"}'
dynamo_ask Query "$by_owner" 200 '"Count":3'
dynamo_ask Scan '{"TableName":"links"}' 200 '"Count":3'
says 0 bucket show '$table.links'
has 'r         1'
says 0 bucket set '$table.links' --r quorum

# An item that expires does so in the store, too.
dynamo_ask UpdateTimeToLive '{"TableName":"links","TimeToLiveSpecification":{"AttributeName":"until",
    "Enabled":true}}' 200 '"Enabled":true'
until=$((($(date +%s) + 3600) / 100 * 100 + 50))
dynamo_ask PutItem '{"TableName":"links","Item":{"code":{"S":"d"},"until":{"N":"'$until'"}}}' 200 '{}'
timeout 60 "$QUORATE_BIN/quorate" dump | grep "$until" | grep -Eq "\"expires_ms\":${until%??}[0-9]{5}" ||
    fail 'the item stays for ever'

# A dump that is taken before the TTL job has ended contains the job.
until says 0 dump && [[ $out != *Renewal* ]]; do
    sleep 0.1
done

# A load directly after DeleteTable races the removal of the items. The description comes last.
seq 1000 | sed 's/.*/{"Item":{"code":{"S":"k&"},"owner":{"S":"ann"}}}/' >"$TMPDIR/items.json"
says 0 load --table links "$TMPDIR/items.json"
"$QUORATE_BIN/quorate" dump --no-marks | grep -v '"rules"' | LC_ALL=C sort >"$TMPDIR/all.json"
for input in "$TMPDIR/all.json" -; do
    dynamo_ask DeleteTable '{"TableName":"links"}' 200 DELETING
    out=$(timeout 120 "$QUORATE_BIN/quorate" load "$input" < <(cat "$TMPDIR/all.json") 2>&1)
    [[ $'\n'$out == *$'\n2008 written, 0 failed'* && $out != *DynamoDB* ]] ||
        fail "load $input: $out"
    dynamo_ask Scan '{"TableName":"links","Select":"COUNT"}' 200 '"Count":1004,'
    dynamo_ask Query "$by_owner" 200 '"Count":1003,'
done

# A load replaces a table that was created again, and later writes go to the saved table.
late='{"TableName":"links","Item":{"code":{"S":"late"}}}'
dynamo_ask DeleteTable '{"TableName":"links"}' 200 DELETING
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'
dynamo_ask PutItem "$late" 200 '{}'
says 0 load "$TMPDIR/all.json"
has 'the saved table replaces it'
dynamo_ask PutItem "$late" 200 '{}'
dynamo_ask Scan '{"TableName":"links","Select":"COUNT"}' 200 '"Count":1005,'

# The items before a bad line are loaded.
dynamo_ask DeleteItem '{"TableName":"links","Key":{"code":{"S":"b"}}}' 200 '{}'
echo '{"bucket":' >>"$TMPDIR/all.json"
says 2 load "$TMPDIR/all.json"
dynamo_ask GetItem '{"TableName":"links","Key":{"code":{"S":"b"}}}' 200 '"owner":{"S":"ann"}'

# What dead coordinators have left (node/data/item_mark.h): a dump has the committed value of each
# marked item, and neither placeholders nor transaction records. The final "!" is a malformed list of
# items, which keeps the nodes from completing the transaction in the background.
record() { # KEY STATE
    printf '{"bucket":"$table.$transactions","key":"\\u0002t%s","value":"\\u0000\\u000%s%s"}\n' \
        "$1" "$2" 'attempt1________________!'
}
mark() { # KEY OLD; the new value is "new"
    printf '{"bucket":"$table.marked","key":"\\u0001%s","value":"\\u0000\\u0000mark1\\u0002t%s%s%s"}\n' \
        "$1" "$1" "attempt1\\u000${#2}$2\\u0000" '\u0001\u0003new\u0000'
}
{
    record p 1 && mark p old # preparing
    record c 2 && mark c old # committed
    record n 1 && mark n ''  # preparing, and the item is new
    mark m old               # the record is missing
} >"$TMPDIR/marks.json"
says 0 load "$TMPDIR/marks.json"
says 0 dump
[[ $out != *transactions* ]] || fail 'the dump has transaction records'
marked=$(sed -n 's/.*table.marked","key":"\\u0001\(.\)".*"value":"\\u0000\([^"]*\)".*/\1=\2/p' <<<"$out" | sort | xargs)
[ "$marked" = 'c=new m=old p=old' ] || fail "marked items: $marked in $out"

# A load that stopped after the description is repeated while the removing node is paused.
sed -i '$d' "$TMPDIR/all.json"
grep -F '"$tables"' "$TMPDIR/all.json" >"$TMPDIR/description.json"
dynamo_ask DeleteTable '{"TableName":"links"}' 200 DELETING
sleep 0.03 # lets the node read a page
kill -STOP "${node_pids[1]}"
soon 0 load "$TMPDIR/description.json" -e "127.0.0.1:${node_clients[2]}"
soon 0 load "$TMPDIR/all.json" --if-absent -e "127.0.0.1:${node_clients[2]}"
kill -CONT "${node_pids[1]}"
soon 0 verify --wait 30s
says 0 load "$TMPDIR/all.json" --dry-run
has 'would create 0 and replace 0'
says 0 dump
deadline=$(grep -o '"expires_ms":[0-9]*' "$TMPDIR/all.json") && [[ $out == *"$deadline"* ]] ||
    fail 'the loads have moved the deadline of an item'
[ "$failures" = 0 ]
