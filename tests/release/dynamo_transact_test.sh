#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Transactions through Amazon's SDK for Node.js: money moves between accounts in two tables while each
# node in turn is killed, and a dump taken meanwhile has only plain items. Then the same through
# dynamoose, ElectroDB and dynamodb-toolbox.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need node npm
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/npm.sh
. tests/lib/npm.sh

export AWS_REGION=eu-central-1 AWS_ACCESS_KEY_ID=none AWS_SECRET_ACCESS_KEY=none NODE_NO_WARNINGS=1 \
    AWS_EC2_METADATA_DISABLED=true
npm_app tests/release/dynamo_transact
app=$TMPDIR/app

# progresses: waits for further transfers and audits, or ends the test if the bank has ended.
progresses() {
    local from
    from=$(wc -l <"$app/progress")
    until [ "$(wc -l <"$app/progress")" -ge $((from + 2)) ]; do
        if ! kill -0 "${node_pids[4]}" 2>/dev/null; then
            fail "the bank has ended: $(tail -n 20 "$app/out")"
            exit 1
        fi
        sleep 0.05
    done
}

http=()
for n in 1 2 3; do
    http[n]=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start $n "$QUORATE_BIN/quorate-node" --http "${http[n]}"
done
nodes_found 16

: >"$app/progress"
node "$app/bank.js" "$app/progress" "$app/stop" "${http[@]}" >"$app/out" 2>&1 &
node_pids[4]=$!
for victim in 1 2 3; do
    progresses
    kill -KILL "${node_pids[victim]}"
    wait "${node_pids[victim]}" 2>/dev/null
    timeout 100 "$QUORATE_BIN/quorate" dump >"$TMPDIR/dump" 2>"$TMPDIR/dump.log" ||
        fail "dump: $(cat "$TMPDIR/dump.log")"
    if [ "$(grep -c '"bucket":"[$]table[.]' "$TMPDIR/dump")" != 12 ] ||
        [ "$(grep -c '"value":"\\u0000{\\"balance' "$TMPDIR/dump")" != 12 ]; then
        fail "the dump does not have the 12 accounts as plain items: $(cat "$TMPDIR/dump")"
    fi
    progresses
    node_start $victim "$QUORATE_BIN/quorate-node" --http "${http[victim]}"
    node_ready $victim
done
progresses
: >"$app/stop"
wait "${node_pids[4]}" || fail "the bank: $(tail -n 20 "$app/out")"
node_pids[4]=
echo "note: $(tail -n 1 "$app/out")"

AWS_ENDPOINT_URL_DYNAMODB=http://${http[1]} timeout 100 node "$app/libraries.js" || fail 'libraries'
[ "$failures" = 0 ]
