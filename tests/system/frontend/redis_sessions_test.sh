#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Programs of others that keep sessions in Redis: express-session over connect-redis stays logged in
# while each node in turn is killed. Needs node, npm and its registry; without them it is skipped.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need node npm timeout
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

folder=${TMPDIR:?}/app
mkdir -p "$folder"
if ! timeout 300 npm install --ignore-scripts --no-save --no-audit --no-fund --fetch-retries=0 --prefix "$folder" \
    express@4 express-session@1 connect-redis@7 ioredis@5 >"$folder/npm.log" 2>&1; then
    tail -n 5 "$folder/npm.log"
    echo 'npm cannot install express and its session store (no registry?)'
    exit 77
fi

redis=()
for n in 1 2 3; do
    redis[n]=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
done
start() { node_start "$1" "$QUORATE_BIN/quorate-node" --redis "${redis[$1]}"; }
for n in 1 2 3; do
    start $n
done
nodes_found 16

NODE_PATH=$folder/node_modules node tests/system/frontend/redis_sessions.js "$TMPDIR/steps" \
    "${redis[1]}" "${redis[2]}" "${redis[3]}" &
app=$!

# step: waits until the program has done another round of requests.
step() {
    local until=$(($(cat "$TMPDIR/steps" 2>/dev/null || echo 0) + 2))
    while [ "$(cat "$TMPDIR/steps" 2>/dev/null || echo 0)" -lt "$until" ]; do
        kill -0 "$app" 2>/dev/null || return 1
        sleep 0.05
    done
}

step || fail 'the program has ended'
for n in 1 2 3; do
    kill -9 "${node_pids[n]}"
    wait "${node_pids[n]}" 2>/dev/null
    step || fail "the program has ended, with n$n away"
    start $n
    node_ready $n
    step || fail "the program has ended, with n$n back"
done
kill "$app"
wait "$app" || fail 'a login was lost'
node_stop 1 2 3
[ "$failures" = 0 ]
