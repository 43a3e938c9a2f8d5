#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate beside Redis (a primary and two replicas) and etcd (three members), on loopback, with the
# same number of copies, the same values, the same connections, and the same promise when a write is
# answered. Each round measures all of them, every second one in the other order.
#   make bench-peers            ROUNDS=5 DURATION=2 CONNECTIONS=64 DEPTH='1 16' SIZE=100 KEYS=20000
#                               PARTS='durable conditional interval reads'
# Redis is driven by `quorate bench --protocol redis`, and so are nodes of quorate as Redis clients see
# them; etcd over gRPC by tests/bench/etcd_main.c, with one request a connection only.
# Valkey is used if it is on the PATH. --write updates the benchmarks page, its chart and the README.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

rounds=${ROUNDS:-5}
duration=${DURATION:-2}
connections=${CONNECTIONS:-64}
depths=${DEPTH:-1 16} depth=1
size=${SIZE:-100}
keys=${KEYS:-20000}
parts=${PARTS:-durable conditional interval reads}
settle=${SETTLE:-2} # after writes, whose servers may tidy up yet
shared="--connections $connections --value-size $size --keys $keys --warm-up 0.5"

for part in $parts; do
    [[ $part =~ ^(durable|conditional|interval|reads)$ ]] ||
        bench_fail "PARTS: there is no $part: take durable, conditional, interval or reads"
done

has() { command -v "$1" >/dev/null; }
has_etcd() { [ "$depth" = 1 ] && has etcd && has etcdctl; }

# wants PART...: one of them is to be measured.
wants() {
    local part
    for part in "$@"; do
        [[ " $parts " == *" $part "* ]] && return
    done
    return 1
}

# Numbers with commas between them.
joined() { (IFS=, && echo "$*"); }

free_port() { "$bench_programs/../system/free_port_main" || bench_fail 'no free port'; }

# ---- Redis --------------------------------------------------------------------------------------

redis_server=$(command -v valkey-server || echo redis-server)
redis_settings=(--save '' --appendonly yes --appendfsync always)

redis_one() {
    local name=$1 port=$2
    shift 2
    mkdir -p "$bench_dir/$name"
    bench_spawn "$bench_dir/$name.log" "$redis_server" --bind 127.0.0.1 --port "$port" \
        --dir "$bench_dir/$name" "${redis_settings[@]}" --repl-diskless-sync-delay 0 "$@"
    redis_pids+=("$bench_pid")
    redis_ports+=("$port")
    bench_await redis-cli -p "$port" ping || bench_fail "$name does not start" "$bench_dir/$name.log"
}

redis_is_whole() {
    redis-cli -p "${redis_ports[0]}" info replication | grep -c 'state=online' | grep -qx 2
}

redis_start() {
    local i
    redis_pids=() redis_ports=()
    redis_one redis1 "$(free_port)"
    for i in 2 3; do
        redis_one "redis$i" "$(free_port)" --replicaof 127.0.0.1 "${redis_ports[0]}"
    done
    bench_await redis_is_whole || bench_fail 'the replicas do not follow' "$bench_dir/redis2.log"
    redis_aof=$(redis-cli -p "${redis_ports[0]}" command info waitaof | grep -m 1 -o waitaof)
    # shellcheck disable=SC2086
    bench_load --protocol redis --endpoint "127.0.0.1:${redis_ports[0]}" $shared
}

redis_sync() {
    local port
    for port in "${redis_ports[@]}"; do
        redis-cli -p "$port" config set appendfsync "$1" >/dev/null || bench_fail "appendfsync $1"
    done
}

# ---- etcd ---------------------------------------------------------------------------------------

etcd_is_whole() { ETCDCTL_API=3 etcdctl --endpoints "$etcd_endpoints" endpoint health; }

etcd_start() {
    local i members='' client=() peer=()
    etcd_pids=() etcd_endpoints=''
    for i in 1 2 3; do
        client[i]=127.0.0.1:$(free_port) peer[i]=127.0.0.1:$(free_port)
        members+=${members:+,}e$i=http://${peer[i]}
        etcd_endpoints+=${etcd_endpoints:+,}${client[i]}
    done
    for i in 1 2 3; do
        bench_spawn "$bench_dir/etcd$i.log" etcd --name "e$i" --data-dir "$bench_dir/etcd$i" \
            --listen-client-urls "http://${client[i]}" \
            --advertise-client-urls "http://${client[i]}" \
            --listen-peer-urls "http://${peer[i]}" \
            --initial-advertise-peer-urls "http://${peer[i]}" --initial-cluster "$members"
        etcd_pids+=("$bench_pid")
    done
    bench_await etcd_is_whole || bench_fail 'etcd does not start' "$bench_dir/etcd1.log"
    # Its best: nothing is forwarded when the leader is asked.
    etcd_leader=$(ETCDCTL_API=3 etcdctl --endpoints "$etcd_endpoints" endpoint status |
        awk -F ', ' '/, true, false, / { print $1 }')
    [ -n "$etcd_leader" ] || bench_fail 'etcd has no leader' "$bench_dir/etcd1.log"
    "$bench_programs/etcd_main" load "$etcd_leader" "$connections" "$keys" "$size" 1 \
        >"$bench_dir/load.out" 2>&1 || bench_fail 'etcd: loading failed' "$bench_dir/load.out"
}

# ---- works --------------------------------------------------------------------------------------

quorate_start() {
    cluster_start quorate 3 --durability sync --redis 127.0.0.1:0
    sync_endpoints=$cluster_endpoints sync_pids=$cluster_watch
    resp_endpoints=$(sed -n 's/^redis=//p' "$cluster_dir"/n?.ports | paste -sd ,)
    # shellcheck disable=SC2086
    bench_load --endpoint "$cluster_endpoints" $shared
    # shellcheck disable=SC2086
    bench_load --protocol redis --endpoint "$resp_endpoints" $shared
    wants interval || return 0
    cluster_start quorate-interval 3 --durability interval=1000
    # shellcheck disable=SC2086
    bench_load --endpoint "$cluster_endpoints" $shared
}

# one GROUP ROUND WORK: a run of quorate bench, or of etcd_main.
one() {
    local group=$1 round=$2 work=$3 options keys=$keys
    [[ $work != *-one-key ]] || keys=1
    progress "$group: round $round of $rounds, $work"
    case $work in
    echo | fanout | fanout-log) options="--workload write --floor $work" ;;
    quorate-sync) options="--workload write --w 2 --endpoint $sync_endpoints --watch $sync_pids" ;;
    quorate-interval)
        options="--workload write --w 2 --endpoint $cluster_endpoints --watch $cluster_watch"
        ;;
    quorate-r?)
        options="--workload read --r ${work#quorate-r} --endpoint $sync_endpoints"
        options+=" --watch $sync_pids"
        ;;
    quorate-r1-at-one) # as Redis is asked
        options="--workload read --r 1 --spread first --endpoint ${sync_endpoints%%,*} --watch $sync_pids"
        ;;
    quorate-if | quorate-if-one-key) # a write that is refused fails the run
        options="--workload write --conditional --endpoint $sync_endpoints --watch $sync_pids"
        ;;
    quorate-resp-set | quorate-resp-get)
        options="--protocol redis --endpoint $resp_endpoints --watch $sync_pids --workload"
        options+=" $([ "$work" = quorate-resp-set ] && echo write || echo read)"
        ;;
    redis-always) options="--workload write --wait 1 ${redis_aof:+--fsync}" && redis_sync always ;;
    redis-everysec) options='--workload write --wait 1' && redis_sync everysec ;;
    redis-get) options='--workload read' ;;
    esac
    case $work in
    redis-*)
        options+=" --protocol redis --endpoint 127.0.0.1:${redis_ports[0]}"
        options+=" --watch $(joined "${redis_pids[@]}")"
        ;;
    etcd-*)
        options=${work%-one-key}
        bench_take "$group" "$work" "$round" "$bench_programs/etcd_main" "${options#etcd-}" \
            "$etcd_leader" "$connections" "$keys" "$size" "$(printf '%.0f' "$duration")" \
            "$(joined "${etcd_pids[@]}")"
        return
        ;;
    esac
    # shellcheck disable=SC2086
    bench_run "$group" "$work" "$round" $options $shared --depth "$depth" --keys "$keys" --duration "$duration"
}

# group TITLE FLOORS WORK...
group() {
    local title="$1, ${connections}x$depth" floors=$2 round work
    shift 2
    for round in $(seq "$rounds"); do
        sleep "$settle"
        for work in $(printf '%s\n' "$@" | if [ $((round % 2)) = 1 ]; then cat; else tac; fi); do
            one "$title" "$round" "$work"
        done
    done
    cut -f 2- "$bench_dir/results" | sed "s/^/$depth\t/" >>"$bench_dir/all"
    show_tables "$floors"
}

redis_works() { has "$redis_server" && printf 'redis-%s\n' "$@"; }
etcd_works() { has_etcd && printf 'etcd-%s\n' "$@"; }

times=$(bench_times)
say "$(bench_machine)"
say
say "Three replicas of $keys values of $size bytes; medians of $rounds rounds of $duration s."
say
say '- quorate has three nodes, and each request goes to an owner. "resp" uses its Redis port, and reads at R=2.'
redis_aof='' redis_name=Redis
if wants durable interval reads && has "$redis_server" && has redis-cli; then
    redis_start
    redis_name=$("$redis_server" --version | awk '{ print $1, substr($3, 3) }')
    say "- $redis_name (\"redis\") has a primary and two replicas, with an append-only file and no snapshots." \
        'Reads go to the primary. A durable pipeline ends with one WAITAOF if the server has that command; other' \
        'writes are followed by WAIT 1.'
elif wants durable interval reads; then
    say '- redis-server or redis-cli is missing and left out.'
fi
if has_etcd; then
    say "- $(etcd --version | awk '{ print $1, $3; exit }') has three members with default settings, and its leader gets" \
        'all requests over gRPC. "get" is linearizable, and "local" is serializable.'
    etcd_start
else
    say '- etcd is left out: it or etcdctl is missing.'
fi
quorate_start
# A WAIT after each write would serialise a pipeline, so those comparisons have no pipelined form.
# shellcheck disable=SC2046,SC2086
for depth in $depths; do
    durable=$([ "$depth" = 1 ] || [ -n "$redis_aof" ] && redis_works always)
    wants durable && group 'Writes that are on two of three disks before the reply' "fanout-log $durable" \
        fanout-log quorate-sync quorate-resp-set $durable $(etcd_works put)
    wants reads && group Reads "echo $(redis_works get)" \
        echo quorate-r1 quorate-r1-at-one quorate-r2 quorate-resp-get $(redis_works get) $(etcd_works local get)
    [ "$depth" = "${depths%% *}" ] || continue
    wants conditional && group 'Writes if the key exists' "quorate-if $(etcd_works txn)" \
        quorate-if quorate-if-one-key $(etcd_works txn txn-one-key)
    lazy=$([ "$depth" = 1 ] && redis_works everysec)
    wants interval && group 'Writes that two of three nodes have received, synced within a second' \
        "fanout $lazy" fanout quorate-interval $lazy
done
say "CPU steal time: $(bench_stolen "$times") %."
[ "${1:-}" = --write ] || exit 0
bench_page 'make bench-peers'
python3 tests/bench/summary.py "$redis_name" docs/reference/peers.svg <"$bench_dir/all" >"$output" ||
    bench_fail 'the summary needs all parts, both depths, Valkey and etcd'
bench_page 'make bench-peers' README.md
