#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# YCSB on quorate and Cassandra: three nodes, three replicas, quorum reads and writes. One cluster is
# stopped with SIGSTOP while the other is measured. The variables below set the sizes and times.
# PERIODIC and SYNC choose from the workloads a, b, c, f, uniform, wide, fixed and dynamodb.
#
#     ycsb.sh [--write]            measures, and keeps the results in build/bench/ycsb
#     ycsb.sh [--write] FILE...    only reports, on all rounds of those results
#     PARTS=space ycsb.sh          only loads the records, and prints the disk space before and after compaction
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/ycsb/lib.sh
. tests/bench/ycsb/lib.sh

records=${RECORDS:-1000000}
small=$((records / 10)) # for ten fields, and for DynamoDB
rounds=${ROUNDS:-3}
duration=${DURATION:-30}
warm_up=${WARM_UP:-120} # of Cassandra after each start; loading replaces half of it
threads=${THREADS:-128}
rate=${RATE:-1000}
systems=${SYSTEMS:-quorate cassandra}
declare -A works=([periodic]=${PERIODIC-a wide c} [sync]=${SYNC-a fixed})

export AWS_ACCESS_KEY_ID=bench AWS_SECRET_ACCESS_KEY=bench AWS_EC2_METADATA_DISABLED=true

# ycsb load|run SYSTEM WORK [PROPERTY=VALUE...]
ycsb() {
    local system=$2 work=$3 binding=${2/quorate/redis} workload=a count=$records own=()
    case $work in
    [abcf]) workload=$work ;;
    uniform) own=(requestdistribution=uniform) ;;
    fixed) own=(rate="$rate") ;;
    wide) count=$small own=(table=wide fieldcount=10 redis.datatype=hash) ;;
    dynamodb)
        [ "$system" = quorate ] || return 0
        binding=dynamodb count=$small own=(dynamodb.region=local dynamodb.consistent.reads=true
            dynamodb.endpoint="http://$(sed -n 's/^http=//p' "$cluster_dir/n1.ports")")
        ;;
    esac
    [ "${client:-}" != native ] ||
        binding=clients own=(clients.system=native clients.nodes="$cluster_endpoints" clients.speculate=1h clients.bulk=true)
    [ "$1" = run ] || count=$((count + 1)) # go-ycsb's Zipfian range includes its upper bound
    generate "$system" "$binding" "$workload" command="$1" recordcount="$count" threadcount="$threads" \
        requestdistribution=zipfian label.work="$work" label.durability="$durability" \
        cassandra.cluster="${addresses[$system]}" cassandra.keyspace=ycsb cassandra.connections=1 \
        redis.addr="${addresses[$system]//,/;}" redis.mode=cluster redis.datatype=string \
        redis.max_redirects=-1 redis.read_timeout=30s "${own[@]}" "${@:4}"
}

wants() { [[ " ${works[*]} " == *" $1 "* ]]; }

# data_files SYSTEM FIND_ACTION...: without the logs.
data_files() { find "$bench_dir/$1" -type f \( -name data.mdb -o -path '*/data/ycsb/*' \) "${@:2}"; }

disk() { data_files "$1" -printf '%b\n' | awk '{ s += $1 } END { print s / 2048 / 3 }'; }

cache() { data_files "$1" -exec python3 "$sources/cache.py" {} +; }

load() {
    local work
    step "loading $1"
    ycsb load "$1" a threadcount=256 label.work=load >>"$results" || bench_fail "cannot load $1"
    if [ "$1" = cassandra ]; then
        nodetool flush ycsb
        cassandra_table wide 10
    else
        quorate_start "$durability" # a shutdown writes a checkpoint
    fi
    settle "$1"
    note system="$1" disk="$(disk "$1")"
    for work in wide dynamodb; do
        ! wants "$work" || ycsb load "$1" "$work" >/dev/null || failures=$((failures + 1))
    done
}

prepare() {
    local system=$1 is_loaded=${pids[$1]:-} seconds=$((warm_up / 40 + 1))
    step "starting $system ($durability)"
    [ -z "$is_loaded" ] || signal CONT "$system"
    # On a healthy cluster, the dynamic snitch only sends reads away from the local replica.
    "${system}_start" "$durability" 'dynamic_snitch: false' 'commitlog_disk_access_mode: direct' \
        {read,write}'_request_timeout: 10s'
    [ "$system" = quorate ] || { jit_priority -15; seconds=$warm_up; }
    [ -n "$is_loaded" ] || { load "$system"; seconds=$((seconds / 2 + 1)); }
    step "warming $system up"
    cache "$system"
    [[ ${works[$durability]} != *wide* ]] || ycsb run "$system" wide seconds=$((seconds / 6 + 1)) >/dev/null
    ycsb run "$system" a seconds="$seconds" >/dev/null
    settle "$system"
    [ "$system" = quorate ] || jit_priority 0
}

# The Redis binding wraps each value in JSON. Through the native API, quorate stores the same bytes as Cassandra.
space() {
    local client system loaded node durability=periodic
    head_row Client 'MiB per node after loading' 'After compaction'
    for client in ${systems/quorate/native quorate}; do
        system=${client/native/quorate}
        "${system}_start" periodic {read,write}'_request_timeout: 60s'
        works=() && load "$system"
        loaded=$(disk "$system")
        if [ "$system" = cassandra ]; then
            nodetool compact ycsb
        else
            for node in ${cluster_endpoints//,/ }; do
                "$bench_bin/quorate" -e "$node" compact >&2 || bench_fail "cannot compact $node"
            done
        fi
        settle "$system"
        row "${client/quorate/redis}" "$(calc "$loaded" %.1f)" "$(calc "$(disk "$system")" %.1f)"
        # shellcheck disable=SC2086
        bench_kill ${pids[$system]//,/ }
        rm -rf "${bench_dir:?}/$system"
        pids[$system]=''
    done
    exit $((failures > 0))
}

# memory SYSTEM FIELD: MiB per node.
memory() {
    local pid
    for pid in ${pids[$1]//,/ }; do
        grep "^$2:" "/proc/$pid/status"
    done | awk '{ s += $2 } END { print s / 1024 / NR }'
}

measure() {
    local system=$1 round=$2 work warmup=3
    step "$durability, round $round of $rounds: $system"
    signal CONT "$system"
    await_whole "$system"
    for work in ${works[$durability]}; do
        cache "$system"
        ycsb run "$system" "$work" warmup="$warmup" seconds="$duration" label.round="$round" >>"$results" ||
            failures=$((failures + 1))
        warmup=1
    done
    note system="$system" resident="$(memory "$system" VmRSS)" anonymous="$(memory "$system" RssAnon)"
    signal STOP "$system"
    sync -f "$bench_dir" # so that the next system does not pay for these writes
}

# shellcheck disable=SC2048
for work in ${works[*]}; do
    [[ $work =~ ^([abcf]|uniform|wide|fixed|dynamodb)$ ]] || bench_fail "no such workload: $work"
done
[[ $systems =~ ^((quorate|cassandra) ?)+$ ]] || bench_fail 'SYSTEMS can have quorate and cassandra'
begin ycsb "$@"
results_begin ycsb records="$records" small="$small" duration="$duration" warm_up="$warm_up" \
    threads="$threads" rate="$rate"
[ "${PARTS:-}" != space ] || space
for durability in periodic sync; do
    [ -n "${works[$durability]}" ] || continue
    for system in $systems; do
        prepare "$system"
    done
    for system in $systems; do
        signal STOP "$system" # only now, so that quorate's automatic compaction has had its time
    done
    for round in $(seq "$rounds"); do
        for system in $(tr ' ' '\n' <<<"$systems" | if ((round % 2)); then cat; else tac; fi); do
            measure "$system" "$round"
        done
    done
done
for system in $systems; do
    note system="$system" final_disk="$(disk "$system")"
done
step "the results are in $results"
report ycsb "$results"
