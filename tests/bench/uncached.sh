#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Data larger than memory. Each node gets a quarter of its data file's size: --memory 64M, and the rest
# as page cache, which cache_limit.c enforces by eviction. fio measures the disk for comparison.
#   make bench-uncached         NODES=3, KEYS=300000, SIZE=1000, DURATION=5 seconds for each workload
#   BASE=DIR                    first measures the older quorate-node in DIR, on the same data
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

nodes=${NODES:-3} keys=${KEYS:-300000} duration=${DURATION:-5} memory_mib=64
own_bin=$bench_bin device=/sys/dev/block/$(stat -c %Hd:%Ld "$bench_dir")/stat
command -v fio >/dev/null || bench_fail 'fio is missing: install the package fio'
[ -r "$device" ] || bench_fail "$bench_dir is not on a block device: set BENCH_DIR"

client() {
    "$own_bin/quorate" bench --format json --endpoint "$cluster_endpoints" --timeout 20s \
        --value-size "${SIZE:-1000}" "$@"
}

# restart BIN: the same nodes with less memory.
restart() {
    local i
    bench_stop "${cluster_pids[@]}"
    rm "$cluster_dir"/*.ports
    bench_bin=$1 cluster_pids=() cluster_endpoints=''
    cluster_wrap=(env "LD_PRELOAD=$bench_programs/cache_limit.so" "CACHE_LIMIT_MIB=$cache_mib")
    for i in $(seq "$nodes"); do
        cluster_add --memory "${memory_mib}M"
    done
    bench_await client --keys 100 --r all --warm-up 0 --operations 100 read ||
        bench_fail 'the cluster does not return' "$cluster_dir/n1.log"
    sleep 2 # for two seconds after a member appears, a write reads its key first
}

# The time, the completed reads of the device, and the milliseconds that they took together.
disk_counts() {
    echo "$EPOCHREALTIME $(awk '{ print $1, $4 }' "$device")"
}

# measure TITLE COMMAND...: a row of the table.
measure() {
    local title=$1 before disk p50 p99
    shift
    progress "$title"
    before=$(disk_counts)
    bench_take uncached "$title" 1 "$@"
    read -r -a disk < <(echo "$before $(disk_counts)" | awk -v fio="$fio_rate" '{ s = $4 - $1
        printf "%.0f %.2f %.1f\n", ($5 - $2) / s, ($5 - $2) / s / fio, ($6 - $3) / s / 1000 }')
    read -r p50 p99 < <(cut -f 5,6 "$bench_dir/run.row")
    row "$title" "$(calc "$bench_rate" %.0f)" "$(calc "$p50" %.0f)" "$(calc "$p99" %.0f)" "${disk[@]}"
}

# hot_beside KEYS: one connection reads 10 keys while 64 others read this many.
hot_beside() {
    client --keys "$1" --r 1 --warm-up 0 --duration "$(calc "$duration + 1")" read >/dev/null &
    client --keys 10 --r 1 --warm-up 0.5 --duration "$duration" --connections 1 read && wait $!
}

# table TITLE BIN
table() {
    local work all=(--keys "$keys" --warm-up 0.5 --duration "$duration")
    restart "$2"
    say
    head_row "$1" rate/s 'p50 us' 'p99 us' 'disk reads/s' 'to fio' 'reads in flight'
    measure 'Uniform reads, R=1' client "${all[@]}" --r 1 read
    measure '10 hot keys beside those' hot_beside "$keys"
    measure '10 hot keys beside cached reads' hot_beside 100
    measure 'Uniform reads, R=1, 64x4' client "${all[@]}" --r 1 --depth 4 read
    for work in c b a; do
        measure "YCSB ${work^^}" client "${all[@]}" "$work"
    done
}

progress 'loading'
[ "$nodes" -ge 3 ] || cluster_init=(--replicas "$nodes")
bench_bin=${BASE:-$own_bin}
cluster_start uncached "$nodes" --memory 1G
client --keys "$keys" --depth 4 --w all --load-only write >"$bench_dir/load.out" 2>&1 ||
    bench_fail 'loading failed' "$bench_dir/load.out"
bench_stop "${cluster_pids[@]}"

file=$cluster_dir/n1/tree/data.mdb
file_mib=$(($(stat -c %s "$file") >> 20))
cache_mib=$((file_mib / 4 - memory_mib))
[ "$cache_mib" -ge 8 ] || bench_fail "a data file of $file_mib MiB is too small: raise KEYS"
fio_rate=$(fio --name=reads --filename="$file" --readonly --rw=randread --bs=4k --direct=1 \
    --ioengine=libaio --iodepth=32 --runtime=3 --time_based --output-format=terse | cut -d ';' -f 8)
[ "${fio_rate:-0}" -gt 0 ] || bench_fail 'fio failed'
say "$nodes nodes, each with a data file of $file_mib MiB, --memory ${memory_mib}M and $cache_mib MiB of page cache."
say "fio reads $fio_rate random blocks of 4 KiB per second at queue depth 32."
[ -z "${BASE:-}" ] || table 'Older version' "$BASE"
table 'Workload' "$own_bin"
