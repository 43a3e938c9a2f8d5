# shellcheck shell=bash disable=SC2034
# SPDX-License-Identifier: Apache-2.0
#
# What ycsb.sh and failures.sh share: Cassandra, the generator and the files of results.
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

sources=$PWD/tests/bench/ycsb generator=$PWD/build/peers/ycsb jars=$PWD/build/peers/cassandra
size=${SIZE:-100}
failures=0
declare -A pids addresses # by system, with commas

# A stopped process ignores SIGTERM, and the data is deleted anyway.
trap '{ kill -KILL "${bench_pids[@]}"; bench_end; } 2>/dev/null' EXIT

# signal NAME SYSTEM
# shellcheck disable=SC2086
signal() { kill "-$1" ${pids[$2]//,/ }; }

step() { echo "bench: $SECONDS s: $*" >&2; }

# settle SYSTEM [MOST_SECONDS]: waits until the servers use under a tenth of a core, so that checkpoints,
# compactions and compilations are over.
settle() {
    local pid now before=-100
    for _ in $(seq $((2 * ${2:-30}))); do
        now=$(for pid in ${pids[$1]//,/ }; do cat "/proc/$pid/stat"; done | awk '{ s += $14 + $15 } END { print s }')
        [ $((now - before)) -ge 5 ] || return 0
        before=$now
        sleep 0.5
    done
}

# The generator loads the libquorate that was built with the programs under test.
build_generator() (
    local library=$bench_bin/../lib/libquorate.so
    mkdir -p "$generator" && rm -f "$generator"/*.go && cp "$sources"/{*.go,go.mod} client/*.h "$library" "$generator" &&
        cd "$generator" && ln -sf libquorate.so "$(objdump -p "$library" | awk '/SONAME/ { print $2 }')" &&
        CGO_ENABLED=1 CC=${CC:-cc} go build -mod=mod -buildvcs=false -o ycsb . &&
        ln -sfn "$(go list -m -f '{{.Dir}}' github.com/pingcap/go-ycsb)/workloads" workloads
)

install_cassandra() {
    cmp -s "$sources/pom.xml" "$jars/installed" && return
    rm -rf "$jars" && mkdir -p "$jars" && cp "$sources/pom.xml" "$jars" &&
        mvn -q -B -f "$jars/pom.xml" -DoutputDirectory="$jars" \
            org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies &&
        mv "$jars/pom.xml" "$jars/installed"
}

install_peers() {
    java -version 2>&1 | grep -q 'version "17\.' || bench_conda java openjdk=17
    command -v mvn >/dev/null || bench_conda maven maven openjdk=17
    go version 2>/dev/null | grep -qE 'go1\.(2[4-9]|[3-9][0-9])' || bench_conda go go-nocgo
    { install_cassandra && build_generator; } >"$bench_dir/install.log" 2>&1 ||
        bench_fail 'cannot install Cassandra and go-ycsb' "$bench_dir/install.log"
}

# ---- results ------------------------------------------------------------------------------------

# note NAME=VALUE...: adds a line to the results.
note() {
    python3 -c 'import json, sys; print(json.dumps(dict(word.split("=", 1) for word in sys.argv[1:])))' \
        "$@" >>"$results"
}

# results_begin PART SETTING=VALUE...: only runs with equal settings can be merged.
results_begin() {
    results=build/bench/$1/$(date -u +%Y%m%dT%H%M%S).jsonl
    mkdir -p "${results%/*}"
    note "${@:2}" size="$size" machine="$(bench_machine)" \
        cassandra="$(basename "$jars"/cassandra-all-*.jar .jar | cut -d - -f 3)" \
        java="$(java -version 2>&1 | awk -F '"' '/version/ { print $2 }')" \
        go-ycsb="$(awk '/go-ycsb/ { print substr($2, 2) }' "$sources/go.mod")"
}

# report PART FILE...: prints the tables, and with --write also updates the manual.
report() {
    local chart=build/bench/$1/$1.svg
    mkdir -p "${chart%/*}"
    python3 -B "$sources/report.py" "$1" "$chart" "${@:2}" >"$output" || exit 8
    cat "$output"
    [ "$failures" = 0 ] || bench_fail "$failures measurements failed; the results are in $results"
    [ -n "$write" ] || return 0
    cp "$chart" docs/reference/ && bench_page "$1"
}

# begin PART [--write] [FILE...]: with files, reports on those runs and exits.
begin() {
    local part=$1
    shift
    write=${WRITE:-}
    [ "${1:-}" != --write ] || { write=1 && shift; }
    [ $# = 0 ] || { report "$part" "$@"; exit; }
    [ -n "${BENCH_ISOLATED:-}" ] || install_peers
}

# generate SYSTEM BINDING WORKLOAD PROPERTY=VALUE...: prints a line of results.
generate() {
    GOGC=400 timeout --foreground 3600 "$generator/ycsb" "$2" "$generator/workloads/workload$3" \
        watch="${pids[$1]}" label.system="$1" fieldcount=1 fieldlength="$size" "${@:4}" \
        2>"$bench_dir/generator.log" && return
    tail -n 5 "$bench_dir/generator.log" >&2
    return 1
}

# ---- quorate ------------------------------------------------------------------------------------

quorate() { "$bench_bin/quorate" -e "$cluster_endpoints" "$@"; }

quorate_is_whole() {
    local status
    status=$(quorate cluster status) && [[ $status != *' slow ('* ]] || ! echo "$status"
}

# quorate_start sync|periodic: starts the cluster, or restarts it on its data.
quorate_start() {
    local i settings=(--redis 127.0.0.1:0 --redis-cluster yes --http 127.0.0.1:0
        --gossip-profile lan --durability "${1/periodic/interval=10000}")
    if [ -z "${pids[quorate]:-}" ]; then
        cluster_start quorate 3 "${settings[@]}"
    else
        bench_stop "${cluster_pids[@]}"
        rm -f "$cluster_dir"/n?.ports
        cluster_pids=() cluster_endpoints=''
        for i in 1 2 3; do
            cluster_add "${settings[@]}"
        done
    fi
    pids[quorate]=$cluster_watch
    addresses[quorate]=$(sed -n 's/^redis=//p' "$cluster_dir"/n?.ports | paste -sd ,)
    await_whole quorate
}

await_whole() {
    local until=$((SECONDS + 300))
    until "$1_is_whole" "${@:2}" >"$bench_dir/whole.log" 2>&1; do
        [ "$SECONDS" -lt "$until" ] || bench_fail "$1 does not become healthy" "$bench_dir/whole.log"
        sleep 0.3
    done
}

# ---- Cassandra ----------------------------------------------------------------------------------

cql() { "$generator/ycsb" cql "${addresses[cassandra]%%,*}" "$@"; }

# nodetool WORD...: on every node.
nodetool() {
    printf '%s\n' "${jmx_ports[@]}" | xargs -P 3 -I PORT java "@$sources/jvm.options" -XX:-AlwaysPreTouch \
        -XX:TieredStopAtLevel=1 -Duser.home="$bench_dir" -cp "$sources:$jars/*" \
        org.apache.cassandra.tools.NodeTool -h 127.0.0.1 -p PORT "$@" >&2 || failures=$((failures + 1))
}

# cassandra_is_whole [SOURCE]: every node can read from all replicas.
cassandra_is_whole() {
    local address source=${1:-"ycsb.usertable WHERE ycsb_key = 'none'"}
    for address in ${addresses[cassandra]//,/ }; do
        "$generator/ycsb" cql "$address" "SELECT * FROM $source" || return
    done
}

# cassandra_node NUMBER: starts a node, or restarts it on its data.
cassandra_node() {
    local node=$bench_dir/cassandra/n$1 host=127.0.0.$1
    mkdir -p "$node/triggers"
    printf '%s\n' dc=dc1 rack=rack1 >"$node/cassandra-rackdc.properties"
    printf '%s\n' "$(<"$sources/cassandra.yaml")" "${cassandra_settings[@]}" \
        "listen_address: $host" "rpc_address: $host" \
        "storage_port: $storage_port" "native_transport_port: $cql_port" \
        "initial_token: $((($1 - 2) * 6148914691236517205))" \
        'seed_provider:' '  - class_name: org.apache.cassandra.locator.SimpleSeedProvider' \
        '    parameters: [{seeds: "127.0.0.1,127.0.0.2,127.0.0.3"}]' >"$node/cassandra.yaml"
    jmx_ports[$1]=$(free_port)
    bench_spawn "$node.log" env LD_PRELOAD=libjemalloc.so.2 java "@$sources/jvm.options" \
        -javaagent:"$(echo "$jars"/jamm-*.jar)" -cp "$node:$sources:$jars/*" -Djava.io.tmpdir="$node" \
        -Dcassandra.storagedir="$node" -Dcassandra.logdir="$node" \
        -Dcassandra.jmx.local.port="${jmx_ports[$1]}" org.apache.cassandra.service.CassandraDaemon
    cassandra_pids[$1]=$bench_pid
}

# cassandra_table NAME FIELDS. YCSB's random values would not compress.
cassandra_table() {
    cql "CREATE TABLE ycsb.$1 (ycsb_key varchar PRIMARY KEY $(seq -f ', field%g varchar' 0 $(($2 - 1))))
        WITH compaction = {'class': 'UnifiedCompactionStrategy'} AND compression = {'enabled': false}
        AND speculative_retry = 'MIN(99p,${speculate:-50}ms)'" || bench_fail "cannot create the table $1"
}

# cassandra_start sync|periodic [YAML_LINE...]: starts the cluster, or restarts it on its data.
cassandra_start() {
    local i settings=('commitlog_sync: periodic' 'commitlog_sync_period: 10000ms' 'concurrent_writes: 16')
    # In batch mode a write keeps its thread until the sync, so the threads limit the size of a batch.
    [ "$1" = periodic ] || settings=('commitlog_sync: batch' 'concurrent_writes: 128')
    local running=${pids[cassandra]:-}
    if [ -n "$running" ]; then
        nodetool flush
        signal KILL cassandra
        bench_stop "${cassandra_pids[@]}"
    else
        storage_port=$(free_port) cql_port=$(free_port)
    fi
    cassandra_settings=("${settings[@]}" "${@:2}")
    for i in 1 2 3; do
        cassandra_node "$i"
    done
    pids[cassandra]=$(joined "${cassandra_pids[@]}")
    addresses[cassandra]=$(joined 127.0.0.{1,2,3}:"$cql_port")
    for i in 1 2 3; do
        timeout 300 tail --pid="${cassandra_pids[i]}" -n +1 -F "$bench_dir/cassandra/n$i.log" |
            grep -q 'Startup complete' || bench_fail 'Cassandra does not start' "$bench_dir/cassandra/n$i.log"
    done
    if [ -z "$running" ]; then
        # A node that the others have not met yet would miss the schema.
        await_whole cassandra system_distributed.repair_history
        bench_await cql "CREATE KEYSPACE IF NOT EXISTS ycsb
            WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3}"
        cassandra_table usertable 1
    fi
    await_whole cassandra
}

# jit_priority NICE: a few compiler threads compete with hundreds of others. Favouring them, which needs
# root, shortens the warm-up.
jit_priority() {
    local pid
    for pid in "${cassandra_pids[@]}"; do
        grep -ls ' Compiler' "/proc/$pid"/task/*/comm | cut -d / -f 5 | xargs renice --priority "$1" -p
    done >/dev/null 2>&1
}
