#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Four applications at full speed on quorate and Valkey, which both sync before they reply.
#   make bench PARTS=applications   APPS='sessions limiter leaderboard transfers' (also as steps)
#                                   SYSTEMS='quorate valkey' ROUNDS=3 DURATION=10 WARM_UP=2 TTL=4
#                                   USERS=256 KEYS=10000 PLAYERS=100000 MEMTABLE=8M
#                                   VARIANTS=pool VARIANT_ROUNDS=$ROUNDS
# Sessions first fill ten memtables, and none expires. SYSTEMS can also have kvrocks, which is not replicated.
# The variants run on quorate and Valkey:
#   pool    transfers with a connection for each user
#   lone    one user
#   slow    2 ms added to every sync
#   small   a small set of sessions, which expire after TTL and warm up that much longer
# Times are in seconds. CONNECTIONS sets the connections per node for every system.
# Each measurement has new servers, whose pids it prints, so
# APPS=limiter SYSTEMS=quorate VARIANTS= ROUNDS=1 DURATION=30 suits a profiler.
# Results and logs stay in build/bench/applications. --write updates the manual.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
APPS=${APPS:-${PARTS:-}}
# shellcheck source=tests/bench/applications/lib.sh
. tests/bench/applications/lib.sh

systems=${SYSTEMS:-quorate valkey} rounds=${ROUNDS:-3} duration=${DURATION:-10} warm_up=${WARM_UP:-2}
ttl=${TTL:-4} users=${USERS:-256} keys=${KEYS:-10000} memtable=${MEMTABLE:-8M}
variants=${VARIANTS-pool} variant_rounds=${VARIANT_ROUNDS:-$rounds}
variants=${variants/large/} # this variant of 0.7 is now the main row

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

start_slow() {
    "${CC:-cc}" -D_GNU_SOURCE -O2 -shared -fPIC -o "$bench_dir/slow_disk.so" tests/bench/slow_disk.c ||
        bench_fail 'cannot build slow_disk.so'
    SLOW_DISK=$bench_dir/servers/delay LD_PRELOAD=$bench_dir/slow_disk.so "start_$system"
    echo 2 >"$bench_dir/servers/delay"
}

# Kvrocks syncs each write of a pipeline separately, so it gets a connection for each user.
connections() {
    if [[ $system = kvrocks || $variant = pool || $users = 1 ]]; then
        echo "${CONNECTIONS:-$users}"
    else
        echo "${CONNECTIONS:-8}"
    fi
}

# The mean of a column of KiB, in MiB.
mean_mib() { awk '{ sum += $1 } END { print sum / NR / 1024 }'; }

measure() {
    local line log=$kept/$system-${variant:+$variant-}$app-$round.log users=$users start=start_$system
    local options=(-warm-up "${warm_up}s" -ttl 1h -sessions "$sessions")
    case $variant in
    lone) users=1 ;;
    slow) start=start_slow ;;
    small) options=(-warm-up "$(calc "$ttl + $warm_up")s" -ttl "${ttl}s") ;;
    esac
    mkdir "$bench_dir/servers"
    "$start"
    step "round $round: $app${variant:+ ($variant)} on $system, pids $(joined "${bench_pids[@]}")"
    line=$("$generator" "${options[@]}" -duration "${duration}s" -users "$users" -keys "$keys" \
        -players "$players" -connections "$(connections)" -watch "$(joined "${bench_pids[@]}")" \
        "$addresses" "$app" 2>"$log") || bench_fail "$app failed on $system" "$log"
    echo "$system $round ${variant:+$variant:}$line $(bench_memory "${bench_pids[@]}" | mean_mib)" \
        "$(du -sk "$bench_dir"/servers/n? 2>/dev/null | mean_mib)" >>"$results"
    tail -v -n +1 "$bench_dir"/servers/*.log >>"$log"
    bench_kill "${bench_pids[@]}"
    rm -r "$bench_dir/servers"
    sync -f "$bench_dir" # so that the next system does not pay for these files
}

# measure_rounds VARIANT ROUNDS SYSTEMS
measure_rounds() {
    local variant=$1 round app system
    for round in $(seq "$2"); do
        for app in $apps; do
            [[ $variant != small || $app = sessions ]] || continue
            [[ $variant != pool || $app = transfers ]] || continue
            for system in $(tr ' ' '\n' <<<"$3" | if ((round % 2)); then cat; else tac; fi); do
                measure
            done
        done
    done
}

choose SYSTEMS "$systems" 'quorate valkey kvrocks'
choose VARIANTS "$variants" 'pool lone slow small'
memtable_bytes=$(numfmt --from=iec "$memtable") || bench_fail 'MEMTABLE must be a size such as 8M'
sessions=$((10 * memtable_bytes / 220)) # the bytes of a session's key and value
small=''
[[ $variants != *small* ]] || small=" In the small set, sessions live for $ttl s."
begin "Medians of $rounds rounds of $duration s, with $users users, ${CONNECTIONS:-8} connections per node" \
    "and \`--memtable $memtable\`." \
    "A round begins with $sessions sessions, which fill ten memtables.$small" \
    "There are $keys limiter keys, $keys pairs of accounts and $players players."
measure_rounds '' "$rounds" "$systems"
for name in $variants; do
    measure_rounds "$name" "$variant_rounds" "${systems/kvrocks/}"
done
report
