#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Restores into a cluster that differs from the saved one: in its sets and hashes, in the definition
# of a table, and in its replication factor.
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
cd "${TMPDIR:?}" || exit 1

port=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "127.0.0.1:$port"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 8
dynamo_connect "$port"

members_are() { # KEY MEMBERS
    says 0 set members "$1"
    [ "$(sort <<<"$out" | xargs)" = "$2" ] || fail "$1 has $out instead of $2"
}

expiry_enable() { # true|false
    dynamo_ask UpdateTimeToLive '{"TableName":"links","TimeToLiveSpecification":{"AttributeName":"until",
        "Enabled":'"$1"'}}' 200 Enabled
    jobs_wait
}

jobs_wait() {
    until says 0 dump && [[ $out != *Renewal* && $out != *CREATING* ]]; do sleep 0.1; done
}

soon 0 bucket set carts --w 2 --conflict lww
says 0 set add admins ann bob
says 0 set add guests cy dee
dynamo_ask CreateTable "$dynamo_links" 200 links
expiry_enable true
dynamo_ask PutItem '{"TableName":"links","Item":{"code":{"S":"old"},"owner":{"S":"ann"},
    "team":{"S":"red"},"until":{"N":"4000000000"}}}' 200 '{}'
says 0 backup b

# ---- a set is kept or replaced as a whole ----------------------------------------------------------

says 0 set remove admins bob
says 0 set add admins $(seq -f eve%g 300)
says 0 set remove guests cy dee
says 0 restore b -b '$redis.0' --dry-run
[[ $out != *$'\t'admins* ]] || fail "the dry run would change an existing set: $out"
says 0 restore b -b '$redis.0'
has '2 written'
has 'admins exists, so its missing members'
has '1 existing sets or hashes lack'
members_are guests 'cy dee'
says 0 restore b -b '$redis.0' --overwrite --dry-run
has 'would remove 300 '
says 0 restore b -b '$redis.0' --overwrite
has 'removed 300 '
members_are admins 'ann bob'

# ---- a live table keeps its definition -------------------------------------------------------------

expiry_enable false
dynamo_ask DeleteItem '{"TableName":"links","Key":{"code":{"S":"old"}}}' 200 '{}'
dynamo_ask PutItem '{"TableName":"links","Item":{"code":{"S":"new"},
    "until":{"N":"'$(($(date +%s) - 60))'"}}}' 200 '{}'
dynamo_ask UpdateTable '{"TableName":"links",
    "AttributeDefinitions":[{"AttributeName":"team","AttributeType":"S"}],
    "GlobalSecondaryIndexUpdates":[{"Create":{"IndexName":"byTeam","Projection":{"ProjectionType":"ALL"},
        "KeySchema":[{"AttributeName":"team","KeyType":"HASH"}]}}]}' 200 byTeam
jobs_wait
says 0 restore b --table links --dry-run
has $'create\t$table.links\told'
says 0 restore b --table links --overwrite
has 'table links keeps its current definition'
dynamo_ask Scan '{"TableName":"links"}' 200 '"Count":2'
dynamo_ask Scan '{"TableName":"links","IndexName":"byTeam"}' 200 '"Count":1'
says 0 dump -b '$table.links' --no-marks
[[ $out != *expires_ms* ]] || fail "an item expires although TTL is disabled: $out"

# ---- a table beside the live one -------------------------------------------------------------------

says 0 restore b --table links --to before
dynamo_ask DescribeTable '{"TableName":"before"}' 200 'table/before/index/byOwner'
dynamo_ask GetItem '{"TableName":"before","Key":{"code":{"S":"old"}}}' 200 red
dynamo_ask Scan '{"TableName":"before","IndexName":"byOwner"}' 200 '"Count":1'
says 0 restore b --table links --to before
has '0 written'
dynamo_ask CreateTable "${dynamo_links/links/taken}" 200 taken
says 7 restore b --table links --to taken --overwrite
says 2 restore b --table links --to 'a"b'

# ---- fewer replicas --------------------------------------------------------------------------------

solo_start standby
says 0 -e "$solo" restore b --dry-run
has 'bucket carts needs more replicas'
says 0 -e "$solo" restore b
says 0 -e "$solo" bucket show carts --format json
has '"conflict":"lww"'
has '"w":"all"'

# ---- an incomplete restore -------------------------------------------------------------------------

export QUORATE_ENDPOINTS=$solo
soon 0 cluster status
says 0 counter del admins
says 0 counter add admins
says 2 restore b --overwrite
says 3 cluster status
has 'a restore is running or was interrupted'
says 0 counter del admins
says 0 restore b --overwrite
soon 0 cluster status
[ "$failures" = 0 ]
