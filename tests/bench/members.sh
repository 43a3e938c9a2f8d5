#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What a write to a large set or hash costs, beside a write to a key of its own: three nodes, all keys in
# one shard. Needs redis-benchmark. The sets and hashes have MEMBERS members, more or less, and there are
# as many single keys. Checkpoints slow down some of the runs, whichever: so each round begins with another
# command, and medians are told.
#   make bench PARTS=members    MEMBERS=100000, ROUNDS=9, REQUESTS=10000 a run, CONNECTIONS=64
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

members=${MEMBERS:-100000} rounds=${ROUNDS:-9} requests=${REQUESTS:-10000}
command -v redis-benchmark >/dev/null || bench_fail 'redis-benchmark is not installed (redis-tools)'

# rate REQUESTS COMMAND...: __rand_int__ is one of twice as many as there are members.
rate() {
    local count=$1
    shift
    redis-benchmark -h 127.0.0.1 -p "$port" -c "${CONNECTIONS:-64}" -n "$count" -r $((members * 2)) \
        --csv "$@" 2>/dev/null | tail -n 1 | awk -F '","' '{ print $2 }'
}

# Hundredths of a second of processor time that the nodes have used.
used() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        sed 's/.*) //' "/proc/$pid/stat"
    done | awk '{ sum += $12 + $13 } END { print sum }'
}

# measure COMMAND...: its rate, and the nodes' processor time for a request in microseconds.
measure() {
    local before
    before=$(used)
    rate "$requests" "$@"
    awk -v a="$before" -v b="$(used)" -v n="$requests" 'BEGIN { print (b - a) * 10000 / n }'
}

# median WORK FIELD
median() {
    cut -d ' ' -f "$2" "$bench_dir/$1" | sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'
}

cluster_start members 3 --redis 127.0.0.1:0
port=$(sed -n 's/^redis=.*://p' "$cluster_dir/n1.ports")

works=(SET SADD SREM HSET HINCRBY)
declare -A commands=([SET]='SET {t}key:__rand_int__ x' [SADD]='SADD {t}set m:__rand_int__'
    [SREM]='SREM {t}set m:__rand_int__' [HSET]='HSET {t}hash f:__rand_int__ x'
    [HINCRBY]='HINCRBY {t}counts f:__rand_int__ 1')
for work in SET SADD HSET HINCRBY; do
    read -ra command <<<"${commands[$work]}"
    rate $((members * 7 / 5)) "${command[@]}" >/dev/null # drawn so often, half of them are met
done

for ((round = 0; round < rounds; round++)); do
    progress "round $((round + 1)) of $rounds"
    for ((i = 0; i < ${#works[@]}; i++)); do
        work=${works[(round + i) % ${#works[@]}]}
        read -ra command <<<"${commands[$work]}"
        measure "${command[@]}" | paste -s -d ' ' >>"$bench_dir/$work"
    done
done
for work in "${works[@]}"; do
    echo "$work $(median "$work" 1) $(median "$work" 2)"
done >"$bench_dir/medians"
say "$(awk 'NR == 1 { rate = $2; time = $3 }
    { printf "%-7s %6.0f/s, %.2f of SET; the nodes need %.0f us for one, %.2f of SET\n",
          $1, $2, $2 / rate, $3, $3 / time }' "$bench_dir/medians")"
