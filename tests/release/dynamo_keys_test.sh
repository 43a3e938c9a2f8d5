#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Amazon's SDK for Node.js signs with a user's key: who has no key, another one's secret, no right, a
# right, and a clock that is wrong.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need node npm
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/npm.sh
. tests/lib/npm.sh

npm_app examples/dynamodb
cp tests/release/dynamo_keys_use.js "$TMPDIR/app/"
http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "$http"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16
export AWS_ENDPOINT_URL_DYNAMODB=http://$http AWS_REGION=eu-central-1 NODE_NO_WARNINGS=1

# uses ID SECRET WANTED [CLOCK]: what the SDK's user sees; CLOCK: milliseconds that his is ahead.
uses() {
    out=$(AWS_ACCESS_KEY_ID=$1 AWS_SECRET_ACCESS_KEY=$2 timeout 60 \
        node "$TMPDIR/app/dynamo_keys_use.js" "${4:-0}" 2>&1)
    [ "$out" = "$3" ] || fail "$1 ${4:-}: '$out' instead of '$3'"
}

for user in root ada eve; do
    says 0 user add $user --no-password
    says 0 user key $user
    read -r "${user}_id" "${user}_secret" _ < <(awk '{ printf "%s ", $NF }' <<<"$out")
done
says 0 user grant root admin --all
says 0 user grant ada read,write "\$table.links"
uses any any 'ACTIVE, 1'
says 0 access on
# shellcheck disable=SC2154
{
    uses any any UnrecognizedClientException
    uses "$ada_id" "$eve_secret" InvalidSignatureException
    uses "$eve_id" "$eve_secret" AccessDeniedException
    uses "$ada_id" "$ada_secret" 'ACTIVE, 2'
    uses "$ada_id" "$ada_secret" 'ACTIVE, 3' 3600000
    uses "$root_id" "$root_secret" 'ACTIVE, 4' -3600000
}
[ "$failures" = 0 ]
