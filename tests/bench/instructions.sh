#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Counts the work of one pipelined request with callgrind: the instructions and messages of all three
# nodes, and the syncs of one. Only messages between nodes count. Needs valgrind and redis-benchmark.
#   tests/bench/instructions.sh [QUORATE-NODE]      PREVIOUS=QUORATE-NODE REQUESTS=12000
# PREVIOUS is a build to compare with, such as the last release. It needs the same compiler and LTO setting.
# ONLY is a regular expression that selects rows. PROFILES names a folder for callgrind's files.
#
# The rows are native gets and puts, Redis commands, and the workloads of applications.sh with USERS=64
# CONNECTIONS=8 KEYS=1000 PLAYERS=5000. Hashes and applications make a quarter of the requests.
# Periodic background work is counted too. Many connections and few shards keep its share small,
# but a busy machine raises it, hedges reads (get-r2 then has over 0.05 messages) and makes requests time out.
# SLOWDOWN=30 prevents most of that: it slows the nodes' clocks about as much as Valgrind slows their work.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
PLAYERS=${PLAYERS:-5000}
# shellcheck source=tests/bench/applications/lib.sh
. tests/bench/applications/lib.sh

declare -A binaries=([current]=${1:-$bench_bin/quorate-node} [previous]=${PREVIOUS:-})
requests=${REQUESTS:-12000} cluster_wrap=(counted) cluster_init=(--shards 16) bench_patience=60

# Succeeds if one of these rows is selected.
wants() { grep -qE -- "${ONLY:-.}" < <(printf '%s\n' "$@"); }

# shellcheck disable=SC2317 # cluster_add calls it
counted() {
    local from_start=yes
    if [ -n "${SLOWDOWN:-}" ]; then # the work and the clocks slow down at the same moment
        export SLOW_TIME=$bench_dir/time LD_PRELOAD=$bench_dir/slow_time.so
        from_start=no
    fi
    exec valgrind -q --tool=callgrind --instr-atstart="$from_start" --compress-strings=no \
        --callgrind-out-file="$cluster_dir/counts.%p" "${binaries[$build]}" "${@:2}"
}

start() {
    head -c 8 /dev/zero >"$bench_dir/time"
    cluster_start nodes 3 --redis 127.0.0.1:0 --gossip-profile lan "$@"
    addresses=$(sed -n 's/^redis=//p' "$cluster_dir"/n?.ports | paste -sd ,)
    bench_await "$bench_bin/quorate" -e "$cluster_endpoints" cluster status ||
        bench_fail 'the cluster does not become healthy' "$cluster_dir/n1.log"
    sleep 5 # for two seconds after a member appears, a write reads its key first
    printf '\1' 1<>"$bench_dir/time"
    control 'instrumentation on'
}

stop() {
    bench_kill "${cluster_pids[@]}"
    rm -r "$cluster_dir"
}

# Sends a command to callgrind in each node.
control() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        vgdb --pid="$pid" "$1" >/dev/null 2>&1 || bench_fail "vgdb $1 failed"
    done
}

# measure NAME COMMAND...
measure() {
    wants "$1" || return 0
    step "$1 on the $build build"
    control zero
    "${@:2}"
    control dump
    # The write-ahead log syncs with pwritev2 and RWF_DSYNC where the file system allows it.
    awk -F '[ =]' -v row="$build $1" -v n="$requests" '
        $1 == "summary:" { instructions += $2 }
        $1 == "fl" { is_inbound = $2 ~ /inbound\.c$/ }
        $1 == "cfn" { called = $2 }
        $1 == "calls" && is_inbound && called == "peer_message_decode" { messages += $2 }
        $1 == "calls" && called ~ /^(fsync|fdatasync|pwritev(64v)?2)$/ { syncs += $2 }
        END { print row, instructions / n, messages / n, syncs / 3 / n }' "$cluster_dir"/counts.*.* >>"$bench_dir/results"
    [ -z "${PROFILES:-}" ] || install -D -t "$PROFILES/$build/$1" "$cluster_dir"/counts.*.*
    rm "$cluster_dir"/counts.*.*
}

# ---- single commands ----------------------------------------------------------------------------

redis() {
    local first=${addresses%%,*}
    redis-benchmark -h 127.0.0.1 -p "${first#*:}" -c 16 -P 16 -n "$requests" -r 500 -q "$@" >"$output" 2>&1 ||
        bench_fail "redis-benchmark $* failed" "$output"
}

native() {
    "$bench_bin/quorate" -e "$cluster_endpoints" bench --connections 16 --depth 16 --operations "$requests" \
        --keys 500 --warm-up 0 --timeout 30s "$@" >"$output" 2>&1 || bench_fail "bench $* failed" "$output"
}

# Valgrind translates code when it first runs, so the first requests may time out.
load() {
    for _ in {1..10}; do
        (requests=32 redis -c 1 "$@") 2>/dev/null && break
    done
    requests=2500 redis -c 2 "$@"
}

# A YCSB record is a hash of ten fields of 100 bytes.
measure_hashes() {
    local n value fields=() requests=$((requests / 4))
    value=$(printf 'x%099d' 0)
    for n in {0..9}; do
        fields+=("field$n" "$value")
    done
    requests=150 redis -c 2 -P 1 -r 30 HMSET hash:__rand_int__ "${fields[@]}"
    measure HGETALL redis -c 2 -r 30 HGETALL hash:__rand_int__
    measure HMSET redis -c 4 -r 30 HMSET hash:__rand_int__ field3 "$value"
}

measure_commands() {
    start
    load SET key:__rand_int__ value
    native --load-only write
    measure GET redis GET key:__rand_int__
    measure get-r1 native --r 1 read
    measure get-r2 native --r 2 read
    measure SET redis SET key:__rand_int__ value
    ! wants INCR || load INCR counter:__rand_int__
    measure INCR redis INCR counter:__rand_int__
    measure put native write
    ! wants HGETALL HMSET || measure_hashes
    stop
}

# ---- applications -------------------------------------------------------------------------------

# generate REQUESTS: sets failed.
generate() {
    { echo "$1" >&"$commands" && read -r -u "$replies" failed; } || bench_fail "$app failed" "$output"
}

measure_application() {
    local commands replies failed keys=${KEYS:-1000} requests=$((requests / 4))
    coproc "$generator" -counted -users "${USERS:-64}" -connections "${CONNECTIONS:-8}" -keys "$keys" \
        -players "$players" "$addresses" "$app" 2>"$output"
    replies=${COPROC[0]} commands=${COPROC[1]}
    generate 8             # lets Valgrind translate the code
    generate $((2 * keys)) # creates most keys
    measure "$app" generate "$requests"
    [ "$failed" = 0 ] || bench_fail "$failed requests of $app failed; on a busy machine, set SLOWDOWN" "$output"
    exec {commands}>&-
    wait $!
}

measure_applications() {
    generator_build
    start --redis-cluster yes
    for app in $apps; do
        ! wants "$app" || measure_application
    done
    stop
}

[ -z "${SLOWDOWN:-}" ] ||
    "${CC:-cc}" -D_GNU_SOURCE -O2 -shared -fPIC -o "$bench_dir/slow_time.so" tests/bench/slow_time.c || exit 8
for build in ${PREVIOUS:+previous} current; do
    [ -x "${binaries[$build]}" ] || bench_fail "${binaries[$build]} is not a program"
    ! wants GET get-r1 get-r2 SET INCR put HGETALL HMSET || measure_commands
    ! wants sessions limiter leaderboard transfers || measure_applications
done
[ -s "$bench_dir/results" ] || bench_fail "no row matches ONLY=${ONLY:-}"
head_row Request Instructions Messages 'Syncs per node' \
    ${PREVIOUS:+'Previous: instructions' Messages 'Syncs per node' 'Ratio of instructions'}
awk '{ cells = sprintf(" %d | %.2f | %.3f |", $3, $4, $5) }
    $1 == "previous" { before[$2] = cells; instructions[$2] = $3; next }
    $2 in before { cells = cells before[$2] sprintf(" %.2f |", $3 / instructions[$2]) }
    { print "| " $2 " |" cells }' "$bench_dir/results"
