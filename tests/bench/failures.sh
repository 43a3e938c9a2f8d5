#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What the clients of quorate, Cassandra and etcd see while one node of three is slow, hangs in its
# syncs, is paused or is killed, and under overload. Needs strace, and root for a network namespace.
#
#     failures.sh [--write]            measures, and keeps the results in build/bench/failures
#     failures.sh [--write] FILE...    only reports on those results, and draws the last
#
# The variables below choose the rows; SYSTEMS=quorate stands for both APIs. Each timeline is saved when it
# ends. To replace one that failed, measure it with SYSTEMS, FAULTS and RUNS=1, and report on both files.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/ycsb/lib.sh
. tests/bench/ycsb/lib.sh

records=10000 before=1 onset=5
after=${AFTER:-2}
fault_seconds=${FAULT_SECONDS:-10}
runs=${RUNS:-3}
warm_up=${WARM_UP:-30}        # of Cassandra
speculate=${SPECULATE_MS:-20} # until a client other than the native one first repeats a request
rate=${RATE:-400}
clients=${SYSTEMS:-native redis etcd cassandra} # the machine can stall for a while after the JVMs exit
clients=${clients/quorate/native redis}
faults=${FAULTS:-none pauses cpu sync loss delay overload disk pause kill}
turn=0

ycsb() {
    generate "$system" clients a label.system="$client" clients.system="$client" \
        clients.nodes="${addresses[$system]}" clients.speculate="${speculate}ms" \
        recordcount="$records" requestdistribution=uniform threadcount=64 "$@"
}

load() { ycsb clients.bulk=true threadcount="$1" >/dev/null || bench_fail "cannot load $system"; }

# bulk SECONDS THREADS: requests at full speed. With `started`, their failures are no error.
bulk() { ycsb clients.bulk=true seconds="$1" threadcount="$2" started="$bench_dir/bulk" >/dev/null; }

stop_servers() {
    bench_kill "${bench_pids[@]}"
    rm -rf "${bench_dir:?}/$system"*
    pids[$system]='' killed=''
}

# Each prepare_SYSTEM provides a healthy cluster with the records, and sets victim to a node's number.

# quorate avoids a slow node for minutes, which would help it in the next fault. So each gets a new cluster.
prepare_quorate() {
    stop_servers
    quorate_start sync
    if [ "$client" = native ]; then
        addresses[quorate]=$cluster_endpoints
        quorate bucket set usertable --conflict lww >/dev/null || bench_fail 'cannot create the bucket'
    fi
    load 256
    victim=$((1 + run % 3))
}

prepare_etcd() {
    if [ -z "${pids[etcd]:-}" ]; then
        etcd_start
        pids[etcd]=$(joined "${etcd_pids[@]}") addresses[etcd]=$etcd_endpoints
        load 256
    elif [ -n "$killed" ]; then
        etcd_member "$victim"
        pids[etcd]=$(joined "${etcd_pids[@]}")
    fi
    await_whole etcd
    victim=$(ETCDCTL_API=3 etcdctl --endpoints "$etcd_endpoints" endpoint status |
        awk '/, true, false, / { print NR }')
}

hints_are_delivered() { ! compgen -G "$bench_dir/cassandra/n?/hints/*.hints"; }

# The nodes take turns, because the snitch remembers a slow one. But every kill hits the same node, so
# that the survivors stay warm.
prepare_cassandra() {
    # The optimizing compiler would still compete for the two cores during the faults.
    local -x JDK_JAVA_OPTIONS='-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m'
    if [ -z "${pids[cassandra]:-}" ]; then
        cassandra_start sync 'hints_flush_period: 500ms'
        load 64
        bulk "$warm_up" 64
    elif [ -n "$killed" ]; then
        cassandra_node "$victim"
        pids[cassandra]=$(joined "${cassandra_pids[@]}")
        await_whole cassandra
        bulk 3 64
    fi
    await_whole cassandra
    bench_patience=60 bench_await hints_are_delivered || bench_fail 'Cassandra does not deliver its hints'
    [ -n "$killed" ] || victim=$((1 + ++turn % 3))
}

python=$(python3 -c 'import sys; print(sys.executable)') # a version manager's wrapper would delay the fault
impair() { "$python" -B "$sources/impair.py" "$1" "$fault_seconds" "${@:2}"; }

fault_none() { :; }
fault_pauses() { impair "$1" pauses 600 1000; }
fault_cpu() { impair "$1" pauses 95 5; }
fault_loss() { impair "$1" network 0 5; }
fault_delay() { impair "$1" network 200 0; }
fault_sync() { fault_disk "$1" 500ms; }
fault_overload() { bulk "$fault_seconds" 2000; }

fault_kill() {
    kill -KILL "$1" || return
    bench_stop "$1"
    killed=yes
}

fault_pause() { kill -STOP "$1" && sleep "$fault_seconds" && kill -CONT "$1"; }

# slow_disk.c cannot do this, because Go programs bypass the C library. Fails unless a sync was blocked.
fault_disk() {
    local calls=fsync,fdatasync,msync,pwritev2
    bench_spawn "$bench_dir/strace.log" strace -f -p "$1" -e signal=none -e trace="$calls" \
        -e inject="$calls:delay_enter=${2:-3600s}"
    sleep "$fault_seconds"
    kill -KILL "$bench_pid"
    bench_stop "$bench_pid"
    grep -qE "(${calls//,/|})\(" "$bench_dir/strace.log" || ! cat "$bench_dir/strace.log" >&2
}

# There are enough threads to keep the rate while every request waits for its deadline.
timeline() {
    local started=$bench_dir/started pid generating status
    "prepare_$system"
    killed=''
    pid=$(cut -d , -f "$victim" <<<"${pids[$system]}") || return
    settle "$system" 3
    rm -f "$started"
    ycsb rate="$rate" threadcount=$((2 * rate)) seconds=$((before + fault_seconds + after)) \
        periods="$before,$((before + onset)),$((before + fault_seconds))" \
        started="$started" label.fault="$fault" label.speculate="$speculate" >"$bench_dir/timeline" &
    generating=$!
    bench_await test -e "$started" && sleep "$before" && "fault_$fault" "$pid"
    status=$?
    wait "$generating" && [ "$status" = 0 ] && cat "$bench_dir/timeline" >>"$results"
}

# measure FAULTS
measure() {
    for run in $(seq "$runs"); do
        for fault in $1; do
            step "$client: $fault, run $run"
            timeline && continue
            step "failed: SYSTEMS=$client FAULTS=$fault RUNS=1"
            failures=$((failures + 1))
        done
    done
}

[[ "$clients " =~ ^((native|redis|cassandra|etcd) +)+$ ]] || bench_fail 'SYSTEMS can have native, redis, cassandra and etcd'
[[ $runs =~ ^[1-9][0-9]*$ ]] || bench_fail 'RUNS must be a positive number'
for fault in $faults; do
    declare -F "fault_$fault" >/dev/null || bench_fail "FAULTS: there is no fault $fault"
done
[ "$fault_seconds" -gt "$onset" ] || bench_fail "FAULT_SECONDS must be over $onset"
begin failures "$@"
tests/deps.sh --tools strace || exit 8
etcd_install
if [ -z "${BENCH_ISOLATED:-}" ]; then # only now, because the installations need the network
    bench_end
    TMPDIR=${bench_dir%/*} BENCH_ISOLATED=1 exec unshare -n tests/bench/failures.sh "$@"
fi
ip link set lo up || exit 8
results_begin failures records="$records" rate="$rate" before="$before" fault_seconds="$fault_seconds" \
    onset="$onset" warm_up="$warm_up" etcd="$(etcd --version | awk '{ print $3; exit }')"
step "the results go to $results"
for client in $clients; do
    system=$client killed=''
    [[ $client != @(native|redis) ]] || system=quorate
    measure "${faults/kill/}"
    [[ $faults != *kill* ]] || measure kill # last, because a restarted JVM is cold
    stop_servers
done
report failures "$results"
