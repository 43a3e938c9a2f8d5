#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Reads, writes and disk space with more data than memory, beside fio, and beside Kvrocks if that is on the PATH.
#   make bench PARTS=uncached  NODES=1, LIMIT=192 MiB for each, DURATION=5 seconds for each of WORKS='read hot b a write'
#   SETS='KEYS:BYTES ...' random values of that size; KEYS:json takes apt's package index as JSON documents
#   BASE=DIR              also measures the older quorate-node in DIR
#   WORKS=space           measures only disk space and the cost of compactions, without a memory limit or fio;
#                         its last phase has OVERWRITES writes, by default two per key
#
# Each server runs in a new memory cgroup inside this script's own. Where that is not permitted,
# cache_limit.c evicts the nodes' pages instead, and Kvrocks is left out. Both stores sync their log.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

WORKS=${WORKS:-${PARTS:-}}

nodes=${NODES:-1} limit=${LIMIT:-192} duration=${DURATION:-5} own_bin=$bench_bin fio_rate=''
memory=$((limit / 3)) # for a server's own buffers; the rest is page cache
group=/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup) knob=memory.limit_in_bytes
[ -d "$group" ] || group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup) knob=memory.max
group+=/quorate-uncached.$$
trap 'bench_end; rmdir "$group".* 2>/dev/null' EXIT

# confine NUMBER: limits the memory of the next server, and fails if it is not by a cgroup.
confine() {
    cluster_wrap=(env "LD_PRELOAD=$bench_programs/cache_limit.so" "CACHE_LIMIT_MIB=$((limit - memory))")
    { mkdir -p "$group.$1" && [ -e "$group.$1/$knob" ] && echo "${limit}M" >"$group.$1/$knob"; } 2>/dev/null || return
    # shellcheck disable=SC2016
    cluster_wrap=(sh -c 'echo $$ >"$0" && exec "$@"' "$group.$1/cgroup.procs")
}

client() {
    "$own_bin/quorate" bench --format json --endpoint "$cluster_endpoints" --protocol "$protocol" \
        --timeout 1m --warm-up 0 "$@"
}

# Parses `set`. Sets `values`, the options of a client, and `data_bytes`, the size of all keys and values.
values_choose() {
    [[ $set =~ ^([1-9][0-9]*):([1-9][0-9]*|json)$ ]] || bench_fail "SETS: $set is not KEYS:BYTES or KEYS:json"
    keys=${BASH_REMATCH[1]} kind=${BASH_REMATCH[2]}
    if [ "$kind" != json ]; then
        values=(--value-size "$kind") data_bytes=$((keys * (16 + kind)))
        return
    fi
    apt-cache dumpavail | python3 -c '
import json, sys
for package in sys.stdin.read().replace("\n ", " ").strip().split("\n\n"):
    print(json.dumps(dict(line.split(": ", 1) for line in package.split("\n")), separators=(",", ":")))
' >"$bench_dir/documents" || bench_fail 'there is no package index: run apt-get update'
    values=(--values-from "$bench_dir/documents")
    data_bytes=$(wc -lc <"$bench_dir/documents" | awk -v n="$keys" '{ printf "%.0f", n * (16 + $2 / $1 - 1) }')
}

load() {
    progress 'loading'
    client --keys "$keys" "${values[@]}" --depth 16 --load-only write "$@" >"$bench_dir/load.out" 2>&1 ||
        bench_fail 'loading failed' "$bench_dir/load.out"
}

# Stops the servers and evicts their files.
evict() {
    bench_stop "${cluster_pids[@]}"
    find "$cluster_dir" -type f -exec dd if={} iflag=nocache count=0 status=none \;
}

is_copying() { compgen -G "$cluster_dir/*/tree/data.mdb-new" >/dev/null; }

# Waits up to a minute for an automatic compaction to begin.
copy_await() {
    local end=$((SECONDS + 60))
    progress 'settling'
    until is_copying || [ $SECONDS -ge $end ]; do sleep 0.1; done
}

copy_finish() { while is_copying; do sleep 0.1; done; }

# mib PATH: the disk space of a part of the first server's directory.
mib() { du -sm "$cluster_dir/n1/$1" | cut -f 1; }

to_data() { calc "$(mib "$1") * 1048576 / $data_bytes"; }

# The bytes that the servers have read from the disk, and that everybody has written to it.
disk_counts() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        cat "/proc/$pid/io"
    done | awk -v written="$(bench_written)" '/^read_bytes/ { n += $2 } END { printf "%.0f %.0f\n", n, written }'
}

# One connection reads 10 keys while 64 others read all.
hot_reads() {
    client --keys "$keys" --duration "$duration" read >/dev/null &
    client --keys 10 --duration "$duration" --connections 1 read && wait $!
}

# measure STORE PATTERN: a row for each workload. PATTERN matches the data files of the first server.
measure() {
    local work before cells stored seed=0
    for work in ${WORKS:-read hot b a write}; do
        progress "$1: $work"
        before=$(disk_counts)
        if [ "$work" = hot ]; then
            bench_take uncached hot 1 hot_reads
        else
            bench_take uncached "$work" 1 client --keys "$keys" "${values[@]}" --duration "$duration" \
                --seed $((++seed)) "$work"
        fi
        stored=$(find "$cluster_dir/n1" -name "$2" -printf '+%s')
        read -r -a cells < <(echo "$before $(disk_counts) $(cut -f 4-6 "$bench_dir/run.row")" |
            awk -v s="$duration" -v fio="$fio_rate" '{ printf "%.0f %.0f %.0f %.2f %.2f %.1f\n",
                $5, $6, $7, $5 / fio, ($3 - $1) / 4096 / s / $5, ($4 - $2) / 1024 / s / $5 }')
        [ "$work" != hot ] || cells=("${cells[@]:0:3}" '' '' '')
        row "$1" "$work" "${cells[@]}" $((stored >> 20)) "$(calc "$((stored)) / $data_bytes")" "$(mib .)"
    done
    cluster_stop
}

# quorate_run TITLE BIN
quorate_run() {
    local i
    bench_bin=$2 protocol=quorate cluster_wrap=()
    cluster_start uncached "$nodes" --memory 1G
    load --w all
    copy_await
    copy_finish
    evict
    [ -n "$fio_rate" ] ||
        fio_rate=$(fio --name=reads --filename="$cluster_dir/n1/tree/data.mdb" --readonly --rw=randread --bs=4k \
            --direct=1 --ioengine=libaio --iodepth=32 --runtime=3 --time_based --output-format=terse | cut -d ';' -f 8)
    [ "${fio_rate:-0}" -gt 0 ] || bench_fail 'fio failed'
    rm "$cluster_dir"/*.ports
    cluster_pids=() cluster_endpoints=''
    for i in $(seq "$nodes"); do
        confine "$i"
        cluster_add --memory "${memory}M"
    done
    bench_await client --keys 100 --r all --operations 100 read ||
        bench_fail 'the cluster does not return' "$cluster_dir/n1.log"
    sleep 2 # for two seconds after a member appears, a write reads its key first
    measure "$1" data.mdb
}

# phase TITLE COMMAND...: a row for the command, during which another client reads 1,000 keys per second.
phase() {
    local began=$EPOCHREALTIME seconds
    "$own_bin/quorate" bench read --format json --endpoint "$cluster_endpoints" --timeout 1m --warm-up 0 \
        --keys "$keys" --rate 1000 --depth 16 --duration 86400 >"$bench_dir/reads" 2>"$bench_dir/reads.err" &
    bench_pid=$! bench_pids+=("$!")
    "${@:2}" >"$bench_dir/out" || bench_fail "$1 failed" "$bench_dir/out"
    seconds=$(calc "$EPOCHREALTIME - $began" %.1f)
    kill -INT "$bench_pid" || bench_fail 'the reads ended early' "$bench_dir/reads.err"
    wait "$bench_pid"
    bench_forget "$bench_pid"
    bench_take space "$1" 1 cat "$bench_dir/reads"
    row "$set" "$1" "$seconds" "$(calc "$(cut -f 6 "$bench_dir/run.row") / 1000" %.1f)" \
        "$(mib tree)" "$(to_data tree)" "$(mib log)" "$(mib feed)" "$(to_data .)"
}

# space_run SUFFIX BIN. Sizes are those at the end of a phase, so a memtable may still hold some of the data.
space_run() {
    bench_bin=$2 protocol=quorate
    cluster_start space "$nodes" --memory 1G
    phase "load$1" load --w all
    phase "idle$1" copy_await
    ! is_copying || phase "compaction$1" copy_finish
    phase "overwrites$1" client --keys "$keys" "${values[@]}" --depth 16 --seed 1 \
        --operations "${OVERWRITES:-$((2 * keys))}" write
    cluster_stop
}

# kvrocks_start MIB SYNC
kvrocks_start() {
    local port compression=no
    [ "$kind" != json ] || compression=zstd
    port=$("$own_bin/../tests/system/free_port_main") || bench_fail 'there is no free port'
    bench_spawn "$cluster_dir/n1.log" "${cluster_wrap[@]}" kvrocks --dir "$cluster_dir/n1" --bind 127.0.0.1 \
        --port "$port" --workers "${WORKERS:-32}" --rocksdb.write_options.sync "$2" \
        --rocksdb.compression "$compression" --rocksdb.compression_start_level 0 --rocksdb.block_size 4096 \
        --rocksdb.block_cache_size $(($1 / 2)) --rocksdb.write_buffer_size $(($1 / 8)) \
        --rocksdb.wal_ttl_seconds 0 --rocksdb.wal_size_limit_mb 0
    cluster_pids=("$bench_pid") cluster_endpoints=127.0.0.1:$port
    bench_await client --keys 100 --operations 100 read || bench_fail 'Kvrocks does not start' "$cluster_dir/n1.log"
}

# shellcheck disable=SC2317 # bench_await calls it
kvrocks_is_calm() {
    ! find "$cluster_dir" -name '*.sst' -newermt '-2 seconds' | grep -q .
}

# The middle start replays the log of the load, which would not fit into the memory limit.
kvrocks_run() {
    protocol=redis cluster_wrap=()
    mkdir "$cluster_dir"
    kvrocks_start 512 no
    load
    evict
    kvrocks_start 512 no
    bench_await kvrocks_is_calm
    keys=1 load
    evict
    confine 1
    kvrocks_start "$memory" yes
    measure Kvrocks '*.sst'
}

[ "$nodes" -ge 3 ] || cluster_init=(--replicas "$nodes")
say "$(bench_machine)"
if [ "${WORKS:-}" = space ]; then
    say
    head_row set phase seconds 'read p99 ms' 'data file MiB' 'to the data' 'log MiB' 'change log MiB' \
        'directory to the data'
    for set in ${SETS:-1000000:100 200000:1000 318000:json}; do
        values_choose
        space_run '' "$own_bin"
        [ -z "${BASE:-}" ] || space_run ', older' "$BASE"
    done
    exit
fi
command -v fio >/dev/null || bench_fail 'fio is missing: install the package fio'
confine 1 || say 'No memory cgroup can be created: pages are evicted instead, and Kvrocks is left out.'
for set in ${SETS:-650000:1000 5000000:100 318000:json}; do
    values_choose
    say $'\n'"$set: $((data_bytes >> 20)) MiB of keys and values; each server has $limit MiB."$'\n'
    head_row store workload rate/s 'p50 us' 'p99 us' 'to fio' 'pages read each' 'KiB written each' \
        'data files MiB' 'to the data' 'directory MiB'
    quorate_run quorate "$own_bin"
    [ -z "${BASE:-}" ] || quorate_run 'older quorate' "$BASE"
    if [ "$nodes" = 1 ] && command -v kvrocks >/dev/null && confine 1; then
        kvrocks_run
    fi
done
say $'\n'"fio reads $fio_rate random blocks of 4 KiB per second at queue depth 32."
