#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Four applications at full speed on quorate, Valkey and Kvrocks, which all sync before they reply.
#   make bench PARTS=applications   APPS='sessions limiter leaderboard transfers' (also as steps)
#                                   SYSTEMS='quorate valkey kvrocks' ROUNDS=3 DURATION=4 WARM_UP=2 TTL=4
#                                   USERS=256 KEYS=10000 PLAYERS=100000 MEMTABLE=8M
# Times are in seconds, and sessions warm up for their TTL plus WARM_UP. CONNECTIONS gives every system
# the same number of connections per node. Each measurement has new servers, whose pids it prints, so
# APPS=limiter SYSTEMS=quorate ROUNDS=1 DURATION=30 suits a profiler.
# Results and logs stay in build/bench/applications. --write updates the manual and the README.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
APPS=${APPS:-${PARTS:-}}
# shellcheck source=tests/bench/applications/lib.sh
. tests/bench/applications/lib.sh

systems=${SYSTEMS:-quorate valkey kvrocks} rounds=${ROUNDS:-3} duration=${DURATION:-4} warm_up=${WARM_UP:-2}
ttl=${TTL:-4} users=${USERS:-256} keys=${KEYS:-10000} memtable=${MEMTABLE:-8M}

# Each start_SYSTEM keeps its data in $bench_dir/servers, and sets addresses.
start_quorate() {
    cluster_start servers 3 --memtable "$memtable" --redis 127.0.0.1:0 --redis-cluster yes --gossip-profile lan
    bench_await "$bench_bin/quorate" -e "$cluster_endpoints" cluster status ||
        bench_fail 'quorate does not become healthy' "$cluster_dir/n1.log"
    addresses=$(sed -n 's/^redis=//p' "$cluster_dir"/n?.ports | paste -sd ,)
}

start_valkey() {
    valkey_replicate servers/n always
    addresses=$valkey_endpoint options+=(-waitaof)
}

# A worker waits for the sync of its write, so the workers limit the size of a group commit.
# Without strict key access, every script would lock the whole server.
start_kvrocks() {
    local port
    port=$(free_port)
    bench_spawn "$bench_dir/servers/n1.log" kvrocks --dir "$bench_dir/servers/n1" --bind 127.0.0.1 --port "$port" \
        --log-dir stdout --workers 32 --lua-strict-key-accessing yes --rocksdb.write_options.sync yes \
        --rocksdb.wal_ttl_seconds 0 --rocksdb.wal_size_limit_mb 0
    bench_await grep -q 'Ready to accept' "$bench_dir/servers/n1.log" ||
        bench_fail 'Kvrocks does not start' "$bench_dir/servers/n1.log"
    addresses=127.0.0.1:$port
}

# Few connections make long pipelines, which suit a server that syncs a whole pipeline at once.
connections() {
    case $system:$app in
    valkey:* | quorate:sessions | quorate:limiter) echo "${CONNECTIONS:-8}" ;;
    *) echo "${CONNECTIONS:-$users}" ;;
    esac
}

# The mean of a column of KiB, in MiB.
mean_mib() { awk '{ sum += $1 } END { print sum / NR / 1024 }'; }

measure() {
    local line log=$kept/$system-$app-$round.log options=(-warm-up "${warm_up}s")
    [ "$app" != sessions ] || options=(-warm-up "$(calc "$ttl + $warm_up")s")
    mkdir "$bench_dir/servers"
    "start_$system"
    step "round $round of $rounds: $app on $system, pids $(joined "${bench_pids[@]}")"
    line=$("$generator" "${options[@]}" -duration "${duration}s" -ttl "${ttl}s" -users "$users" -keys "$keys" \
        -players "$players" -connections "$(connections)" -watch "$(joined "${bench_pids[@]}")" \
        "$addresses" "$app" 2>"$log") || bench_fail "$app failed on $system" "$log"
    echo "$system $round $line $(bench_memory "${bench_pids[@]}" | mean_mib)" \
        "$(du -sk "$bench_dir"/servers/n? 2>/dev/null | mean_mib)" >>"$results"
    tail -v -n +1 "$bench_dir"/servers/*.log >>"$log"
    bench_kill "${bench_pids[@]}"
    rm -r "$bench_dir/servers"
    sync -f "$bench_dir" # so that the next system does not pay for these files
}

choose SYSTEMS "$systems" 'quorate valkey kvrocks'
begin "Medians of $rounds rounds of $duration s, with $users users and \`--memtable $memtable\`." \
    "Sessions live for $ttl s. There are $keys limiter keys, $keys pairs of accounts and $players players."
for round in $(seq "$rounds"); do
    for app in $apps; do
        for system in $(tr ' ' '\n' <<<"$systems" | if ((round % 2)); then cat; else tac; fi); do
            measure
        done
    done
done
report
