#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The throughput of a node with several processes against one with a single process, with one replica
# of each key. It takes about three minutes.
#   make bench PARTS=processes  PROCESSES=2, ROUNDS=5, DURATION=8 seconds a run, KEYS=100000
#
# The client runs on the same machine. If it leaves the node fewer cores than it has processes, the
# net rate is the measured one scaled up to a core for each process. That is an extrapolation, so the
# measured rates are shown too.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

several=${PROCESSES:-2} rounds=${ROUNDS:-5} keys=${KEYS:-100000}
endpoint=() watch=()

# measure WORKLOAD PROCESSES: prints the rate, the net rate, and the node's CPU time per operation.
measure() {
    : >"$bench_dir/results"
    bench_run processes "$1" 0 --endpoint "${endpoint[$2]}" --watch "${watch[$2]}" --workload "$1" \
        --keys "$keys" --connections 16 --depth 64 --threads $(((several + 3) / 4)) \
        --warm-up 0.3 --duration "${DURATION:-8}"
    awk -F '\t' -v processes="$2" -v cores="$(nproc)" '{
        left = cores - $4 * $10 / 1e6
        print $4, (left > 0 && left < processes ? $4 * processes / left : $4), $8
    }' "$bench_dir/results"
}

cluster_init=(--replicas 1)
for count in 1 "$several"; do
    cluster_start "of$count" 1 --processes "$count"
    endpoint[count]=$cluster_endpoints
    watch[count]=$(find "$cluster_dir" -name lock -exec head -qn 1 {} + | paste -sd ,)
    bench_load --endpoint "$cluster_endpoints" --keys "$keys" --depth 16
done

say "$(bench_machine)"
say
head_row work 'one /s' "$several processes /s" ratio 'net ratio' 'net, all rounds' 'CPU us, one' \
    "CPU us, $several"
for work in read write; do
    for ((round = 0; round < rounds; round++)); do
        progress "$work: round $((round + 1)) of $rounds"
        { measure "$work" 1 && measure "$work" "$several"; } >"$bench_dir/pair"
        paste -sd ' ' "$bench_dir/pair" | awk '{ print $5 / $2, $1, $4, $3, $6 }' >>"$bench_dir/$work"
    done
    sort -g -o "$bench_dir/$work" "$bench_dir/$work"
    read -r net one many cpu_one cpu_many < <(sed -n "$(((rounds + 1) / 2))p" "$bench_dir/$work")
    row "$work" "${one%.*}" "${many%.*}" "$(calc "$many / $one")" "$(calc "$net")" \
        "$(awk 'NR == 1 { least = $1 } END { printf "%.2f to %.2f", least, $1 }' "$bench_dir/$work")" \
        "$cpu_one" "$cpu_many"
done
