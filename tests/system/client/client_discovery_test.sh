#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Each client is given one endpoint. It sends its requests to owners, and sees no error while all five
# nodes are replaced.
node_count=10
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/agents.sh
. tests/lib/agents.sh

# is_routing LANGUAGE: fewer than 5 of 100 requests are forwarded by the node that receives them.
is_routing() {
    local bucket route forwarded=100
    for bucket in b "\$redis.0"; do
        agent_says "$1" ok use "$bucket" 25
        agent "$1" routes
        for route in $out; do
            [ "${route%=*}" != "127.0.0.1:${node_clients[${route#*=n}]}" ] || forwarded=$((forwarded - 1))
        done
    done
    echo "$1: $forwarded of 100 requests were forwarded"
    ((forwarded < 5))
}

check_pinned() {
    ! is_routing "$1" || fail "$1 routes although discovery is off"
}

# A client avoids an owner that is new, slow or suspected, so one count can be too high.
check_routing() {
    eventually is_routing "$1"
    [ "$1" != c ] || return
    agent_says "$1" ok shards b
    agent_says "$1" ok shards "\$redis.0"
    agent_says "$1" ok watch b
}

keep_using() {
    while [ ! -e "$TMPDIR/stop" ]; do
        agent_says "$1" ok use b 4 || return 1
        sleep 0.1
    done
}

trap 'touch "$TMPDIR/stop"; agents_stop; nodes_end' EXIT
for n in 1 2 3 4 5; do
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
node_ready 1 2 3 4 5 || exit 1
soon 0 cluster init --nodes 5 --shards 8 --if-absent
soon 0 cluster status
AGENT_PINNED=1 agents_start "127.0.0.1:${node_clients[1]}"
each_language check_pinned
agents_start "127.0.0.1:${node_clients[1]}"
each_language eventually is_routing

users=()
for language in "${languages[@]}"; do
    keep_using "$language" &
    users+=($!)
done
says 0 cluster plan double --timeout 20s
soon 0 cluster plan commit --wait
for old in 1 2 3 4 5; do
    new=$((old + 5))
    QUORATE_ENDPOINTS=127.0.0.1:${node_clients[new - 1]}
    node_start "$new" "$QUORATE_BIN/quorate-node" --join "127.0.0.1:${node_gossips[new - 1]}"
    soon 0 cluster plan join "n$new"
    says 0 cluster plan leave "n$old" --timeout 20s
    soon 0 cluster plan commit --wait
    node_stop "$old"
done
touch "$TMPDIR/stop"
for user in "${users[@]}"; do
    wait "$user" || fail 'a client failed while the nodes were replaced'
done
each_language check_routing
[ "$failures" = 0 ]
