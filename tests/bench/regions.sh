#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Latency at each consistency level on seven nodes in three regions (eu=3,us=3,ap=1), at a light load
# from a client in us, and the bytes that a write sends across the WAN. Needs root.
#   make bench PARTS=regions    DELAY=40 ms each way, RATE=100 a second, DURATION=10 s, SIZE=1000 bytes
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh
QUORATE_BIN=$bench_bin
# shellcheck source=tests/lib/wan.sh
. tests/lib/wan.sh
trap 'net_end; bench_end' EXIT

rate=${RATE:-100} duration=${DURATION:-10}
shared=(--keys 1000 --value-size "${SIZE:-1000}" --blind overwrite)

# Bytes that the region us has sent to the others, with the headers of TCP and IP.
sent() {
    net_in us cat /sys/class/net/wan2/statistics/tx_bytes
}

# measure WORKLOAD OPTION LEVEL
measure() {
    local before
    before=$(sent)
    wan_in us bench "$1" "$2" "$3" "${shared[@]}" --format json --connections 6 --depth 16 \
        --rate "$rate" --warm-up 1 --duration "$duration" >"$bench_dir/run.json" ||
        bench_fail "$1 at $3 failed" "$bench_dir/run.json"
    awk -f tests/bench/flat.awk "$bench_dir/run.json" |
        awk -v work="$1" -v level="$3" -v bytes=$((($(sent) - before) / (rate * (duration + 1)))) '
            $1 == "latency.all.p50_us" { p50 = $2 } $1 == "latency.all.p99_us" { p99 = $2 }
            END { printf "| %s | `%s` | %.1f | %.1f | %d |\n", work, level, p50 / 1000, p99 / 1000, bytes }'
}

wan_begin "${DELAY:-40}"
wan_found
wan_spread
wan_in us bench write --w all --load-only "${shared[@]}" >"$bench_dir/load.out" 2>&1 ||
    bench_fail 'loading failed' "$bench_dir/load.out"
echo '| Request | Level | Median (ms) | p99 (ms) | WAN bytes sent per request |'
echo '|---|---|---|---|---|'
for level in local quorum; do
    measure read --r $level
done
for level in local quorum each; do
    measure write --w $level
done
