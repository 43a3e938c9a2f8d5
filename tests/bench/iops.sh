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
blocking() { awk '{ print $12 }' "/proc/$pid/task/$pid/stat"; } # major faults of the event loop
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
    settings=(--memory "$2" --reclaim-min 1000G) # unlike 0, this ends the pacing of an idle checkpoint
    start
    { quorate cluster init --nodes 1 --replicas 1 --shards "$1" >"$out" && bench_await quorate cluster status; } ||
        bench_fail 'no cluster' "$bench_dir/log"
}

load() { bench_load -e 127.0.0.1:7400 --value-size "$size" --connections 8 --depth 32 --timeout 60s "$@"; }

# A start loads the spool into the memtable, and its first checkpoint empties both.
is_placed() { [ "$(metric checkpoints_total)" -gt 0 ] || [ "$(metric memory_bytes)" -lt 200000 ]; }

# shrink MIB SETTING...: restarts the node with so much memory, and with everything in its place.
shrink() {
    restart
    bench_await is_placed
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
    result 'blocking reads after a crash, per 100 writes' "100 * $(blocking) / $answered" 10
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
    bench_await is_placed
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

# predicted TITLE EXPRESSION LOW [HIGH]: docs/guide/size.md must be right within a factor of 1.5.
predicted() {
    local value low high verdict=''
    { value=$(calc "$2") && low=$(calc "($3) / 1.5") && high=$(calc "(${4:-$3}) * 1.5"); } ||
        bench_fail "$1: no result" "$out"
    [ "$(calc "($low <= $value && $value <= $high)" %d)" = 1 ] || verdict=' (missed)' failed=1
    row "$1" "$keys" "$value" "$low to $high$verdict"
}

# timed TITLE REQUESTS COMMAND...: the command needs up to so many reads, or so many writes.
timed() {
    local began=$EPOCHREALTIME
    "${@:3}"
    predicted "$1, seconds" "$EPOCHREALTIME - $began" 0 "($2) / ($iops / 2)"
}

# Clients with the default timeout use about a third of the disk.
beside() {
    local before
    before=$(reads)
    client --timeout 2s --rate $((iops / 6)) --duration "$duration" mixed=80
    [ "$answered" != 0 ] || bench_fail "no request was answered beside $1" "$out"
    result "beside $1: failed requests" "$(got run failed)" 0
    result "beside $1: slowest request, ms" "$(got run latency.all.max_us) / 1000"
    result "beside $1: disk reads per second" "($(reads) - $before) / $duration"
}

# beside_command TITLE ARGUMENT...
beside_command() {
    bench_spawn "$bench_dir/job" "$bench_bin/quorate" -e 127.0.0.1:7400 "${@:2}"
    beside "$1"
    kill -0 "$bench_pid" || bench_fail "$1 has ended" "$bench_dir/job"
    bench_kill "$bench_pid"
}

throttled_reads() {
    local before
    predicted 'bytes of data file per key' "$(stat -c %s "$disk/n1/tree/data.mdb") / $keys" \
        "1.6 * ($size + 82)" "1.9 * ($size + 82)"
    client --operations $((keys / 50)) read # loads the branch pages
    throttle "$iops" "$iops"
    client --duration "$duration" read
    predicted 'gets per second' "$(got run rate)" "$iops"
    before=$(reads)
    client --bucket none --operations 20000 read
    predicted 'reads per missing key' "($(reads) - $before) / $answered" 0 0.1
    before=$(reads)
    quorate dump --timeout 60s 2>/dev/null | head -n $((keys / 100)) >/dev/null
    predicted 'reads of a dump, per 4 KiB' \
        "($(reads) - $before) * 100 * 4096 / $(stat -c %s "$disk/n1/tree/data.mdb")" 1
    scrub_begin
    before=$(reads)
    sleep "$duration"
    result 'reads of the scrub, per second' "($(reads) - $before) / $duration" 120
    client --duration "$duration" read
    predicted 'gets per second beside the scrub' "$(got run rate)" "$iops - 100"
}

throttled_writes() {
    local before unsaved
    quorate watch -b bench --cursor "$bench_dir/cursor" --once >/dev/null || bench_fail 'no feed'
    beside 'no job but the scrub'
    client --duration "$duration" write
    before=$(requests)
    client --duration $((3 * duration)) write
    predicted 'overwrites per second' "$(got run rate)" "$iops / 4" "$iops / 3"
    predicted 'requests per overwrite' "($(requests) - $before) / $answered" 3 4
    unsaved=$(metric memory_bytes)
    timed stop "$unsaved / 4096" bench_stop "$pid"
    evict
    timed 'cold start' "$keys / 1000 + $unsaved / 4096" start
    bench_await quorate cluster status
    beside 'the checkpoint after a start'
    client --duration "$duration" write
    unsaved=$(metric memory_bytes)
    bench_kill "$pid"
    evict
    timed 'cold start after a crash' "$keys / 1000 + $unsaved / 4096 + $unsaved / $size" start
    result 'its blocking reads, per 100 writes' \
        "100 * $(blocking) / $(sed -n 's/.* \([0-9]*\) log records.*/\1/p' "$bench_dir/log")" 10
    bench_await quorate cluster status
}

throttled_jobs() {
    beside_command 'a dump' dump --timeout 60s
    beside_command 'a first backup' backup "$bench_dir/backup" --follow
    # A continuous backup reads the same feed.
    beside_command 'a feed that is behind' watch -b bench --cursor "$bench_dir/cursor"
    grep -q '^{' "$bench_dir/job" || bench_fail 'the feed has no events' "$bench_dir/job"
    bench_spawn /dev/null "$bench_bin/quorate" -e 127.0.0.1:7400 compact
    bench_await test -d "$disk/n1/tree/data.mdb-new" || bench_fail 'no compaction'
    beside 'a compaction'
    bench_stop "$bench_pid" "$pid"
    rm -r "$disk/n1/index"
    serve
    beside 'an index rebuild'
}

has_given_away() { [ "$(metric keys)" -lt $((keys - keys / 128)) ]; }

# The index rebuild and the recompression continue.
throttled_join() {
    bench_spawn "$bench_dir/n2.log" "$bench_bin/quorate-node" --data "$bench_dir/n2" --name n2 --memory 256M \
        --listen 127.0.0.1:7410 --gossip 127.0.0.1:7411 --peer 127.0.0.1:0 --join 127.0.0.1:7401 \
        --value-max 1M --gossip-profile local
    { bench_await quorate cluster plan join n2 && quorate cluster plan commit; } >"$out" 2>&1 ||
        bench_fail 'n2 cannot join' "$out"
    beside 'a join'
    bench_await has_given_away || bench_fail 'no shard has moved' "$bench_dir/n2.log"
    duration=$((3 * duration)) beside 'a join and a purge'
    grep -q 'deleting former shards' "$bench_dir/log" || bench_fail 'there was no purge'
}

# Values that share a random part make the node train a dictionary, whose age then starts the pass.
throttled_recompression() {
    seq -f "%g $(head -c 700 /dev/urandom | base64 -w0)" 5000 >"$bench_dir/values"
    place
    bench_stop "$pid"
    serve
    bench_load -e 127.0.0.1:7400 --bucket text --keys 5000 --values-from "$bench_dir/values" --timeout 60s
    settings+=(--dictionary-age 1s)
    place
    beside 'a recompression'
}

step_throttled() {
    local mb=${MB:-10000} iops=${IOPS:-3000} duration=${DURATION:-20}
    keys=$((mb * 1000000 / (2 * size)))
    create 256 4G
    load --keys "$keys"
    shrink $((mb / 10)) --memory $((mb / 80))M
    throttled_reads
    throttle $((iops / 2)) $((iops / 2))
    throttled_writes
    throttled_jobs
    throttled_recompression
    throttled_join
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
