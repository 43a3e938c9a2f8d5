#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Prints the instructions that three nodes execute together for one pipelined request, counted by
# callgrind: strings, counters and hashes through the Redis port, and native gets and puts. Needs valgrind and
# redis-benchmark. Compare only builds with the same LTO setting.
# Periodic background work is counted too. Many connections and few shards keep its share small.
#   tests/bench/instructions.sh [QUORATE-NODE]      REQUESTS=20000
# ONLY is a regular expression that selects rows. PROFILES names a folder for callgrind's files.
set -u
cd "$(dirname "$0")/../.." || exit 1
export QUORATE_BIN=${QUORATE_BIN:-$PWD/build/release/bin}
binary=${1:-$QUORATE_BIN/quorate-node} requests=${REQUESTS:-20000}
TMPDIR=$(mktemp -d)

fail() {
    echo "$1" >&2
    exit 1
}

# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
trap 'nodes_end; rm -rf "$TMPDIR"' EXIT

# shellcheck disable=SC2317 # node_start calls it
counted() {
    exec valgrind -q --tool=callgrind --callgrind-out-file="$TMPDIR/counts.%p" "$binary" "$@"
}

redis() {
    redis-benchmark -h 127.0.0.1 -p "$port" -c 16 -P 16 -n "$requests" -r 500 -q "$@" >"$TMPDIR/bench" 2>&1 ||
        fail "redis-benchmark $* failed: $(tail -c 200 "$TMPDIR/bench")"
}

native() {
    "$QUORATE_BIN/quorate" bench --connections 16 --depth 16 --operations "$requests" --keys 500 \
        --warm-up 0 --timeout 30s "$@" >"$TMPDIR/bench" 2>&1 || fail "bench $* failed: $(cat "$TMPDIR/bench")"
}

# Valgrind translates code when it first runs, so the first requests may time out.
load() {
    for _ in {1..10}; do
        (requests=32 redis -c 1 "$@") 2>/dev/null && break
    done
    requests=2500 redis -c 2 "$@"
}

# Sends a command to callgrind in each node.
control() {
    local pid
    for pid in "${node_pids[@]}"; do
        vgdb --pid="$pid" "$1" >/dev/null 2>&1 || fail "vgdb $1 failed"
    done
}

# measure NAME COMMAND...
measure() {
    [[ $1 =~ ${ONLY:-.} ]] || return 0
    control zero
    "${@:2}"
    control dump
    awk -v name="$1" -v n="$requests" '/^summary:/ { sum += $2 } END { printf "%s %d\n", name, sum / n }' \
        "$TMPDIR"/counts.*.*
    [ -z "${PROFILES:-}" ] || install -D -t "$PROFILES/$1" "$TMPDIR"/counts.*.*
    rm "$TMPDIR"/counts.*.*
}

for n in 1 2 3; do
    node_start "$n" counted --redis 127.0.0.1:0
done
nodes_found 16
port=$(sed -n 's/^redis=.*://p' "$TMPDIR/ports1")
sleep 5 # for two seconds after a member appears, a write reads its key first
load SET key:__rand_int__ value
native --load-only write
measure GET redis GET key:__rand_int__
measure get-r1 native --r 1 read
measure get-r2 native --r 2 read
measure SET redis SET key:__rand_int__ value
[[ ! INCR =~ ${ONLY:-.} ]] || load INCR counter:__rand_int__
measure INCR redis INCR counter:__rand_int__
measure put native write

# A YCSB record is a hash of ten fields of 100 bytes.
value=$(printf 'x%099d' 0) fields=() requests=$((requests / 4))
for n in {0..9}; do
    fields+=("field$n" "$value")
done
[[ HGETALL =~ ${ONLY:-.} || HMSET =~ ${ONLY:-.} ]] || exit 0
requests=150 redis -c 2 -P 1 -r 30 HMSET hash:__rand_int__ "${fields[@]}"
measure HGETALL redis -c 2 -r 30 HGETALL hash:__rand_int__
measure HMSET redis -c 4 -r 30 HMSET hash:__rand_int__ field3 "$value"
