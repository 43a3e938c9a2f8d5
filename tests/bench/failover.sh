#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What one sick node costs the clients of the others, on real nodes with default settings. Takes
# about five minutes, and needs root for network namespaces. Exits with 1 if a limit is exceeded.
#
#     failover.sh [CASE...]
#
# The cases pause-N, cut-N and disk-N stop one of N nodes with SIGSTOP, silently drop its packets,
# or block its syncs. Each of the RUNS (5) has a fault of 2.8 s and one of 15 s. The cases slow-3
# (syncs of 300 ms on every node), regions-7 (200 ms apart) and load-3 are healthy clusters: compare
# them with another build by setting QUORATE_BIN. All cases but load-3 run at the same time.
set -u
cd "$(dirname "$0")/../.." || exit 1

# Each case has its own process and network. It runs its clients in the namespace $1.
clients() {
    local space=$1
    shift
    ip netns exec "$net_prefix$space" env PYTHONPATH=client/python \
        python3 -B tests/bench/failover.py run "$kind" "${net_prefix}s" "$@" &
    net_pids[0]=$!
    wait $!
}

case_regions() {
    local n nodes=()
    wan_begin 100
    wan_found
    wan_spread
    for n in 1 2 4 5; do
        nodes+=("$n,$(wan_address $n),${net_pids[n]}")
    done
    clients eu "${nodes[@]}"
}

case_local() {
    local n nodes=()
    net_begin "$1" c
    for n in $(seq "$1"); do
        SLOW_DISK=$TMPDIR/n$n.disk LD_PRELOAD=$TMPDIR/../slow_disk.so \
            net_node "$n" --redis "10.77.0.$n:6379" --http "10.77.0.$n:7403"
        nodes+=("$n,10.77.0.$n,${net_pids[n]}")
    done
    net_wait 'cluster init' 60 net_in c "$QUORATE_BIN/quorate" -e 10.77.0.1:7400 \
        cluster init --nodes "$1" --if-absent
    clients c "${nodes[@]}"
}

if [ "${1:-}" = --case ]; then
    # shellcheck source=tests/lib/wan.sh
    . tests/lib/wan.sh
    trap 'exit 143' TERM
    kind=${2%-*}
    if [ "$kind" = regions ]; then case_regions; else case_local "${2#*-}"; fi
    exit
fi

# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh
[ $# -gt 0 ] || set -- {pause,cut,disk}-{3,5} slow-3 regions-7 load-3
for name in "$@"; do
    [[ $name =~ ^((pause|cut|disk|slow|load)-[3-9]|regions-7)$ ]] || bench_fail "no such case: $name"
done
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$bench_dir/slow_disk.so" tests/bench/slow_disk.c || exit 8

# Runs those of the cases for which the test `= load` or `!= load` holds.
cases_run() {
    local test=$1 name
    local -A pids=()
    shift
    for name in "$@"; do
        test "${name%-*}" "$test" load || continue
        mkdir "$bench_dir/$name" || exit 8
        bench_spawn "$bench_dir/$name/log" env QUORATE_BIN="$bench_bin" TMPDIR="$bench_dir/$name" \
            tests/bench/failover.sh --case "$name"
        pids[$name]=$bench_pid
    done
    for name in "${!pids[@]}"; do
        wait "${pids[$name]}" || tail -n 20 "$bench_dir/$name/log" "$bench_dir/$name"/n*.log >&2
        bench_forget "${pids[$name]}"
    done
}

bench_machine
cases_run '!=' "$@"
cases_run '=' "$@"
PYTHONPATH=client/python python3 -B tests/bench/failover.py report "$@"
