#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Regional and oversized scripts during a rolling upgrade from release 1.2. n1 and n2
# are in eu, n3 is in us, and n4 is an upgraded node that owns nothing.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
need redis-cli
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

ports=() regions=('' eu eu us us) runs=0
small="return redis.call('incr', KEYS[1])"
large="local v = ('x'):rep(1000):rep(900) for i = 2, 7 do redis.call('hset', KEYS[1], i, v) end return 1"

start() {
    node_start "$1" "$2/quorate-node" --redis "127.0.0.1:${ports[$1]}" --region "${regions[$1]}" \
        --weight $(($1 == 4 ? 0 : 100))
}

upgrade() {
    node_stop "$1"
    start "$1" "$QUORATE_BIN"
    node_ready "$1" || exit 1
    soon 0 cluster can-stop n2 --wait 1m
    soon 0 verify --wait 1m
}

# expect NODE LEVELS SCRIPT PATTERN: runs the script on tags with different leaders, and then reads
# its counter.
expect() {
    local tag out
    runs=$((runs + 1))
    for tag in a b c d; do
        out=$(printf '%s\n' "quorate level $2" "eval \"$3\" 7 {$tag}n$runs $(echo "{$tag}"{1..6})" \
            "exists {$tag}n$runs" | redis-cli -h 127.0.0.1 -p "${ports[$1]}" | tr -s '\n' ' ')
        [[ $out =~ ^OK\ $4\ $ ]] || fail "run $runs at n$1 and $2, tag $tag: $out"
    done
}

for n in 1 2 3 4; do
    ports[n]=$("$QUORATE_BIN/../tests/system/free_port_main")
    start "$n" "$released"
done
node_ready 1 2 3 4 || exit 1
soon 0 cluster init --nodes 4 --shards 4 --replicas eu=2,us=1 --if-absent
soon 0 verify --wait 1m

upgrade 4
expect 4 'local local' "$small" '1 1'
expect 4 'local each' "$small" '1 1'
expect 4 'quorum quorum' "$large" '1 1'

upgrade 1
for n in 4 1 2; do
    expect "$n" 'quorum quorum' "$large" '1 1'
    expect "$n" 'local each' "$small" '1 1'
done

node_stop 3
expect 1 'local local' "$small" '1 1'
expect 1 'local each' "$small" 'CLUSTERDOWN .* 0'
node_stop 1 2 4
[ "$failures" = 0 ]
