#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Forecasts each node's share of replica operations after a join, performs the join, and measures the
# shares under the same Zipfian load. Fails if a share is off by more than three percentage points, or
# if the shares differ by less than that. WORKLOAD (b), OPERATIONS (40000) and RATE (4000) set the load.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

# The seed differs between the two runs, so that they share only the distribution.
run_load() {
    "$bench_bin/quorate" bench "${WORKLOAD:-b}" --distribution zipf --theta 1.2 --keys 1000 --seed "$1" \
        --operations "${OPERATIONS:-40000}" --rate "${RATE:-4000}" --connections 16 --warm-up 0 \
        --timeout 30s >"$bench_dir/run.log" 2>&1 || bench_fail 'the load failed' "$bench_dir/run.log"
}

# One line for each node: its name and its replica operations so far.
count_operations() {
    local node
    for node in n1 n2 n3 n4 n5 n6; do
        curl -sf --noproxy '*' "http://$(sed -n 's/^http=//p' "$cluster_dir/$node.ports")/metrics" |
            awk -v node=$node '/^quorate_replica_(reads|writes)_total/ { sum += $2 } END { print node, sum }'
    done
}

cluster_init=(--shards 64)
cluster_start forecast 5 --http 127.0.0.1:0 --durability interval=1000
export QUORATE_ENDPOINTS=$cluster_endpoints
bench_await "$bench_bin/quorate" verify || bench_fail 'the cluster is not ready'
cluster_add --http 127.0.0.1:0 --durability interval=1000
bench_await "$bench_bin/quorate" cluster plan join n6 || bench_fail 'n6 cannot join'
run_load 1
"$bench_bin/quorate" cluster export >"$bench_dir/cluster.json" || bench_fail 'the export failed'
"$bench_bin/quorate-sim" forecast "$bench_dir/cluster.json" --format json >"$bench_dir/forecast.json" ||
    bench_fail 'the forecast failed'
"$bench_bin/quorate" cluster plan commit --wait >"$bench_dir/join.log" 2>&1 ||
    bench_fail 'the join failed' "$bench_dir/join.log"
count_operations >"$bench_dir/before"
run_load 2
count_operations >"$bench_dir/after"
python3 tests/bench/forecast.py "$bench_dir"/{forecast.json,before,after}
