#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Writes to a large data file: one node with one replica of each key, beside RocksDB's db_bench
# (Debian's rocksdb-tools). Each loads the keys in random order and then overwrites random ones.
#   make bench PARTS=large      SETS='KEYS:BYTES:OVERWRITES ...', where BYTES is the size of a value
#
# Both sync their log, with 256 writes in flight or in a batch. RocksDB does not compress, and its
# CPU time includes the compactions that the writes cause. It is a library: it has no network, and a
# write does not read the key first.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

sets=${SETS:-10000:100:1200000 5000000:100:1200000 400000:1024:400000}
command -v db_bench >/dev/null || bench_fail 'db_bench is not installed (rocksdb-tools)'

# CPU time of the node so far, in microseconds.
used_us() { sed 's/.*) //' "/proc/$cluster_watch/stat" | awk '{ printf "%.0f", ($12 + $13) * 1e4 }'; }

# Both set `rate` and `cpu_us`. quorate_run COUNT OPTION...
quorate_run() {
    local before
    before=$(used_us)
    bench_run large write 0 --endpoint "$cluster_endpoints" --workload write --keys "$keys" \
        --value-size "$bytes" --connections 64 --depth 4 --timeout 1m --warm-up 0 "${@:2}"
    until tree_is_calm; do sleep 0.5; done # the CPU time includes the last checkpoint
    rate=$bench_rate cpu_us=$(calc "($(used_us) - $before) / $1" %.1f)
}

# rocksdb_run COUNT BENCHMARK OPTION...
rocksdb_run() {
    local TIMEFORMAT='%U + %S'
    { time db_bench --db="$bench_dir/rocksdb" --benchmarks="$2,waitforcompaction" --num="$keys" \
        --writes="$1" --key_size=20 --value_size="$bytes" --compression_type=none --sync=1 \
        --batch_size=256 "${@:3}" >"$bench_dir/db_bench" 2>&1; } 2>"$bench_dir/time" ||
        bench_fail "db_bench $2" "$bench_dir/db_bench"
    rate=$(sed -n "s|^$2 .* \([0-9]*\) ops/sec.*|\1|p" "$bench_dir/db_bench")
    [ -n "$rate" ] || bench_fail "db_bench $2 reports no rate" "$bench_dir/db_bench"
    cpu_us=$(calc "($(cat "$bench_dir/time")) * 1e6 / $1" %.1f)
}

load_cells() { cells=("$(calc "$rate * $bytes / 1e6" %.1f)" "$cpu_us"); }

say "$(bench_machine)"
say
head_row store keys 'value B' 'load MB/s' 'CPU us' 'overwrites /s' 'CPU us'
cluster_init=(--replicas 1)
for set in $sets; do
    IFS=: read -r keys bytes operations <<<"$set"
    [ -n "$operations" ] || bench_fail "SETS: $set is not KEYS:BYTES:OVERWRITES"
    progress "quorate: $keys keys of $bytes bytes"
    cluster_start large 1
    quorate_run "$keys" --load-only
    load_cells
    quorate_run "$operations" --operations "$operations"
    cluster_stop
    row quorate "$keys" "$bytes" "${cells[@]}" "${rate%.*}" "$cpu_us"

    progress "RocksDB: $keys keys of $bytes bytes"
    rocksdb_run "$keys" filluniquerandom
    load_cells
    rocksdb_run "$operations" overwrite --use_existing_db=1
    rm -rf "$bench_dir/rocksdb"
    row RocksDB "$keys" "$bytes" "${cells[@]}" "$rate" "$cpu_us"
done
