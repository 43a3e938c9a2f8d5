#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# An operator's day: the applications of applications.sh run at a fixed rate on quorate and on Valkey
# Cluster, while each event happens. Fails if quorate returns a wrong result or loses a write. Needs root.
#   make bench PARTS=operations   EVENTS='restart join leave kill link' (also as steps; leave needs join)
#                                 SYSTEMS='quorate valkey' APPS=... RATE=200 per application
#                                 FAULT_SECONDS=10 NODE_TIMEOUT=2000 (Valkey's, in ms) KEYS=100 PLAYERS=100000
# In the event `outage`, a node returns that has missed the whole leaderboard and BACKLOG=1000000 other writes.
# The event `plant` tests the checkers: it deletes data with redis-cli, so the run must fail.
# Results and logs stay in build/bench/operations. --write updates the manual.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/bench/applications/lib.sh
. tests/bench/applications/lib.sh
trap '{ kill -KILL "${bench_pids[@]}"; net_end; cp "$bench_dir"/*.log "$kept"; bench_end; } 2>/dev/null' EXIT

systems=${SYSTEMS:-quorate valkey} events=${EVENTS:-${PARTS:-restart join leave kill link}} rate=${RATE:-200}
fault_seconds=${FAULT_SECONDS:-10} node_timeout=${NODE_TIMEOUT:-2000} keys=${KEYS:-100}
deadline=2 # seconds; each user also waits this long between requests, so slow replies cannot lower the rate
QUORATE_BIN=$bench_bin bench_patience=60

await() { bench_await "$@" || bench_fail "$system: waited too long for: $*"; }

# operate COMMAND...: runs an operator's command, which must succeed.
operate() {
    "$@" >>"$bench_dir/operator.log" 2>&1 || bench_fail "$system: failed: $*" "$bench_dir/operator.log"
}

# host_stop HOST SIGNAL. The last digit of an index of net_pids is the host.
host_stop() {
    local index
    for index in "${!net_pids[@]}"; do
        [ $((index % 10)) != "$1" ] || kill "-$2" "${net_pids[index]}"
    done
    for index in "${!net_pids[@]}"; do
        [ $((index % 10)) = "$1" ] || continue
        wait "${net_pids[index]}"
        unset "net_pids[index]"
    done
} 2>/dev/null

# ---- quorate, as in docs/guide/change.md --------------------------------------------------------

quorate() { net_in c "$bench_bin/quorate" -e 10.77.0.1:7400,10.77.0.2:7400,10.77.0.3:7400 "$@"; }

quorate_start() {
    net_node "$1" --redis "10.77.0.$1:7001" --redis-cluster yes
    await net_in c "$bench_bin/quorate" -e "10.77.0.$1:7400" ping
}

quorate_create() { await quorate cluster init --nodes 3; }

quorate_settle() {
    await quorate cluster status
    operate quorate verify --wait 1m
}

quorate_restart() {
    operate quorate cluster can-stop "n$1" --wait 1m
    host_stop "$1" TERM
    quorate_start "$1"
}

quorate_join() {
    quorate_start 4
    await quorate cluster plan join n4
    operate quorate cluster plan commit --wait
}

quorate_leave() {
    operate quorate cluster plan leave n4
    operate quorate cluster plan commit --wait
}

# ---- Valkey Cluster -----------------------------------------------------------------------------
# Shard S has a process on port 700S of three hosts, and its primary belongs on host S. No host has two
# primaries for long, because its failure would then take away the majority that a failover needs.

# at HOST SHARD COMMAND...
at() { net_in c valkey-cli -e -h "10.77.0.$1" -p "700$2" "${@:3}"; }

manage() { operate net_in c valkey-cli --cluster "$@" --cluster-yes; }

# shows HOST SHARD PATTERN COMMAND...
shows() { [[ $(at "$1" "$2" "${@:4}") =~ $3 ]]; }

valkey_process() {
    mkdir -p "$bench_dir/v$1-$2"
    ip netns exec "$net_prefix$1" valkey-server --bind "10.77.0.$1" --port "700$2" --protected-mode no \
        --dir "$bench_dir/v$1-$2" --save '' --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 \
        --cluster-enabled yes --cluster-node-timeout "$node_timeout" --cluster-require-full-coverage no \
        --cluster-replica-validity-factor 0 --cluster-allow-replica-migration no >>"$bench_dir/v$1-$2.log" 2>&1 &
    net_pids[$2$1]=$!
    await at "$1" "$2" ping
}

valkey_start() {
    local shard
    for shard in 1 2 3; do
        valkey_process "$1" "$shard"
    done
    [ ! -d "$bench_dir/v$1-4" ] || valkey_process "$1" 4
}

# valkey_follow HOST SHARD
valkey_follow() {
    manage add-node "10.77.0.$1:700$2" "10.77.0.$2:700$2" --cluster-replica \
        --cluster-primary-id "$(at "$2" "$2" cluster myid)"
}

valkey_create() {
    local shard
    manage create 10.77.0.1:7001 10.77.0.2:7002 10.77.0.3:7003
    for shard in 1 2 3; do
        valkey_follow $((shard % 3 + 1)) "$shard"
        valkey_follow $(((shard + 1) % 3 + 1)) "$shard"
    done
}

# Every process knows all the others as healthy, and every replica is in sync and has its append-only file.
valkey_is_settled() {
    local index state
    for index in "${!net_pids[@]}"; do
        state=$(at $((index % 10)) $((index / 10)) <<<$'info\ncluster info\ncluster nodes') &&
            [[ $state =~ cluster_state:ok && $state =~ cluster_known_nodes:${#net_pids[@]}[^0-9] ]] &&
            [[ ! $state =~ link_status:down|aof_rewrite_(in_progress|scheduled):1|,fail|handshake ]] || return
    done
}

# valkey_promote HOST SHARD
valkey_promote() {
    ! shows "$1" "$2" ^master role || return 0
    operate at "$1" "$2" cluster failover
    await shows "$1" "$2" ^master role
    await valkey_is_settled
}

valkey_settle() {
    local shard
    await valkey_is_settled
    for shard in 1 2 3; do
        valkey_promote "$shard" "$shard"
    done
}

valkey_restart() {
    valkey_promote $(($1 % 3 + 1)) "$1"
    sleep 2 # for the clients to learn the new slot map
    host_stop "$1" TERM
    valkey_start "$1"
    valkey_settle
}

valkey_rebalance() {
    await net_in c valkey-cli --cluster check 10.77.0.1:7001
    manage rebalance 10.77.0.1:7001 --cluster-use-atomic-slot-migration "$@"
}

valkey_join() {
    local host
    valkey_process 4 4
    manage add-node 10.77.0.4:7004 10.77.0.1:7001
    for host in 1 3; do
        await valkey_is_settled
        valkey_process "$host" 4
        valkey_follow "$host" 4
    done
    await valkey_is_settled
    valkey_rebalance --cluster-use-empty-primaries
}

valkey_leave() {
    local host
    valkey_rebalance --cluster-weight "$(at 4 4 cluster myid)=0"
    for host in 1 3 4; do
        manage del-node 10.77.0.1:7001 "$(at "$host" 4 cluster myid)"
        bench_stop "${net_pids[4$host]}"
        unset "net_pids[4$host]"
        rm -r "$bench_dir/v$host-4"
    done
}

# ---- the events ---------------------------------------------------------------------------------

event_restart() {
    local host
    for host in 1 2 3; do
        "${system}_restart" "$host"
    done
}

event_join() { "${system}_join"; }

event_leave() {
    "${system}_leave"
    host_stop 4 TERM
}

event_kill() {
    host_stop 2 KILL
    sleep "$fault_seconds"
    "${system}_start" 2
}

# The packets between two hosts go to a hardware address that no host has. The client still reaches both.
event_link() {
    operate ip -n "${net_prefix}1" neigh replace 10.77.0.2 dev e0 lladdr 02:00:00:00:00:01
    operate ip -n "${net_prefix}2" neigh replace 10.77.0.1 dev e0 lladdr 02:00:00:00:00:01
    sleep "$fault_seconds"
    operate ip -n "${net_prefix}1" neigh del 10.77.0.2 dev e0
    operate ip -n "${net_prefix}2" neigh del 10.77.0.1 dev e0
}

# Stops the node that leads the leaderboard, with OUTAGE_SIGNAL=TERM, before the applications load their data.
outage_begin() {
    local slot
    [ "$system" = quorate ] || bench_fail 'the event outage needs SYSTEMS=quorate'
    slot=$(net_in c redis-cli -h 10.77.0.1 -p 7001 cluster keyslot "$prefix:board")
    absent=$(net_in c redis-cli -h 10.77.0.1 -p 7001 cluster nodes | awk -v slot="$slot" '{
        for (i = 9; i <= NF; i++)
            if ((ends = split($i, range, "-")) && range[1] <= slot && slot <= range[ends]) print substr($2, 9, 1)
    }')
    seeds=10.77.0.$((absent % 3 + 1)):7001,10.77.0.$(((absent + 1) % 3 + 1)):7001
    host_stop "$absent" "${OUTAGE_SIGNAL:-TERM}"
    seq -f 'SET backlog:%.0f value' "${BACKLOG:-1000000}" |
        operate net_in c redis-cli -h "10.77.0.$((absent % 3 + 1))" -p 7001 --pipe || exit
}

event_outage() {
    quorate_start "$absent"
    operate quorate verify --wait 10m
}

event_plant() {
    operate net_in c redis-cli -c -h 10.77.0.1 -p 7001 < <(
        printf '%s\n' "del $prefix:session:"{0..9}:0 "del $prefix:limit:0" "del {$prefix:bank:0}b" \
            "zrem $prefix:board player:1"
    )
}

declare -A repeats
measure() {
    local log=$bench_dir/$system-$event.log options=() client seeds=10.77.0.1:7001,10.77.0.2:7001,10.77.0.3:7001
    local prefix=$event${repeats[$system $event]:-} # the checkers need keys that no earlier event has written
    repeats[$system $event]+=+
    step "$system: $event"
    [ "$system" != valkey ] || options=(-waitaof)
    [ "$event" != outage ] || outage_begin
    # shellcheck disable=SC2086
    ip netns exec "${net_prefix}c" "$generator" "${options[@]}" -prefix "$prefix" -keys "$keys" -players "$players" \
        -users $((rate * deadline)) -connections $((4 * rate * deadline)) -interval "${deadline}s" \
        -timeout "${deadline}s" "$seeds" $apps >"$bench_dir/lines" 2>"$log" &
    client=$! bench_pids+=("$!")
    bench_await grep -q measuring "$log" || bench_fail 'the applications do not start' "$log"
    sleep 2
    "event_$event"
    "${system}_settle"
    sleep 2
    kill -TERM "$client"
    wait "$client" || bench_fail "the applications failed on $system" "$log"
    bench_forget "$client"
    sed "s/^/$system $event /" "$bench_dir/lines" >>"$results"
}

choose SYSTEMS "$systems" 'quorate valkey'
choose EVENTS "$events" 'restart join leave kill link outage plant'
begin "$rate requests per second for each application, on $keys limiter keys, $keys pairs of accounts and" \
    "$players players. Faults last $fault_seconds s. Valkey's \`cluster-node-timeout\` is $node_timeout ms."
net_begin 4 c
for system in $systems; do
    for host in 1 2 3; do
        "${system}_start" "$host"
    done
    "${system}_create"
    "${system}_settle"
    for event in $events; do
        measure
    done
    for host in 1 2 3 4; do
        host_stop "$host" KILL
    done
done
report
