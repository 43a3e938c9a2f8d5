#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The URL shortener on Amazon's SDK, on three nodes that are killed one after the other: each link is
# stored once and counted in its owner's record, and each hit is counted.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need node npm
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/npm.sh
. tests/lib/npm.sh

# listens PORT PID: waits until that process does.
listens() {
    until (exec 9<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; do
        kill -0 "$2" 2>/dev/null || return 1
        sleep 0.1
    done
}

# uses ENDPOINT: checks two shorteners on it. What is wrong is in $TMPDIR/answers.
uses() {
    local port pids=() ports=()
    export AWS_ENDPOINT_URL_DYNAMODB=http://$1
    for _ in 1 2; do
        port=$("$QUORATE_BIN/../tests/system/free_port_main")
        node "$TMPDIR/app/shortener.js" "$port" &
        pids+=($!) ports+=("$port")
    done
    listens "${ports[0]}" "${pids[0]}" && listens "${ports[1]}" "${pids[1]}" || return 1
    echo 0 >"$TMPDIR/count"
    node tests/release/dynamo_shorten_use.js "$TMPDIR/count" "${ports[@]}" >"$TMPDIR/answers"
    code=$?
    kill "${pids[@]}"
    wait "${pids[@]}" 2>/dev/null
    return $code
}

# answered COUNT: waits for so many answers of the shorteners, or for their end.
answered() {
    until [ "$(cat "$TMPDIR/count")" -ge "$1" ]; do
        kill -0 "$using" 2>/dev/null || return 1
        sleep 0.05
    done
}

export AWS_REGION=eu-central-1 AWS_ACCESS_KEY_ID=none AWS_SECRET_ACCESS_KEY=none NODE_NO_WARNINGS=1
npm_app examples/dynamodb

http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "$http"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16
echo 0 >"$TMPDIR/count"
uses "$http" &
using=$!
for victim in 2 3; do
    answered $((40 + 150 * (victim - 2)))
    kill -KILL "${node_pids[victim]}"
    wait "${node_pids[victim]}" 2>/dev/null
    answered $((120 + 150 * (victim - 2)))
    node_start $victim "$QUORATE_BIN/quorate-node"
    node_ready $victim
done
wait "$using" || fail "$(cat "$TMPDIR/answers")"
[ "$failures" = 0 ]
