#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Costs that can grow with a cluster's shards or a node's keys. PARTS selects the steps:
#   shards     NODES (3) nodes with --memory 32M and 1,000 keys, for each of SHARDS (256 4096 16384)
#   checksums  the bytes written per key, with KEYS (2000000) keys under one hash tag
# It runs in a network namespace, whose counters give the traffic.
set -u
[ "${1:-}" = --isolated ] || exec unshare -rn "$0" --isolated
ip link set lo up || exit 8
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

address() { sed -n "s/^$1=//p" "$cluster_dir/n1.ports"; }
quorate() { "$bench_bin/quorate" -e "$(address client)" "$@"; }
redis() { redis-cli -u "redis://$(address redis)" "$@"; }
sent_bytes() { awk '$1 == "lo:" { print $2 }' /proc/net/dev; }

dynamo() {
    curl -fsS "http://$(address http)/" -H "X-Amz-Target: DynamoDB_20120810.$1" \
        -d "{\"TableName\": \"small\"${2:-}}"
}

cpu_ms() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        cat "/proc/$pid"/task/*/schedstat
    done | awk '{ ns += $1 } END { printf "%.0f\n", ns / 1e6 }'
}

written_bytes() { awk '$1 == "wchar:" { print $2 }' "/proc/${cluster_pids[0]}/io"; }

# cell COUNTER DIVISOR COMMAND...: prints by how much the command raises the counter.
cell() {
    local before note=''
    before=$("$1")
    "${@:3}" >"$bench_dir/output" 2>&1 || note=' (failed)' status=8
    [ -z "$note" ] || tail -n 3 "$bench_dir/output" >&2
    printf ' %d%s |' $((($("$1") - before) / $2)) "$note"
}

has_events() { [ "$(wc -l <"$bench_dir/events")" -ge "$1" ]; }

# Each event has its own page.
watched_puts() {
    local i
    for i in $(seq "$1" "$2"); do
        quorate put "watched$i" v && bench_await has_events "$i" || return
    done
}

shards_row() {
    cluster_init=(--shards "$1" --if-absent)
    cluster_start "shards-$1" "${NODES:-3}" --gossip-profile lan --memory 32M --redis 127.0.0.1:0 --http 127.0.0.1:0
    bench_await quorate cluster status || bench_fail 'the cluster is not healthy'
    seq -f '{"key":"k%.0f","value":"v"}' 1000 >"$bench_dir/keys.json"
    quorate load "$bench_dir/keys.json" >/dev/null 2>&1 || bench_fail 'the keys were not loaded'
    sleep 15
    printf '| %d |' "$1"
    cell cpu_ms "${NODES:-3}" sleep 8
    cell cpu_ms 1 quorate dump
    bench_spawn "$bench_dir/events" "$bench_bin/quorate" -e "$(address client)" watch --cursor "$cluster_dir/cursor"
    bench_await test -s "$cluster_dir/cursor"
    cell sent_bytes 20 watched_puts 1 20
    bench_stop "$bench_pid"
    cell cpu_ms 1 quorate watch --from snapshot --once
    cell cpu_ms 1 quorate backup "$cluster_dir/backup"
    cell sent_bytes 1000 redis cluster slots
    dynamo CreateTable ', "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "p", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "p", "AttributeType": "S"}]' >/dev/null
    cell cpu_ms 1 dynamo DeleteTable
    echo
    cluster_stop
}

part_shards() {
    local shards
    echo '| Shards | Idle node, CPU ms in 8 s | dump, CPU ms | Put and its event, bytes | Snapshot, CPU ms | backup, CPU ms | CLUSTER SLOTS, KB | DeleteTable, CPU ms |'
    echo '|---:|---:|---:|---:|---:|---:|---:|---:|'
    for shards in ${SHARDS:-256 4096 16384}; do
        shards_row "$shards"
    done
}

# sets PREFIX COUNT. The pause lets the last checkpoint end.
sets() { seq -f "SET {t}$1%.0f v" "$2" | redis --pipe && sleep 4; }

# With a small memtable, each key changes its own page, as on a far larger node.
part_checksums() {
    local keys=${KEYS:-2000000} settings=(--redis 127.0.0.1:0 --reclaim-min 0)
    cluster_init=(--replicas 1)
    cluster_start checksums 1 "${settings[@]}" --memory 1G
    sets old "$keys" >"$bench_dir/output" || bench_fail 'the keys were not written' "$bench_dir/output"
    bench_stop "${cluster_pids[@]}"
    cluster_pids=()
    rm -f "$cluster_dir/n1.ports"
    cluster_add "${settings[@]}" --memtable 1M
    bench_await quorate cluster status || bench_fail 'the node is not healthy'
    printf '| Keys | Bytes per overwrite | Bytes per new key |\n|---:|---:|---:|\n| %d |' "$keys"
    cell written_bytes 40000 sets old 40000
    cell written_bytes 40000 sets new 40000
    echo
    cluster_stop
}

status=0
for part in ${PARTS:-shards checksums}; do
    case $part in
    shards) part_shards ;;
    checksums) part_checksums ;;
    *) bench_fail "there is no step $part" ;;
    esac
    echo
done
[ "$status" = 0 ]
