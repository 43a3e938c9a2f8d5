#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A session store: what expiry costs, and whether it keeps up. Needs redis-benchmark and curl. Exits
# with 1 if a figure misses its bound. PARTS selects from:
#   costs   CPU time of three nodes per pipelined write, over DURATION (10) seconds: SET, SET EX, and
#           SET EX beside a light reader; the medians of ROUNDS (3), each on a new cluster
#   churn   SET EX at full speed beside that reader, for STEPS (10) of STEP (60) seconds
#   mass    an idle node removes MASS (500000) keys that expire at once
#   sparse  an idle node removes SPARSE (10000) keys among PERMANENT (5000000)
#   steady  only on request: CPU time of SET EX at steady state, to that of release 0.6, whose programs
#           are in the folder PREVIOUS. Both get up to RATE (12000) writes a second for DURATION (120).
# TTL (20) is in seconds. With RESTART=1, the idle node restarts before its keys expire.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

ttl=${TTL:-20} missed=0
settings=(--redis 127.0.0.1:0 --http 127.0.0.1:0 --memory "${MEMORY:-1G}" --gossip-profile lan)
session=(set session:__rand_int__ "$(head -c 150 /dev/urandom | base64 -w0)")

port() { sed -n "s/^$1=.*://p" "$cluster_dir/n${2:-1}.ports"; }
quorate() { "$bench_bin/quorate" -e "127.0.0.1:$(port client)" "$@"; }
metric() { curl -sS "127.0.0.1:$(port http "$1")/metrics" | awk -v name="quorate_$2" '$1 == name { print $2 }'; }
keys() { metric "$1" keys; }
commands() { redis-cli -p "$(port redis)" info stats | awk -F '[:\r]' '/^total_commands/ { print $2 }'; }
now_ms() { date +%s%3N; }
most() { sort -n | tail -n 1; }

cpu_us() {
    local pid
    for pid in "${cluster_pids[@]}"; do cat "/proc/$pid/stat"; done |
        awk -v hz="$(getconf CLK_TCK)" '{ sum += $14 + $15 } END { printf "%.0f\n", sum * 1e6 / hz }'
}

# bound TITLE EXPRESSION CONDITION
bound() {
    awk "BEGIN { x = $2; ok = x $3; printf \"- $1: %.2f (%s $3)\n\", x, ok ? \"holds:\" : \"MISSES\"; exit !ok }" ||
        missed=1
}

sessions_start() {
    cluster_start sessions 3 "${settings[@]}"
    sleep 3
    quorate bench --keys 1000 --load-only read >/dev/null 2>&1 || bench_fail 'cannot load the keys'
    writer=(redis-benchmark -p "$(port redis)" --csv -n 2000000000 -r 2000000000 -c "${CLIENTS:-32}" -P "${DEPTH:-8}")
}

# reader SECONDS: prints its p99 in microseconds.
reader() {
    quorate bench --keys 1000 --rate 500 --connections 6 --warm-up 0 --duration "$1" --format json \
        read 2>/dev/null | awk -f tests/bench/flat.awk | awk '$1 == "latency.all.p99_us" { print $2 }'
}

# interval COMMAND...: sets `rate` and `cost_ns` of the writes while the command runs, and `p99_us`.
interval() {
    local writes cpu began
    writes=$(commands) cpu=$(cpu_us) began=$(now_ms)
    p99_us=$("$@")
    writes=$(($(commands) - writes))
    ((writes > 10)) || bench_fail 'the writer has failed' "$bench_dir/writer"
    rate=$((writes * 1000 / ($(now_ms) - began))) cost_ns=$((($(cpu_us) - cpu) * 1000 / writes))
}

# redis-benchmark exits at the first error reply, which must not end a long measurement.
write_forever() {
    trap 'kill $!; exit' TERM
    while sleep 0.05; do
        "${writer[@]}" "${session[@]}" "$@" &
        wait $!
    done
}

writer_start() { bench_spawn "$bench_dir/writer" write_forever "$@"; }

writer_stop() {
    bench_stop "$bench_pid"
    awk '/^Error/ { count++; last = $0 } END { if (count) print "The writer restarted " count " times. " last }' \
        "$bench_dir/writer"
}

# cost_measure NAME BESIDE ARGUMENT...
cost_measure() {
    sessions_start
    writer_start "${@:3}"
    "$2" 1 >/dev/null
    interval "$2" "${DURATION:-10}"
    writer_stop
    cluster_stop
    echo "$cost_ns" >>"$bench_dir/$1"
    echo "| $1 | $rate | $cost_ns | $p99_us |"
}

median() { sort -n "$bench_dir/$1" | awk '{ at[NR] = $1 } END { print at[int((NR + 1) / 2)] }'; }

costs() {
    printf '\n| Load | Writes/s | CPU ns per write | Reader p99, us |\n|---|---:|---:|---:|\n'
    for _ in $(seq "${ROUNDS:-3}"); do
        cost_measure SET sleep
        cost_measure 'SET EX' sleep ex "$ttl"
        cost_measure 'SET EX and reader' reader ex "$ttl"
    done
    echo
    bound 'SET EX to SET' "$(median 'SET EX') / $(median SET)" '<= 1.3'
    bound 'SET EX with to without the reader' "$(median 'SET EX and reader') / $(median 'SET EX')" '<= 1.3'
}

# The keys that are alive are those that were written in the last `ttl` seconds of a step.
churn() {
    local step=${STEP:-60} steps=${STEPS:-10} i n live stored rates=() percents=() disks=() memories=()
    ((step >= ttl && steps >= 2)) || bench_fail 'churn needs two STEPS, and a STEP of at least the TTL'
    printf '\n| Step | Writes/s | CPU ns per write | Reader p99, us | Live | Stored | Memory, MiB | Disk of n1, MiB |\n'
    echo '|---:|---:|---:|---:|---:|---:|---:|---|'
    sessions_start
    writer_start ex "$ttl"
    for ((i = 0; i < steps; i++)); do
        (sleep $((step - ttl)) && commands >"$bench_dir/expired") &
        interval reader "$step"
        wait $!
        live=$(($(commands) - $(<"$bench_dir/expired"))) stored=$(for n in 1 2 3; do keys "$n"; done | most)
        rates+=("$rate") percents+=($((100 * stored / live)))
        memories+=($(($(bench_memory "${cluster_pids[@]}" | most) / 1024)))
        disks+=("$(du -sm "$cluster_dir/n1" 2>/dev/null | cut -f 1)")
        echo "| $((i + 1)) | $rate | $cost_ns | $p99_us | $live | $stored | ${memories[i]} | ${disks[i]}:" \
            "$(cd "$cluster_dir/n1" && du -sm tree log index feed 2>/dev/null | xargs) |"
    done
    echo
    writer_stop
    grep -hiE 'warn|alarm' "$cluster_dir"/n?.log | tail -n 5
    cluster_stop
    bound 'Stored to live keys, at most' "$(peak "${percents[@]}") / 100" '< 2'
    bound 'Last rate to second rate' "${rates[-1]} / ${rates[1]}" '>= 0.8'
    bound 'Peak disk to that of the first half' "$(peak "${disks[@]}") / $(peak "${disks[@]:0:steps/2}")" '<= 1.2'
    bound 'Peak memory to that of the first half' "$(peak "${memories[@]}") / $(peak "${memories[@]:0:steps/2}")" '<= 1.2'
}

peak() { printf '%s\n' "$@" | most; }

steady() {
    local names=(previous current) folders=("${PREVIOUS:-}" "$bench_bin") clusters=() figures i
    [ -x "${folders[0]}/quorate-node" ] || bench_fail 'set PREVIOUS to the folder with the programs of release 0.6'
    for i in 0 1; do
        bench_bin=${folders[i]} cluster_start "${names[i]}" 3 "${settings[@]}"
        clusters+=("$(port redis) ${cluster_pids[*]}")
    done
    read -ra figures < <(python3 tests/bench/expiry.py "${RATE:-12000}" "$ttl" "${DURATION:-120}" "${clusters[@]}") ||
        bench_fail 'the writer has failed'
    printf '\n| Release | Writes/s | CPU ns per write | Stored | Checkpoints of n1 |\n|---|---:|---:|---:|---:|\n'
    for i in 0 1; do
        cluster_dir=$bench_dir/${names[i]}
        echo "| ${names[i]} | ${figures[0]} | ${figures[i + 1]} | $(keys 1) | $(metric 1 checkpoints_total) |"
    done
    echo
    bench_kill "${bench_pids[@]}"
    bound 'SET EX at steady state to 0.6' "${figures[2]} / ${figures[1]}" '<= 0.9'
}

# load PREFIX COUNT [MEMBERS]
load() {
    seq -f "{\"key\":\"$1%.0f\",\"value\":\"v\"${3:-}}" "$2" >"$bench_dir/keys.json"
    quorate load "$bench_dir/keys.json" >"$bench_dir/load" 2>&1 || bench_fail 'cannot load' "$bench_dir/load"
}

# removal EXPIRING PERMANENT SECONDS
removal() {
    local deadline cpu left cluster_init=(--replicas 1)
    cluster_start idle 1 "${settings[@]}"
    (($2 == 0)) || load permanent "$2"
    deadline=$(($(now_ms) + ttl * 1000 + $1 / 20))
    load session "$1" ",\"expires_ms\":$deadline"
    if [ "${RESTART:-}" ]; then
        bench_stop "${cluster_pids[@]}"
        rm "$cluster_dir/n1.ports"
        cluster_pids=()
        cluster_add "${settings[@]}"
    fi
    (($(keys 1) == $1 + $2 && $(now_ms) < deadline)) || bench_fail 'the keys were not loaded in time: raise TTL'
    while (($(now_ms) < deadline - 500)); do sleep 0.4; done
    cpu=$(cpu_us)
    while left=$(($(keys 1) - $2)) && ((left && $(now_ms) <= deadline + $3 * 1000)); do sleep 0.25; done
    bound "Seconds to remove $(($1 - left)) of $1 keys among $2, with $((($(cpu_us) - cpu) / 1000)) ms of CPU" \
        "$(($(now_ms) - deadline)) / 1000" "<= $3"
    cluster_stop
}

bench_machine
for part in ${PARTS:-costs churn mass sparse}; do
    case $part in
    costs) costs ;;
    churn) churn ;;
    steady) steady ;;
    mass) removal "${MASS:-500000}" 0 20 ;;
    sparse) removal "${SPARSE:-10000}" "${PERMANENT:-5000000}" 60 ;;
    *) bench_fail "there is no part $part" ;;
    esac
done
((missed == 0))
