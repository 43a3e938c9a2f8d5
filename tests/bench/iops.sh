#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Counts the disk requests of one node whose data exceeds its memory, and fails if a count is above
# its limit. The node has a memtable of 2 MiB and 48 MiB of memory.
#   make bench PARTS=iops            steps: restart, scrub, expiry; KEYS='60000 600000' of SIZE=1000 bytes
#   make bench PARTS=iops:throttled  MB=10000 of data file, a tenth of that in memory, IOPS=3000;
#                                    clients run beside each background job for DURATION=20 seconds
#
# It needs root and cgroup v1. The node gets a file system on a loop device, so other programs do not
# disturb the counts, and new cgroups inside the script's own. All are removed at the end.
set -u
[ -n "${IOPS_INSIDE:-}" ] || IOPS_INSIDE=1 exec unshare -nm "$0" "$@"
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

group_of() { echo "/sys/fs/cgroup/$1$(sed -n "s/^[0-9]*:$1://p" /proc/self/cgroup)/quorate-iops.$$"; }
memory=$(group_of memory) blkio=$(group_of blkio) disk=$bench_dir/disk out=$bench_dir/out
size=${SIZE:-1000} settings=() failed=0 pid='' bench_patience=900
export SHIFTED_CLOCKS=$bench_dir/clocks

finish() {
    [ "${#bench_pids[@]}" = 0 ] || bench_kill "${bench_pids[@]}"
    umount "$disk"
    rmdir "$memory" "$blkio"
    bench_end
}
trap finish EXIT
{
    ip link set lo up && mkdir "$disk" "$memory" "$blkio" && truncate -s $((${MB:-10000} * 4))M "$disk.image" &&
        mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 -N 20000 "$disk.image" &&
        mount -o loop,noatime "$disk.image" "$disk" && losetup --direct-io=on "$(findmnt -no SOURCE "$disk")" &&
        cc -D_GNU_SOURCE -shared -fPIC -o "$bench_dir/clocks.so" tests/bench/shifted_clocks.c
} || bench_fail 'cannot create the file system and the cgroups'
device=$(stat -c %Hd:%Ld "$disk")

quorate() { "$bench_bin/quorate" -e 127.0.0.1:7400 "$@"; }
limit() { echo "$1M" >"$memory/memory.limit_in_bytes"; }
evict() { sync -f "$disk" && find "$disk" -type f -exec dd if={} iflag=nocache count=0 status=none \;; }
reads() { awk '{ print $1 }' "/sys/dev/block/$device/stat"; }
requests() { awk '{ print $1 + $5 }' "/sys/dev/block/$device/stat"; }
pages() { awk '{ print int($3 / 8) }' "/sys/dev/block/$device/stat"; }
metric() { curl -s --noproxy '*' 127.0.0.1:7402/metrics | awk -v m="quorate_$1" '$1 == m { print int($2) }'; }

confined() {
    echo $BASHPID >"$memory/cgroup.procs" && echo $BASHPID >"$blkio/cgroup.procs" &&
        LD_PRELOAD=$bench_dir/clocks.so exec "$@"
}

shift_clock() {
    python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("3q", *map(int, sys.argv[1:])))' \
        "$1" "$1" 0 1<>"$SHIFTED_CLOCKS"
}

is_up_or_gone() { [ -s "$bench_dir/ports" ] || ! kill -0 "$pid"; }

start() {
    rm -f "$bench_dir/ports"
    shift_clock 0
    bench_spawn "$bench_dir/log" confined "$bench_bin/quorate-node" --data "$disk/n1" --name n1 \
        --listen 127.0.0.1:7400 --gossip 127.0.0.1:7401 --http 127.0.0.1:7402 --redis 127.0.0.1:6379 \
        --port-file "$bench_dir/ports" --value-max 1M --log-segment 4M --reclaim-min 0 \
        --gossip-profile local "${settings[@]}"
    pid=$bench_pid
    { bench_await is_up_or_gone && kill -0 "$pid"; } || bench_fail 'the node does not start' "$bench_dir/log"
}

serve() { start && bench_await quorate cluster status; }
restart() { bench_stop "$pid" && evict && serve; }

# Sets `answered`. Refused requests do not count.
client() {
    quorate bench --keys "$keys" --value-size "$size" --connections 8 --depth 32 --timeout 60s --warm-up 0 \
        --seed $RANDOM --format json "$@" 2>"$out" | awk -f tests/bench/flat.awk >"$bench_dir/run.flat"
    answered=$(got run latency.all.operations)
}

# create SHARDS MEMORY: an empty node with enough memory to be loaded quickly.
create() {
    [ -z "$pid" ] || bench_kill "$pid"
    rm -rf "$disk/n1"
    limit "${MB:-8000}"
    settings=(--memory "$2")
    start
    { quorate cluster init --nodes 1 --replicas 1 --shards "$1" >"$out" && bench_await quorate cluster status; } ||
        bench_fail 'no cluster' "$bench_dir/log"
}

load() { bench_load -e 127.0.0.1:7400 --value-size "$size" --connections 8 --depth 32 --timeout 60s "$@"; }

# shrink MIB SETTING...: restarts the node with so much memory, and with everything in its place.
shrink() {
    restart
    cluster_dir=$disk
    sleep 2
    bench_await tree_is_calm
    bench_stop "$pid"
    evict
    limit "$1"
    settings=("${@:2}")
    serve
}

# result TITLE EXPRESSION [LIMIT]
result() {
    local value verdict=''
    value=$(calc "$2") || bench_fail "$1: no result" "$out"
    [ -z "${3:-}" ] || [ "$(calc "($value <= $3)" %d)" = 1 ] || verdict=' (exceeded)' failed=1
    row "$1" "$keys" "$value" "${3:-}$verdict"
}

step_restart() {
    local before unsaved=1300 new=5400
    before=$(reads)
    client --bucket none --operations 5000 read
    result 'reads per missing key' "($(reads) - $before) / $answered" 1.5
    client --operations $unsaved write
    before=$(requests)
    bench_stop "$pid"
    result 'requests of a stop, per unsaved key' "($(requests) - $before) / $answered" 0.5
    start
    result 'the same with the next start' "($(requests) - $before) / $answered" 0.8
    shrink 48 "${settings[@]}"
    client --operations $unsaved write
    bench_kill "$pid"
    evict
    start
    result 'blocking reads after a crash, per 100 writes' \
        "100 * $(awk '{ print $12 }' "/proc/$pid/task/$pid/stat") / $answered" 10
    shrink 48 "${settings[@]}"
    before=$(reads)
    load --bucket new --keys $new
    place
    result 'reads per new key' "($(reads) - $before) / $new" 3
    before=$(reads)
    client --operations $new write
    place
    result 'reads per overwrite' "($(reads) - $before) / $answered"
}

# Writes the memtable to the data file, so that the counts include its checkpoint.
place() {
    bench_stop "$pid"
    serve
    sleep 2
    bench_await tree_is_calm
}

# The first scrub starts after an hour. The second jump puts it behind its schedule.
scrub_begin() {
    sleep 1
    shift_clock 3601
    sleep 1
    shift_clock 7000
}

step_scrub() {
    local before began
    restart
    scrub_begin
    before=$(reads) began=$EPOCHREALTIME
    sleep 15
    result 'reads of the scrub, per second' "($(reads) - $before) / ($EPOCHREALTIME - $began)" 120
    [ $(($(reads) - before)) -gt 500 ] || bench_fail 'the scrub does not run'
}

has_caught_up() { [ "$(metric expiry_lag_seconds)" -lt 5 ]; }

# TTLs are up to 4,000 s. The memtable is as small, relative to the data, as the default is at 200 GB.
step_expiry() {
    local before stored
    create 16 1G
    python3 - "$keys" <<'END' || bench_fail 'loading failed'
import random, socket, sys
keys = int(sys.argv[1])
link = socket.create_connection(("127.0.0.1", 6379)).makefile("rwb")
for first in range(0, keys, 250):
    for key in range(first, first + 250):
        ttl = b"%d" % random.randint(1, 4000)
        words = b"SETEX", b"session:%d" % key, ttl, random.randbytes(1000)
        link.write(b"*4\r\n" + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
    link.flush()
    assert all(link.readline() == b"+OK\r\n" for _ in range(250))
END
    shrink 32 --memory 32M --memtable 140K
    sleep 10 # a start reads all expiring keys once
    for _ in {1..100}; do has_caught_up || sleep 3; done
    before=$(pages) stored=$(metric keys)
    sleep 90
    result 'pages read per expired key' "($(pages) - $before) / ($stored - $(metric keys))" 8
    result 'seconds by which expiry is behind' "$(metric expiry_lag_seconds)" 30
}

# ---- a throttled disk ---------------------------------------------------------------------------

# The kernel limits reads and writes separately.
throttle() {
    echo "$device $1" >"$blkio/blkio.throttle.read_iops_device"
    echo "$device $2" >"$blkio/blkio.throttle.write_iops_device"
}

timed() {
    local began=$EPOCHREALTIME
    "${@:2}"
    result "$1, seconds" "$EPOCHREALTIME - $began"
}

# Clients with the default timeout use about a third of the disk.
beside() {
    local before
    before=$(reads)
    client --timeout 2s --rate $((iops / 6)) --duration "$duration" mixed=80
    [ "$answered" != 0 ] || bench_fail "no request was answered beside $1" "$out"
    result "beside $1: failed requests" "$(got run failed)" 0
    result "beside $1: disk reads per second" "($(reads) - $before) / $duration"
}

step_throttled() {
    local mb=${MB:-10000} iops=${IOPS:-3000} duration=${DURATION:-20} before
    keys=$((mb * 1000000 / (size > 2000 ? size : 2 * size)))
    create 256 4G
    load --keys "$keys"
    shrink $((mb / 10)) --memory $((mb / 80))M
    result 'bytes of data file per key' "$(stat -c %s "$disk/n1/tree/data.mdb") / $keys"
    client --operations $((keys / 50)) read # loads the branch pages
    throttle "$iops" "$iops"
    client --duration "$duration" read
    result 'gets per second' "$(got run rate)"
    scrub_begin
    client --duration "$duration" read
    result 'gets per second beside the scrub' "$(got run rate)"
    throttle $((iops / 2)) $((iops / 2))
    beside 'no job but the scrub'
    client --duration "$duration" write
    before=$(requests)
    client --duration $((3 * duration)) write
    result 'overwrites per second' "$(got run rate)"
    result 'requests per overwrite' "($(requests) - $before) / $answered"
    timed stop bench_stop "$pid"
    timed start serve
    beside 'the checkpoint after a start'
    client --duration "$duration" write
    bench_kill "$pid"
    evict
    timed 'cold start after a crash' serve
    throttled_jobs
}

throttled_jobs() {
    bench_spawn /dev/null "$bench_bin/quorate" -e 127.0.0.1:7400 dump --timeout 60s
    beside 'a dump'
    bench_kill "$bench_pid"
    bench_spawn /dev/null "$bench_bin/quorate" -e 127.0.0.1:7400 compact
    beside 'a compaction'
    bench_stop "$bench_pid" "$pid"
    rm -r "$disk/n1/index"
    serve
    beside 'an index rebuild'
    bench_spawn "$bench_dir/n2.log" "$bench_bin/quorate-node" --data "$bench_dir/n2" --name n2 --memory 256M \
        --listen 127.0.0.1:7410 --gossip 127.0.0.1:7411 --peer 127.0.0.1:0 --join 127.0.0.1:7401 \
        --value-max 1M --gossip-profile local
    { bench_await quorate cluster plan join n2 && quorate cluster plan commit; } >"$out" 2>&1 ||
        bench_fail 'n2 cannot join' "$out"
    duration=$((3 * duration))
    beside 'a join and that rebuild'
}

say "$(bench_machine)"
say
head_row measure keys result limit
if [ "${PARTS:-}" = throttled ]; then
    step_throttled
    exit $failed
fi
for keys in ${KEYS:-60000 600000}; do
    loaded=''
    for part in ${PARTS:-restart scrub expiry}; do
        case $part in
        restart | scrub)
            [ -n "$loaded" ] || { create 16 1G && load --keys "$keys" && shrink 48 --memory 32M --memtable 2M; }
            loaded=yes
            ;;
        expiry) loaded='' ;;
        *) bench_fail "PARTS: $part is unknown, or must run alone" ;;
        esac
        "step_$part"
    done
done
[ "$failed" = 0 ]
