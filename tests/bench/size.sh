#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# One node with more data than its memory limit: writes, a restart after kill -9, a compaction under
# writes, and the join of a second node. Run it at two sizes to see what grows faster than the data.
#   make bench PARTS=size  MB=2000 of values of SIZE=1000 bytes, LIMIT=1024 MiB for each node,
#                       OPERATIONS=200000, RATE=1000 writes per second during compaction and join,
#                       steps: overwrite, insert, absent, restart, compact, join
#
# It needs free disk space of up to four times the data, and permission to create memory cgroups inside
# its own. Pages read are those of the nodes alone, so other users of the disk do not distort them.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

size=${SIZE:-1000} limit=${LIMIT:-1024} operations=${OPERATIONS:-200000}
keys=$((${MB:-2000} * 1000000 / size)) memory=$((limit / 4))M
group=/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup) knob=memory.limit_in_bytes
[ -d "$group" ] || group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup) knob=memory.max
group+=/quorate-size.$$
trap 'bench_end; rmdir "$group".[12] 2>/dev/null' EXIT

# confine NUMBER: the next node runs in this cgroup.
confine() {
    { mkdir "$group.$1" && echo "${limit}M" >"$group.$1/$knob"; } || bench_fail 'cannot limit memory'
    # shellcheck disable=SC2016
    cluster_wrap=(sh -c 'echo $$ >"$0" && exec "$@"' "$group.$1/cgroup.procs")
}

quorate() { "$bench_bin/quorate" -e "${cluster_endpoints%%,*}" --timeout 1m "$@"; }

# Its cost includes the checkpoint that is still running at the end.
client() {
    quorate bench --value-size "$size" --warm-up 0 --depth 2 "$@" || return
    until tree_is_calm; do sleep 0.5; done
}

# The time, and the CPU ticks and bytes read of all nodes.
counts() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        cat "/proc/$pid/stat" "/proc/$pid/io"
    done | awk -v now="$EPOCHREALTIME" 'NF > 2 { cpu += $14 + $15 } /^read_bytes/ { read += $2 }
        END { printf "%s %.0f %.0f\n", now, cpu, read }'
}

# measure TITLE COUNT COMMAND...: a row of the table.
measure() {
    local before cells
    progress "$1"
    before=$(counts)
    "${@:3}" >"$bench_dir/out" 2>&1 || bench_fail "$1 failed" "$bench_dir/out"
    read -r -a cells < <(echo "$before $(counts)" | awk -v n="$2" '{
        printf "%.1f %.1f %.2f\n", $4 - $1, ($5 - $2) / 100, ($6 - $3) / 4096 / n }')
    row "$1" "$2" "${cells[@]}" "$(du -sm "$cluster_dir/n1/tree" | cut -f 1)" \
        "$(awk '/^RssAnon/ { print int($2 / 1024) }' "/proc/${cluster_pids[0]}/status")"
}

under_writes() {
    bench_spawn "$bench_dir/writes" "$bench_bin/quorate" bench write -e "${cluster_endpoints%%,*}" \
        --keys "$keys" --value-size "$size" --rate "${RATE:-1000}" --duration 86400 --timeout 1m
    "$@" && kill -0 "$bench_pid" && bench_stop "$bench_pid"
}

crash() {
    quorate bench write --keys "$keys" --value-size "$size" --warm-up 0 --seed 2 \
        --operations $((operations / 4)) >"$bench_dir/out" 2>&1 || bench_fail 'writes failed' "$bench_dir/out"
    kill -KILL "${cluster_pids[0]}"
    bench_stop "${cluster_pids[0]}"
    rm "$cluster_dir/n1.ports"
    cluster_pids=() cluster_endpoints=''
}

cluster_init=(--replicas 1) bench_patience=600
confine 1
cluster_start size 1 --memory "$memory"
say "$(bench_machine)"
say "$keys values of $size bytes; each node has $limit MiB and --memory $memory."
say
head_row step count seconds 'CPU seconds' 'pages read each' 'data file MiB' 'heap MiB'
measure load "$keys" client write --keys "$keys" --load-only
for part in ${PARTS:-overwrite insert absent restart compact join}; do
    case $part in
    overwrite) measure overwrite "$operations" client write --keys "$keys" --operations "$operations" --seed 1 ;;
    insert) measure insert $((operations / 2)) client write -b new --keys $((operations / 2)) --load-only ;;
    absent) measure 'absent read' $((operations / 4)) client read -b none --keys "$keys" --operations $((operations / 4)) ;;
    restart)
        crash
        measure 'restart after kill -9' 1 cluster_add --memory "$memory"
        ;;
    compact) measure compaction "$keys" under_writes quorate compact ;;
    join)
        confine 2
        cluster_add --memory "$memory"
        bench_await quorate cluster plan join n2 || bench_fail 'n2 cannot join' "$cluster_dir/n2.log"
        measure join $((keys / 2)) under_writes quorate cluster plan commit --wait
        ;;
    *) bench_fail "PARTS: $part is unknown" ;;
    esac
done
