#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# load --table imports an export of Amazon DynamoDB, with index entries and expiry times, and notices
# when a part of the export is missing.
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

export=$TMPDIR/export
mkdir -p "$export/data"
echo '{"itemCount":302,"outputFormat":"DYNAMODB_JSON"}' >"$export/manifest-summary.json"
seq 300 | sed 's/.*/{"Item":{"code":{"S":"k&"},"owner":{"S":"ann"}}}/' | gzip >"$export/data/a.json.gz"
gzip </dev/null >"$export/data/b.json.gz"
echo '  ' | gzip >"$export/data/blank.json.gz"
echo attributes >"$export/data/._a.json.gz"
types='"b":{"B":"AAE="},"code":{"S":"all"},"l":{"L":[{"NULL":true},{"M":{"t":{"BOOL":true}}}]},"n":{"NS":["1.5"]}'
printf '{"Item":{%s}}\n{"Item":{"code":{"S":"old"},"until":{"N":"%d"}}}\n' "$types" \
    $(($(date +%s) - 3600)) | gzip >"$export/data/c.json.gz"

SOON_HAS='a.json.gz:' soon 2 load --table links "$export"
has 'the table does not exist'
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'
dynamo_ask UpdateTimeToLive '{"TableName":"links","TimeToLiveSpecification":{"AttributeName":"until",
    "Enabled":true}}' 200 '"Enabled":true'
says 0 load --table links "$export"
has '302 written, 0 failed'
dynamo_ask GetItem '{"TableName":"links","Key":{"code":{"S":"all"}}}' 200 "$types"
dynamo_ask Scan '{"TableName":"links","Select":"COUNT"}' 200 '"Count":301,'
dynamo_ask Scan '{"TableName":"links","IndexName":"byOwner","Select":"COUNT"}' 200 '"Count":300,'
deadline=$((SECONDS + 60)) # the counts lag a little
until (dynamo_ask DescribeTable '{"TableName":"links"}' 200 '"ItemCount":301') >"$TMPDIR/said"; do
    ((SECONDS < deadline)) || { fail "$(cat "$TMPDIR/said")" && break; }
    sleep 0.1
done

# One file, which need not be compressed. A changed item moves in the index.
printf '%s\n' '{"Item":{"code":{"S":"k1"},"owner":{"S":"bob"}}}' '{"Item":{"code":{"N":"1"}}}' \
    '{"Keys":{}}' >"$TMPDIR/one.json"
says 2 load --table links --continue-on-error "$TMPDIR/one.json"
has 'one.json:2: One or more parameter values were invalid: Type mismatch for key code'
has 'one.json:3: expected {"Item"'
has '1 written, 2 failed'
dynamo_ask Scan '{"TableName":"links","IndexName":"byOwner","Select":"COUNT"}' 200 '"Count":300,'

seq 3 | sed 's/.*/{"Item":{"code":{"S":"order"},"line":{"N":"&"}}}/' >"$TMPDIR/lines.json"
says 2 load --table links "$TMPDIR/lines.json"
has '2 items replaced other items with the same key'
iconv -t UTF-16 "$TMPDIR/lines.json" >"$TMPDIR/wide.json"
says 2 load --table links "$TMPDIR/wide.json"
has 'this is text in UTF-16'

head -c -9 "$export/data/a.json.gz" >"$TMPDIR/short.json.gz"
says 2 load --table links "$TMPDIR/short.json.gz"
has 'the compressed file is truncated'
rm "$export/data/a.json.gz"
says 2 load --table links "$export"
has 'the manifest counts 302 items, but the data files have only 2'
says 0 load --table links --partial "$export"
# A copy of one file makes up for the lines of a missing one.
mkdir -p "$TMPDIR/twice/data"
echo '{"itemCount":20}' >"$TMPDIR/twice/manifest-summary.json"
seq 10 | sed 's/.*/{"Item":{"code":{"S":"twice&"}}}/' >"$TMPDIR/twice/data/a.json"
gzip -k "$TMPDIR/twice/data/a.json"
says 2 load --table links "$TMPDIR/twice"
has 'counts 20 items, but the data files have 10 distinct keys'
echo '{"itemCount":10}' >"$TMPDIR/twice/manifest-summary.json"
says 0 load --table links "$TMPDIR/twice"
echo '{"Item":{"code":{"S":"stray"}}}' >"$TMPDIR/twice/data/b.json"
says 2 load --table links "$TMPDIR/twice"
has 'another export'
says 2 load --table links "$export/data"
has 'no manifest-summary.json'
says 2 load --table links --dry-run "$export"
[ "$failures" = 0 ]
