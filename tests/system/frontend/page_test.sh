#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The cluster in one look: what a node serves at / and /cluster.json, and what a reader sees of it in a
# real browser while members die. $TMPDIR/page.png is for who wants to look.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh

# fetch PATH: into $out, head and body.
fetch() {
    exec 9<>"/dev/tcp/${http%:*}/${http#*:}"
    printf 'GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$1" "$http" >&9
    out=$(cat <&9)
    exec 9>&-
}

node_start 1 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --redis 127.0.0.1:0 --zone '<b>z</b>'
node_start 2 "$QUORATE_BIN/quorate-node" --name '<img src=x>'
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16
http=$(sed -n 's/^http=//p' "$TMPDIR/ports1")

fetch /
has 'HTTP/1.1 200 OK'
has "script-src 'sha256-"
has '<title>quorate</title>'
fetch /cluster.json
has 'Content-Type: application/json'
has '"shards":16,'
has '"owners":[['
digest=${out#*\"digest\":\"}
fetch "/cluster.json?known=${digest%%\"*}"
has "\"digest\":\"${digest%%\"*}\""
[[ $out != *'"owners"'* ]] || fail 'owners are sent that are known'

# However many ask, and however often: the members are asked once a second.
surveys=() begun=${EPOCHREALTIME/[.,]/}
for _ in $(seq 40); do
    fetch /cluster.json
    uptime=${out#*\"uptime_ms\":}
    surveys[${uptime%%,*}]=1
done
seconds=$(((${EPOCHREALTIME/[.,]/} - begun) / 900000))
[ ${#surveys[@]} -le $((seconds + 2)) ] || fail "${#surveys[@]} surveys in $seconds s"

# One that stands still holds up nobody, nor does who goes before he is answered.
kill -STOP "${node_pids[3]}"
for _ in $(seq 10); do
    exec 9<>"/dev/tcp/${http%:*}/${http#*:}"
    printf 'GET /cluster.json HTTP/1.1\r\nHost: %s\r\n\r\n' "$http" >&9
    exec 9>&-
done
for ((i = 0; i < 100; i++)); do # the last survey may be from before
    fetch /cluster.json
    [[ $out != *'"reachable":false'* ]] || break
    sleep 0.1
done
has '"reachable":false'
kill -CONT "${node_pids[3]}"

dynamo_connect "${http#*:}"
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh
redis_says "$(sed -n 's/^redis=.*://p' "$TMPDIR/ports1")" LPUSH \
    "ERR unknown command 'LPUSH', with args beginning with: "

[ "$failures" = 0 ] && need chromium node
node tests/system/frontend/page_look.js chromium "$TMPDIR/page.png" "http://$http/" \
    "${node_pids[3]}" "${node_pids[2]}" "${node_pids[1]}" || fail "the browser found faults ($?)"
[ "$failures" = 0 ]
