#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Balances clusters of ten nodes under Zipfian load. The peak is measured in separate runs, from the
# replica requests that each node serves. Fails if a request fails, if uniform load or a second
# balance stages a move, or if the medians miss their limits. CLUSTERS (5), WORKLOAD (a), OPERATIONS
# (20000) and RATE (2000) set the size.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

quorate=$bench_bin/quorate
load=("$quorate" bench "${WORKLOAD:-a}" --keys 1000000 --connections 30 --warm-up 0 --timeout 30s --format json)
sized=(--operations "${OPERATIONS:-20000}" --rate "${RATE:-2000}")
zipf=(--distribution zipf --theta 1.2)

# field FILE NAME
field() {
    python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))[sys.argv[2]])' "$bench_dir/$1" "$2"
}

none_failed() {
    [ "$(field run failed)" = 0 ] || bench_fail 'requests failed' "$bench_dir/run"
}

# Runs differ in their seeds, so that they share only the distribution.
run_load() {
    "${load[@]}" "${sized[@]}" --seed $RANDOM "$@" >"$bench_dir/run"
    none_failed
}

served() {
    local ports
    for ports in "$cluster_dir"/n*.ports; do
        curl -sf --noproxy '*' "http://$(sed -n 's/^http=//p' "$ports")/metrics" |
            awk '/^quorate_replica_(reads|writes)_total/ { sum += $2 } END { print sum }'
    done
}

# Sets peak.
measure() {
    served >"$bench_dir/served"
    run_load "${zipf[@]}"
    peak=$(served | paste - "$bench_dir/served" |
        awk '{ n = $1 - $2; sum += n; if (n > most) most = n } END { printf "%.3f", most * NR / sum }')
}

balance() {
    "$quorate" cluster plan balance --format json --timeout 30s >"$bench_dir/plan" || bench_fail 'no balance'
}

stages_nothing() {
    balance
    [ "$(field plan copies)" = 0 ] || bench_fail "$1 staged moves" "$bench_dir/plan"
}

is_idle() {
    "$quorate" top --once --format json >"$bench_dir/top" && [ "$(field top requests)" = 0 ]
}

commit_under_load() {
    "${load[@]}" "${zipf[@]}" --rate 500 --duration 1000 >"$bench_dir/run" &
    local pid=$!
    bench_pids+=("$pid")
    "$quorate" cluster plan commit --wait >"$bench_dir/commit" 2>&1 || bench_fail 'no commit' "$bench_dir/commit"
    kill -INT $pid
    wait $pid
    bench_forget $pid
    none_failed
}

median() {
    cut -f "$1" "$bench_dir/rows" | sort -n | awk '{ at[NR] = $1 } END { print at[int(NR / 2) + 1] }'
}

printf 'cluster\tbefore\tplanned\tafter\tmoved of 768\n'
for cluster in $(seq "${CLUSTERS:-5}"); do
    cluster_start balance 10 --http 127.0.0.1:0 --durability interval=1000 --gossip-profile lan
    export QUORATE_ENDPOINTS=$cluster_endpoints
    bench_await "$quorate" verify || bench_fail 'the cluster is not ready'
    if [ "$cluster" = 1 ]; then
        run_load --distribution uniform
        stages_nothing 'uniform load'
        sleep 15 # until those requests have left the sample
        bench_await is_idle || bench_fail 'the sample does not empty'
    fi
    measure
    before=$peak
    balance
    planned=$(field plan peak_after) moved=$(field plan copies)
    commit_under_load
    measure
    printf '%s\t%s\t%s\t%s\t%s\n' "$cluster" "$before" "$planned" "$peak" "$moved" | tee -a "$bench_dir/rows"
    stages_nothing 'a second balance'
    cluster_stop
done
printf 'median\t%s\t%s\t%s\t%s\n' "$(median 2)" "$(median 3)" "$(median 4)" "$(median 5)" |
    awk '{ print; exit !($4 <= 1.15 && $5 <= 76 && $3 >= 0.9 * $4 && $3 <= 1.1 * $4) }'
