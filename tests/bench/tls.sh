#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What TLS costs. Reads and writes of two clusters take turns, one with TLS everywhere and one without;
# then reads at a fixed rate, without and with 10,000 handshakes within 30 seconds beside them.
#   make bench PARTS=tls        ROUNDS=5, DURATION=5 seconds each, SHAPE=64x16, SIZE=100, KEYS=100000,
#                               steps: read, write, handshakes
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

rounds=${ROUNDS:-5} duration=${DURATION:-5} shape=${SHAPE:-64x16}
shared=(--keys "${KEYS:-100000}" --value-size "${SIZE:-100}" --warm-up 1)
parts=${PARTS:-read write handshakes}
ca=$bench_dir/ca.crt
for part in $parts; do
    [[ $part =~ ^(read|write|handshakes)$ ]] ||
        bench_fail "PARTS: there is no $part: take read, write or handshakes"
done

with_tls() {
    QUORATE_TLS_CA=$ca QUORATE_TLS_CERT=$bench_dir/n.pem "$@"
}

# rate_of WORK ENDPOINTS
rate_of() {
    bench_run tls "$1" 1 --workload "$1" --endpoint "$2" "${shared[@]}" --duration "$duration" \
        --connections "${shape%x*}" --depth "${shape#*x}"
}

median() {
    sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'
}

compare() {
    local work=$1 round rate
    for round in $(seq "$rounds"); do
        progress "$work, round $round of $rounds"
        rate_of "$work" "$plain"
        rate=$bench_rate
        with_tls rate_of "$work" "$sealed"
        awk -v a="$bench_rate" -v b="$rate" 'BEGIN { printf "%.3f %.0f %.0f\n", a / b, a, b }'
    done >"$bench_dir/$work"
    say "$work: $(median <"$bench_dir/$work") of the rate without TLS" \
        "($(cut -d ' ' -f 2 "$bench_dir/$work" | median)/s and" \
        "$(cut -d ' ' -f 3 "$bench_dir/$work" | median)/s); rounds:" \
        "$(cut -d ' ' -f 1 "$bench_dir/$work" | paste -sd ' ')"
}

# How long reads take at 500 a second.
latencies() {
    with_tls "$bench_bin/quorate" bench read --format json -e "$sealed" "${shared[@]}" \
        --connections 8 --depth 8 --rate 500 --duration "$1" >"$bench_dir/run.json" ||
        bench_fail 'reads failed' "$bench_dir/run.json"
    awk -f tests/bench/flat.awk "$bench_dir/run.json" |
        awk '$1 == "latency.all.p99_us" { p99 = $2 } $1 == "latency.all.max_us" { max = $2 }
             END { printf "p99 %.1f ms, longest %.1f ms", p99 / 1000, max / 1000 }'
}

handshakes() {
    say "reads, 500 a second: $(latencies 20)"
    bench_spawn "$bench_dir/shaken" "$bench_programs/shake_main" "${sealed%%,*}" "$ca" 10000 30
    say "the same under handshakes with one of the nodes: $(latencies 25)"
    wait "$bench_pid" || bench_fail 'not all handshakes came about' "$bench_dir/shaken"
    bench_forget "$bench_pid"
    say "$(cat "$bench_dir/shaken")"
}

"$bench_bin/quorate" cert init --dir "$bench_dir" >/dev/null &&
    "$bench_bin/quorate" cert node n 127.0.0.1 --dir "$bench_dir" >/dev/null || exit 8
say "$(bench_machine)"
cluster_start plain 3
plain=$cluster_endpoints
with_tls cluster_start sealed 3 --tls required --tls-ca "$ca" --tls-cert "$bench_dir/n.pem"
sealed=$cluster_endpoints
bench_load -e "$plain" "${shared[@]}"
with_tls bench_load -e "$sealed" "${shared[@]}"
for part in $parts; do
    if [ "$part" = handshakes ]; then handshakes; else compare "$part"; fi
done
