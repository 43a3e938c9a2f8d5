#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Transactions, updates and snapshots compete for three items through all nodes, at each stage of an
# upgrade from release 1.2. Halfway, a node of each release is killed and restarted.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
need python3
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

# Every node must continue the same feed, for a client of release 1.2.
follow() {
    local port
    for port in "${node_clients[@]}"; do
        "$released/quorate" watch -b "\$table.hot" --from snapshot --once --cursor "$TMPDIR/cursor" \
            -e "127.0.0.1:$port" >>"$TMPDIR/events" || fail "the feed at port $port"
    done
}

compete() {
    python3 tests/lib/contend.py check 6 6 "${http[@]}" || fail "$1"
    commits=$((commits + 36))
    follow
}

# progresses: waits for further commits, or ends the test if the clients have failed.
progresses() {
    local from
    from=$(wc -l <"$TMPDIR/progress")
    until [ "$(wc -l <"$TMPDIR/progress")" -ge $((from + 4)) ]; do
        kill -0 "${node_pids[4]}" 2>/dev/null || exit 1
        sleep 0.05
    done
}

# crash NODE FOLDER: the clients must commit without the node, and after its return.
crash() {
    kill -KILL "${node_pids[$1]}"
    wait "${node_pids[$1]}" 2>/dev/null
    progresses
    node_start "$1" "$2/quorate-node" --http "${http[$1]}"
    node_ready "$1" || exit 1
    soon 0 cluster status
    progresses
}

survive() {
    mkfifo "$TMPDIR/stop"
    : >"$TMPDIR/progress"
    python3 tests/lib/contend.py survive 6 3 "${http[@]}" <>"$TMPDIR/stop" >>"$TMPDIR/progress" &
    node_pids[4]=$!
    progresses
    crash 3 "$released"
    crash 1 "$QUORATE_BIN"
    echo 1<>"$TMPDIR/stop"
    wait "${node_pids[4]}" || exit 1
    node_pids[4]=
    commits=$(tail -n 1 "$TMPDIR/progress")
}

http=() commits=0
for n in 1 2 3; do
    http[n]=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start $n "$released/quorate-node" --http "${http[n]}"
done
nodes_found 16
for n in 1 2 3; do
    node_stop $n
    node_start $n "$QUORATE_BIN/quorate-node" --http "${http[n]}"
    node_ready $n || exit 1
    soon 0 cluster status
    [ $n != 2 ] || survive
    compete "with $n upgraded"
done
[ "$(grep -cF '\"n\":{\"N\":\"'"$commits"'\"}' "$TMPDIR/events")" -ge 3 ] ||
    fail 'the feed lacks the last items'

# A check of an absent item has no event, and a delete has one.
: >"$TMPDIR/events"
dynamo_connect "${http[1]#*:}"
dynamo_ask TransactWriteItems '{"TransactItems":[{"Delete":{"TableName":"hot","Key":{"id":{"S":"a"}}}},
    {"ConditionCheck":{"TableName":"hot","Key":{"id":{"S":"z"}},
        "ConditionExpression":"attribute_not_exists(id)"}}]}' 200 '{}'
follow
[ "$(grep -c '"event":"delete"' "$TMPDIR/events")" = 1 ] || fail "not one delete: $(cat "$TMPDIR/events")"
[ "$failures" = 0 ]
