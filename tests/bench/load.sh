#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Measures `quorate load`, `backup` and `restore` on three local nodes.
#
#   KEYS=1000000 MEMORY=128M PARTS='load backup restore' tests/bench/load.sh
#
# The disk column counts the writes of the whole machine.
set -u
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

keys=${KEYS:-1000000} memory=${MEMORY:-128M} parts=" ${PARTS:-load backup restore} "
quorate=$bench_bin/quorate

# records COUNT STEP VERSION: every STEPth key, with 100 bytes that compress about as well as text.
records() {
    awk -v count="$1" -v step="$2" -v seed="$3" 'BEGIN {
        srand(seed)
        for (i = 0; i < count; i += step) {
            value = ""
            while (length(value) < 100)
                value = value sprintf("%05x", rand() * 1048576)
            printf "{\"key\":\"key%09d\",\"value\":\"%s\"}\n", i, value
        }
    }'
}

node_seconds() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        cat "/proc/$pid/stat"
    done | awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 } END { print ticks / hz }'
}

# measure NAME ARGUMENT...: runs quorate and prints a row.
measure() {
    local name=$1 before written wall user system kib
    shift
    before=$(node_seconds) written=$(bench_written)
    /usr/bin/time -f '%e %U %S %M' -o "$bench_dir/time" "$quorate" -e "$cluster_endpoints" "$@" \
        >"$bench_dir/out" 2>&1 || bench_fail "$name failed" "$bench_dir/out"
    bench_await tree_is_calm
    read -r wall user system kib <"$bench_dir/time"
    row "$name" "$wall" "$(calc "$user + $system")" "$(calc "$(node_seconds) - $before")" \
        "$((kib / 1024))" "$(calc "($(bench_written) - $written) / 1048576" %.0f)"
}

say "$(bench_machine)"
say "$keys keys of 100 bytes, 3 nodes with --memory $memory"
say
head_row command seconds 'client CPU s' 'nodes CPU s' 'client MiB' 'MiB written to disk'
records "$keys" 1 1 >"$bench_dir/all.json"
cluster_start first 3 --memory "$memory"
measure load load "$bench_dir/all.json"
if [[ $parts == *' backup '* ]]; then
    measure 'first backup' backup "$bench_dir/backup"
    first=$(du -sb "$bench_dir/backup" | cut -f 1)
    records "$keys" 100 2 | "$quorate" -e "$cluster_endpoints" load - >"$bench_dir/out" 2>&1 ||
        bench_fail 'the changes failed' "$bench_dir/out"
    measure 'backup after 1% changed' backup "$bench_dir/backup"
    second=$(($(du -sb "$bench_dir/backup" | cut -f 1) - first))
    if [[ $parts == *' restore '* ]]; then
        cluster_stop
        cluster_start second 3 --memory "$memory"
        measure restore restore "$bench_dir/backup"
    fi
    say
    say "The first backup has $first bytes and the second $second" \
        "($(calc "100 * $second / $first")%)."
fi
