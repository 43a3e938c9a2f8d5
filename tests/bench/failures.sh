#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What the clients of quorate, Cassandra and etcd see while one node of three is slow, hangs in its
# syncs, is paused or is killed, and under overload. Needs strace, and root for a network namespace.
#
#     failures.sh [--write]            measures, and keeps the results in build/bench/failures
#     failures.sh [--write] FILE...    only reports on those results, and draws the last
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/ycsb/lib.sh
. tests/bench/ycsb/lib.sh

records=10000 before=2 onset=5 after=4
fault_seconds=${FAULT_SECONDS:-12}
warm_up=${WARM_UP:-30} # of Cassandra
rate=${RATE:-400}
systems=${SYSTEMS:-quorate cassandra etcd}
faults=${FAULTS:-none pauses cpu sync loss delay overload disk pause kill}
turn=0

ycsb() {
    generate "$system" hedged a hedged.system="$system" hedged.nodes="${addresses[$system]}" \
        recordcount="$records" requestdistribution=uniform threadcount=64 "$@"
}

# Prints the pid of etcd's leader, or of another system's next node. The nodes take turns, because a
# system may remember that one was slow.
victim() {
    local number=$((1 + turn % 3))
    [ "$system" != etcd ] || number=$(ETCDCTL_API=3 etcdctl --endpoints "$etcd_endpoints" endpoint status |
        awk '/, true, false, / { print NR }')
    cut -d , -f "$number" <<<"${pids[$system]}"
}

impair() { python3 -B "$sources/impair.py" "$1" "$fault_seconds" "${@:2}"; }

fault_none() { :; }
fault_pauses() { impair "$1" pauses 600 1000; }
fault_cpu() { impair "$1" pauses 95 5; }
fault_loss() { impair "$1" network 0 5; }
fault_delay() { impair "$1" network 200 0; }
fault_sync() { fault_disk "$1" 500ms; }

# A second client keeps 2,000 requests in flight. With `started`, its failures are no error.
fault_overload() {
    ycsb threadcount=2000 seconds="$fault_seconds" started="$bench_dir/overload" >/dev/null
}

fault_kill() {
    kill -KILL "$1" || return
    bench_stop "$1"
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
    local fault=$1 started=$bench_dir/$system-$1 pid client status
    await_whole "$system"
    turn=$((turn + 1))
    pid=$(victim) || return
    ycsb rate="$rate" threadcount=$((2 * rate)) warmup=2 seconds=$((before + fault_seconds + after)) \
        periods="$before,$((before + onset)),$((before + fault_seconds))" \
        started="$started" label.fault="$fault" >"$bench_dir/timeline" &
    client=$!
    bench_await test -e "$started" && sleep "$before" && "fault_$fault" "$pid"
    status=$?
    wait "$client" && [ "$status" = 0 ] && cat "$bench_dir/timeline" >>"$results"
}

[[ $systems =~ ^((quorate|cassandra|etcd) ?)+$ ]] || bench_fail 'SYSTEMS can have quorate, cassandra and etcd'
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
for system in $systems; do
    step "starting $system"
    if [ "$system" = etcd ]; then
        etcd_start
        pids[etcd]=$(joined "${etcd_pids[@]}") addresses[etcd]=$etcd_endpoints
    else
        # The optimizing compiler would still compete for the two cores during the faults.
        JDK_JAVA_OPTIONS='-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m' "${system}_start" sync
    fi
    ycsb >/dev/null || bench_fail "cannot load $system"
    if [ "$system" = cassandra ]; then
        ycsb seconds="$warm_up" >/dev/null
    else
        sleep $((warm_up * 2 / 3)) # a virtual machine can stall for a while after large processes exit
    fi
    for fault in $faults; do
        step "$system: $fault"
        timeline "$fault" || failures=$((failures + 1))
    done
    {
        kill -KILL "${bench_pids[@]}"
        bench_stop "${bench_pids[@]}"
    } 2>/dev/null
done
step "the results are in $results"
report failures "$results"
