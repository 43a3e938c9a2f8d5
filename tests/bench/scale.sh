#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What grows with keys, shards, nodes and values, and what overload, checkpoints and time do to a
# cluster on this machine.
#   make bench PARTS=scale      short, some thirteen minutes
#   BENCH=full make bench PARTS=scale  larger and longer: an hour
# The steps are size, memory, shards, nodes, copysets, cores, values, beside, overload, checkpoint and sustained. Copysets
# runs only if named, with the limits in PARTNERS and PUTS per run, and sustained if SUSTAINED, its seconds, is given.
# KEYS, SIZES, SHARDS, NODES, VALUES, DURATION (seconds of a
# measurement) and OVERLOAD (seconds) change what a part does; BENCH_DIR is where data goes.
# IDLE, AFTER and CHECKPOINT are the seconds of those phases, and MEMORY sets --memory.
# FACTOR is the overload as a multiple of the peak rate, and ONLY a regular expression that selects its rows.
# ROUNDS repeats each row and adds the mean. With SHARED=1, its generator shares all cores with the nodes, as in the other steps.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

full=$([ "${BENCH:-}" = full ] && echo 1)
sustained=${SUSTAINED:-}
parts=${PARTS:-size memory shards nodes cores values beside overload checkpoint${sustained:+ sustained}}
duration=${DURATION:-${full:+10}}
duration=${duration:-2}
keys=${KEYS:-100000}
connections=64
small=(--value-size 100 --connections "$connections")
bulk=(--connections 64 --depth 4 --timeout 1m) # for loading: a checkpoint of a large tree takes long

wanted() { [[ " $parts " == *" $1 "* ]]; }

# ---- what is measured ---------------------------------------------------------------------------

# generate --workload NAME OPTION...: becomes the generator of that workload.
generate() {
    local pid=$BASHPID
    [ -z "${generator_core:-}" ] || taskset -pc "$generator_core" "$pid" >/dev/null
    case $2 in
    script) exec python3 -B tests/bench/overload.py --endpoint "$(addresses redis)" "$@" ;;
    put-item) exec python3 -B tests/bench/overload.py --endpoint "$(addresses http)" "$@" ;;
    set) exec "$bench_bin/quorate" bench write --protocol redis --endpoint "$(addresses redis)" --format json "${@:3}" ;;
    esac
    exec "$bench_bin/quorate" bench --endpoint "$cluster_endpoints" --watch "$cluster_watch" --format json "$@"
}

addresses() { sed -n "s/^$1=//p" "$cluster_dir"/n?.ports | paste -sd ,; }

# bench NAME OPTION...: one run; what it said is kept under the name.
bench() {
    local aside
    bench_aside "$@"
    bench_wait "$1"
}

# The same beside what else goes on; bench_wait NAME takes its result.
bench_aside() {
    generate "${@:2}" >"$bench_dir/$1.json" 2>"$bench_dir/$1.err" </dev/null &
    aside=$!
    bench_pids+=("$aside")
}

bench_wait() {
    wait "$aside" || bench_fail "$1" "$bench_dir/$1.err"
    bench_forget "$aside"
    awk -f tests/bench/flat.awk "$bench_dir/$1.json" >"$bench_dir/$1.flat"
}

anonymous_kib() { awk '/^RssAnon/ { print $2 }' "/proc/$1/status"; }

# The largest of all nodes, in MiB.
anonymous() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        anonymous_kib "$pid"
    done | awk '$1 > most { most = $1 } END { printf "%.1f", most / 1024 }'
}

# Processor time of all nodes so far, in ms (the clock of /proc ticks 100 times a second).
busy_ms() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        sed 's/.*) //' "/proc/$pid/stat"
    done | awk '{ sum += $12 + $13 } END { print sum * 10 }'
}

# Calls of read and write that all nodes have made.
calls_so_far() {
    local pid
    for pid in "${cluster_pids[@]}"; do
        cat "/proc/$pid/io"
    done | awk '/^sysc/ { sum += $2 } END { printf "%.0f", sum }'
}

disk_bytes() { du -sc --block-size=1 "$@" | awk 'END { print $1 }'; }

# begin NODES SHARDS [SETTING...]
begin() {
    progress "starting $1 nodes, $2 shards"
    cluster_init=(--shards "$2")
    cluster_start scale "$1" "${@:3}"
}

fill() {
    progress "loading $1 keys of $2 bytes"
    bench_load --endpoint "$cluster_endpoints" --keys "$1" --value-size "$2" "${@:3}"
    bench_await tree_is_calm
}

# ---- size ---------------------------------------------------------------------------------------

# So many that they pay for their share of checkpoints.
writes_for() {
    echo $(($1 <= 100000 ? 200000 : 1200000))
}

part_size() {
    local count memory tree compacted rest
    say '**Number of keys** (3 nodes, 100 B), with a new cluster for each row. CPU is the total of all'
    say 'nodes. Memory is the RssAnon of the largest node, after loading and after the measurements.'
    say 'The tree columns give the bytes of data file per key and replica, before and after a'
    say 'compaction.'
    say
    head_row keys 'GET r=1 /s' 'CPU us' 'PUT w=2 /s' 'CPU us' 'MiB loaded' 'MiB after' 'tree B' \
        'compacted B' 'log MiB'
    for count in ${SIZES:-10000 100000 1000000 ${full:+10000000}}; do
        begin 3 256
        fill "$count" 100 "${bulk[@]}"
        memory=$(anonymous)
        progress "$count keys: get, put"
        bench get --workload read --r 1 --keys "$count" "${small[@]}" --duration "$duration"
        bench put --workload write --w 2 --keys "$count" "${small[@]}" --timeout 1m \
            --operations "$(writes_for "$count")"
        bench_await tree_is_calm
        rest=$(anonymous)
        "$bench_bin/quorate" compact --endpoint "$cluster_endpoints" --format json \
            >"$bench_dir/compact" 2>&1 || bench_fail "$count keys: compact" "$bench_dir/compact"
        read -r tree compacted < <(sed 's/.*_before":\([0-9]*\),.*_after":\([0-9]*\),.*/\1 \2/' \
            "$bench_dir/compact" | awk '{ before += $1; after += $2 } END { print before, after }')
        bench_stop "${cluster_pids[@]}"
        row "$count" "$(got get rate | cut -d. -f1)" "$(got get watched_together.us_each)" \
            "$(got put rate | cut -d. -f1)" "$(got put watched_together.us_each)" "$memory" "$rest" \
            "$(calc "$tree / $count / 3" %.0f)" "$(calc "$compacted / $count / 3" %.0f)" \
            "$(calc "$(disk_bytes "$cluster_dir"/n?/log) / 3 / 1048576" %.0f)"
        rm -rf "$cluster_dir"
    done
    say
}

part_memory() {
    local memory most count=${MEMORY_KEYS:-1000000}
    say "**Memory setting** (3 nodes, $count keys of 100 B): PUT w=2, 64 x 16, for $((duration * 5)) s."
    say 'CPU is the total of all nodes, and MiB is the peak RssAnon of any node.'
    say
    head_row --memory 'PUT /s' 'CPU us' 'p99 ms' refusals MiB 'tree B'
    for memory in ${MEMORIES:-64M 256M 1G}; do
        begin 3 256 --memory "$memory"
        fill "$count" 100 "${bulk[@]}"
        bench_aside put --workload write --w 2 --keys "$count" --connections 64 --depth 16 \
            --duration $((duration * 5))
        most=$(for ((i = 0; i < duration * 20; i++)); do anonymous && echo && sleep 0.25; done | sort -n | tail -n 1)
        bench_wait put
        row "$memory" "$(got put rate | cut -d. -f1)" "$(got put watched_together.us_each)" \
            "$(calc "$(got put latency.all.p99_us) / 1000" %.0f)" "$(errors_of put)" "$most" \
            "$(calc "$(disk_bytes "$cluster_dir"/n?/tree) / $count / 3" %.0f)"
        cluster_stop
    done
    say
}

# ---- shards and nodes ---------------------------------------------------------------------------

idle_seconds=${IDLE:-5}

# one_shape NODES SHARDS: a row.
one_shape() {
    local nodes=$1 before fresh idle calls
    local wide=(--value-size 100 --connections $((connections * nodes / 3)))
    begin "$nodes" "$2"
    sleep 3
    fresh=$(anonymous)
    before=$(busy_ms)
    sleep "$idle_seconds"
    idle=$(calc "($(busy_ms) - $before) / $idle_seconds / $nodes" %.1f)
    fill "$keys" 100 "${bulk[@]}"
    progress "$nodes nodes, $2 shards"
    bench get --workload read --r 1 --keys "$keys" "${wide[@]}" --duration "$duration"
    calls=$(calls_so_far)
    bench put --workload write --w 2 --keys "$keys" "${wide[@]}" --duration "$duration" --warm-up 0
    calls=$(calc "($(calls_so_far) - $calls) / $(got put rate) / $duration" %.1f)
    bench deep --workload write --w 2 --keys "$keys" "${wide[@]}" --duration "$duration" --depth 16
    row "$nodes" "$2" "$fresh" "$idle" "$(got get rate | cut -d. -f1)" \
        "$(got get watched_together.us_each)" "$(got put rate | cut -d. -f1)" \
        "$(got put watched_together.us_each)" "$calls" "$(got deep watched_together.us_each)" \
        "$(anonymous)"
    cluster_stop
}

shape_head() {
    head_row nodes shards 'idle MiB' 'idle ms/s' 'GET r=1 /s' 'CPU us' 'PUT w=2 /s' 'CPU us' \
        calls 'CPU us, depth 16' 'MiB after'
}

part_shards() {
    local count
    say "**Number of shards** (3 nodes, $keys keys of 100 B). The idle columns give the memory and"
    say 'CPU time of an empty node. Calls are the read and write system calls of all nodes per PUT.'
    say
    shape_head
    for count in ${SHARDS:-64 256 4096 ${full:+65536}}; do
        one_shape 3 "$count"
    done
    say
}

part_nodes() {
    local count
    say "**Number of nodes** (256 shards, $keys keys of 100 B), all on one machine. The number of"
    say 'connections grows with the nodes, so that the concurrency per node stays constant.'
    say
    shape_head
    for count in ${NODES:-3 5 9 15}; do
        one_shape "$count" 256
    done
    say
}

# put_cost NODES PARTNERS: a row with the median and the range of three runs.
put_cost() {
    local round costs=() cluster_init=(--shards 512 --partners "$2")
    local load=(--workload write --distribution uniform --keys 30000 --connections "$1" --depth 32
        --timeout 20s --warm-up 0 --operations "${PUTS:-40000}")
    progress "$1 nodes, partners $2"
    bench_patience=60 cluster_start copysets "$1" --memory 64M --gossip-profile lan
    bench_await "$bench_bin/quorate" -e "$cluster_endpoints" cluster status || bench_fail 'the cluster is not healthy'
    bench warm "${load[@]}"
    for round in 1 2 3; do
        bench put "${load[@]}"
        [ "$(got put failed)" = 0 ] || bench_fail 'some puts failed' "$bench_dir/put.json"
        costs+=("$(calc "$(got put watched_together.us_each)" %.1f)")
    done
    mapfile -t costs < <(printf '%s\n' "${costs[@]}" | sort -g)
    first_cost=${first_cost:-${costs[1]}}
    row "$1" "${2/#0/none}" "${costs[1]}" "${costs[0]}-${costs[2]}" "$(calc "${costs[1]} / $first_cost")"
    cluster_stop
}

part_copysets() {
    local count limit first_cost=''
    say '**Copysets** (512 shards, 32 puts in flight per node), all on one machine. CPU time covers all nodes.'
    say
    head_row nodes 'limit on partners' 'CPU us per put' range 'over the first row'
    for count in ${NODES:-3 12 48}; do
        for limit in ${PARTNERS:-0 8 4}; do
            ((limit >= count - 1)) || put_cost "$count" "$limit" # a higher limit changes nothing
        done
    done
    say
}

# ---- processors ---------------------------------------------------------------------------------

# on_cores COUNT OPTION...: the rate of so many nodes and threads of the client, on as many processors.
on_cores() {
    local count=$1
    shift
    taskset -c "0-$((count - 1))" "$bench_bin/quorate" bench --endpoint "${of_cores[count]}" --format json \
        --keys "$keys" --threads "$count" --connections $((connections * count)) --depth 16 \
        --warm-up 0.3 --duration 1 "$@" | awk -f tests/bench/flat.awk | awk '$1 == "rate" { print $2 }'
}

# cores_row TITLE OPTION...
cores_row() {
    local title=$1 round
    shift
    for round in 1 2 3 4 5; do
        progress "$title, round $round"
        echo "$(on_cores 1 "$@") $(on_cores 2 "$@")"
    done | awk '{ printf "%.2f %.0f %.0f\n", $2 / $1, $1, $2 }' | sort -n >"$bench_dir/cores"
    read -r ratio one two < <(sed -n 3p "$bench_dir/cores")
    row "$title" "$one" "$two" "$ratio" "$(cut -d ' ' -f 1 "$bench_dir/cores" | sed -n '1p;$p' | paste -sd -)"
}

part_cores() {
    local count of_cores=() pids=() ratio one two
    [ "$(nproc)" -ge 2 ] || return 0
    cluster_init=(--replicas 1)
    for count in 1 2; do
        cluster_wrap=(taskset -c "0-$((count - 1))")
        cluster_start "cores$count" "$count"
        fill "$keys" 100 "${bulk[@]}"
        of_cores[count]=$cluster_endpoints pids+=("${cluster_pids[@]}")
    done
    cluster_wrap=()
    say '**Number of cores**, with one node and one client thread (64 x 16) per core, and one replica'
    say 'of each key. The table shows the round with the median ratio, out of five.'
    say
    head_row work 'one /s' 'two /s' ratio 'of all rounds'
    cores_row GET --workload read
    cores_row PUT --workload write
    say
    bench_stop "${pids[@]}"
    rm -rf "$bench_dir"/cores?
}

# ---- values -------------------------------------------------------------------------------------

# MB/s of a copy in memory, of 1 MiB pieces.
copy_rate() {
    LC_ALL=C dd if=/dev/zero of=/dev/null bs=1M count=4000 2>&1 |
        awk '/copied/ { for (i = 1; i < NF; i++) if ($i == "s,") s = $(i - 1); printf "%.0f", $1 / s / 1e6 }'
}

# MB/s of pieces written to the disk one after the other, each made durable.
append_rate() {
    mkdir -p "$bench_dir/disk"
    "$bench_programs/disk_main" append "$bench_dir/disk" 1048576 1 1 |
        awk '{ printf "%.0f", $1 * 1048576 / 1e6 }'
    rm -rf "$bench_dir/disk"
}

mb_per_s() { calc "$(got "$1" rate) * $2 / 1e6" %.0f; }

part_values() {
    local size count connections seconds
    progress 'memory and disk alone'
    say "**Value size** (3 nodes, r=1, w=2). This machine copies $(copy_rate) MB/s in"
    say "memory, and appends $(append_rate) MB/s to its disk durably, 1 MiB at a time. MB/s counts"
    say 'the values that the client sent or received. A PUT writes to three logs and data files.'
    say
    head_row value 'GET /s' 'GET MB/s' 'CPU us' 'p99 ms' 'PUT /s' 'PUT MB/s' 'CPU us' 'p99 ms' 'MiB after'
    for size in ${VALUES:-1024 65536 1048576 8388608}; do
        count=$(calc "($size < 4096 ? 20000 : 200000000 / $size)" %.0f)
        connections=$((size > 1000000 ? 8 : 32))
        seconds=$(calc "($size > 1000000 && $duration < 5 ? 5 : $duration)" %g) # one large write can take a second
        begin 3 256
        fill "$count" "$size" --connections "$((size > 4000000 ? 1 : connections))"
        progress "values of $size bytes"
        bench get --workload read --r 1 --keys "$count" --connections "$connections" \
            --value-size "$size" --duration "$seconds"
        bench put --workload write --w 2 --keys "$count" --connections "$connections" \
            --value-size "$size" --duration "$seconds"
        row "$size" "$(got get rate | cut -d. -f1)" "$(mb_per_s get "$size")" \
            "$(got get watched_together.us_each)" \
            "$(calc "$(got get latency.all.p99_us) / 1000")" \
            "$(got put rate | cut -d. -f1)" "$(mb_per_s put "$size")" \
            "$(got put watched_together.us_each)" \
            "$(calc "$(got put latency.all.p99_us) / 1000")" "$(anonymous)"
        cluster_stop
    done
    say
}

# ---- small beside large -------------------------------------------------------------------------

# small_get NAME: an open loop of small reads.
small_get() {
    bench "$1" --workload read --r 1 --keys 10000 "${small[@]}" --rate 2000 \
        --duration "$((duration * 2))"
}

# beside TITLE ENDPOINTS WORKLOAD...: the large values go to those.
beside() {
    local what=$1 endpoints=$2
    shift 2
    cluster_endpoints=$endpoints bench_aside big --workload "$@" --bucket big --keys 100 --value-size 1048576 --warm-up 0 \
        --duration "$((duration * 2 + 4))"
    sleep 1
    small_get beside
    bench_wait big
    row "$what" "$(calc "$(got beside latency.all.p50_us) / 1000")" \
        "$(calc "$(got beside latency.all.p99_us) / 1000")" \
        "$(calc "$(got beside latency.all.p99_us) / $(got alone latency.all.p99_us)" %.1f)" \
        "$(mb_per_s big 1048576)"
}

# Large values are written until the memtables have had all of their memory once: the first use of a page
# costs a virtual machine more than all the rest.
big_fill() {
    bench_load --endpoint "$cluster_endpoints" --bucket big --keys 100 --value-size 1048576 --connections 4
    bench warm --workload write --bucket big --keys 100 --value-size 1048576 --connections 4 --warm-up 0 \
        --operations 600
    bench_await tree_is_calm
}

part_beside() {
    local other others
    cluster_start other 3
    big_fill
    other=$cluster_endpoints others=("${cluster_pids[@]}")
    begin 3 256
    fill 10000 100
    big_fill
    say '**Small reads beside large values**: 2,000 GET r=1 of 100 B per second from one client,'
    say 'while another client transfers 1 MiB values. In the *elsewhere* rows, these go to a second'
    say 'cluster on the same machine, which isolates the effect of sharing the cores.'
    say
    head_row beside 'p50 ms' 'p99 ms' 'to alone' 'MB/s beside'
    small_get alone
    row nothing "$(calc "$(got alone latency.all.p50_us) / 1000")" \
        "$(calc "$(got alone latency.all.p99_us) / 1000")" 1.0 -
    beside 'GET, 1 connection' "$cluster_endpoints" read --r 1 --connections 1
    beside 'the same elsewhere' "$other" read --r 1 --connections 1
    beside 'PUT, 1 connection' "$cluster_endpoints" write --w 2 --connections 1
    beside 'the same elsewhere' "$other" write --w 2 --connections 1
    beside 'GET, 8 connections' "$cluster_endpoints" read --r 1 --connections 8
    beside 'PUT, 8 connections' "$cluster_endpoints" write --w 2 --connections 8
    say
    cluster_stop
    bench_stop "${others[@]}"
    rm -rf "$bench_dir/other"
}

# ---- overload -----------------------------------------------------------------------------------

overload_seconds=${OVERLOAD:-${full:+60}}
overload_seconds=${overload_seconds:-10} overload_factor=${FACTOR:-3}

# How often the nodes' logs say so of another.
said_of_members() {
    cat "$cluster_dir"/n*.log | grep -c "gossip: .* $1\$"
}

slow_verdicts() { cat "$cluster_dir"/n*.log | grep -c 'this node is slow'; }

errors_of() {
    awk '$1 ~ /^errors\./ { sub(/^errors\./, "", $1); printf "%s%s %d", sep, $1, $2; sep = ", " }
         END { if (!sep) printf "none" }' "$bench_dir/$1.flat"
}

# The mean successes per second, without the replies that arrive after the load has ended.
goodput() {
    awk '$1 ~ /^seconds\.[0-9]+\.operations$/ { sum += $2; count++ } END { printf "%.0f", sum / count }' "$bench_dir/$1.flat"
}

# usual FIELD NAME: its median over the seconds of a run.
usual() {
    awk -v field="$1" '$1 ~ "^seconds[.][0-9]+[.]" field "$" { print $2 }' "$bench_dir/$2.flat" | sort -n |
        awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] + 0 }'
}

# Until after how many seconds a p99 was beyond 3 times what is usual, or a request failed.
normal_after() {
    awk -v normal="$1" '
        $1 ~ /^seconds\.[0-9]+\.(p99_us|failed)$/ {
            split($1, path, ".")
            if (path[2] >= last) last = path[2] + 1
            if (path[3] == "p99_us" ? $2 > 3 * normal : $2 > 0) bad = path[2] + 1
        }
        END { print (bad == last ? "not within " last : bad + 0) }' "$bench_dir/after.flat"
}

overload_round() {
    local work=$1 peak modest normal dead suspected slow most=0 now
    # More connections alone cost CPU time, so the peak has as many as the overload.
    local light=(--connections 64 --depth 16) busy=(--connections 1024 --depth 8) heavy=(--connections 1024 --depth 128)
    shift
    # HTTP clients do not pipeline, so only more connections can overload a node. It accepts 1,024 of them.
    [ "$1" != put-item ] || light=(--connections 512) busy=(--connections 512) heavy=(--connections 3000)
    bench peak --workload "$@" --keys "$keys" "${busy[@]}" --duration "$((duration * 2))"
    peak=$(got peak rate)
    modest=$(calc "$peak / 5" %.0f)
    bench_await tree_is_calm
    bench calm --workload "$@" --keys "$keys" "${light[@]}" --rate "$modest" \
        --duration "$((duration * 2 + 1))"
    normal=$(usual p99_us calm)
    dead=$(said_of_members 'is dead') suspected=$(said_of_members 'does not answer') slow=$(slow_verdicts)
    progress "$work: overload"
    bench_aside over --workload "$@" --keys "$keys" "${heavy[@]}" \
        --rate "$(calc "$peak * $overload_factor" %.0f)" --warm-up 2 --duration "$overload_seconds"
    while kill -0 "$aside" 2>/dev/null; do
        now=$(anonymous)
        most=$(calc "($now > $most ? $now : $most)" %.0f)
        sleep 0.5
    done
    bench_wait over
    progress "$work: after it"
    bench after --workload "$@" --keys "$keys" "${light[@]}" --rate "$modest" \
        --warm-up 0 --duration "${AFTER:-10}"
    row "$work" "$(calc "$peak" %.0f)" "$(goodput over)" \
        "$(calc "$(goodput over) / $peak")" "$(errors_of over)" \
        "$(calc "$normal / 1000")" "$(calc "$(got after seconds.0.p99_us) / 1000")" \
        "$(normal_after "$normal")" "$most" \
        "$(($(said_of_members 'is dead') - dead)), $((
            $(said_of_members 'does not answer') - suspected)), $(($(slow_verdicts) - slow))"
}

# The speed of a shared core can change between a peak and its overload, so one round proves little.
overload_row() {
    local round rounds=${ROUNDS:-1} peak=0 good=0
    [[ $1 =~ ${ONLY:-.} ]] || return 0
    for ((round = 0; round < rounds; round++)); do
        overload_round "$@"
        peak=$(calc "$peak + $(got peak rate) / $rounds") good=$(calc "$good + $(goodput over) / $rounds")
    done
    ((rounds == 1)) || row "**$1, mean**" "$(calc "$peak" %.0f)" "$(calc "$good" %.0f)" \
        "$(calc "$good / $peak")" '' '' '' '' '' ''
}

# Sending three times as many requests would otherwise take a quarter of the nodes' CPU time.
reserve_generator_core() {
    local pid last=$(($(nproc) - 1))
    [ "$last" != 0 ] && [ -z "${SHARED:-}" ] || return 0
    for pid in "${cluster_pids[@]}"; do
        taskset -apc "0-$((last - 1))" "$pid" >/dev/null || bench_fail 'cannot reserve a core; set SHARED=1'
    done
    generator_core=$last
}

part_overload() {
    local generator_core=''
    ulimit -n "$(ulimit -Hn)"
    begin 3 256 --redis 127.0.0.1:0 --http 127.0.0.1:0
    bench_await curl -f "$(addresses http | cut -d , -f 1)" -H 'X-Amz-Target: DynamoDB_20120810.CreateTable' \
        -d '{"TableName": "items", "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}], "BillingMode": "PAY_PER_REQUEST",
             "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}]}' || bench_fail 'cannot create a table'
    fill "$keys" 100 "${bulk[@]}"
    reserve_generator_core
    say "**Overload** (3 nodes, $keys keys of 100 B): $overload_factor times the rate of the closed loop for"
    say "$overload_seconds s, over 1,024 connections with up to 128 requests each. The closed loop has the same"
    say 'connections with 8 each (HTTP: 3,000 and 512 connections with one). p99 is measured'
    say 'per second at a fifth of the peak rate, before and after the overload. It is normal again when'
    say 'it is below three times the earlier median and no request fails.'
    say 'A dropped request found every connection full, and never reached a node.'
    [ -z "$generator_core" ] || say 'The generator has one core, and the nodes share the others.'
    say
    head_row work 'peak /s' 'goodput /s' ratio refusals 'p99 ms before' 'in the 1st s after' \
        'normal after s' 'MiB at most' 'marked dead, suspect, slow'
    overload_row 'GET r=1' read --r 1
    overload_row 'GET r=2' read --r 2
    overload_row 'PUT w=2' write --w 2
    overload_row 'Conditional PUT' write --conditional
    overload_row 'Redis SET' set
    overload_row 'Redis script' script
    overload_row 'DynamoDB PutItem' put-item
    say
    cluster_stop
}

# ---- checkpoints --------------------------------------------------------------------------------

# Says at which times (seconds since the epoch) a tree was written.
watch_trees() {
    local latest=0 now
    while :; do
        now=$(stat -c %.3Y "$cluster_dir"/n?/tree/data.mdb | sort -n | tail -n 1)
        [ "$now" = "$latest" ] || echo "$now"
        latest=$now
        sleep 0.1
    done
}

# floor_at RATE: a row for plain servers that only append to logs.
floor_at() {
    "$bench_bin/quorate" bench --workload write --floor fanout-log "${small[@]}" --rate "$1" --format json \
        --duration $((duration * 5)) | awk -f tests/bench/flat.awk >"$bench_dir/floor.flat"
    row 'of fanout-log at that rate' $((duration * 5)) "$(calc "$(usual p99_us floor) / 1000")" \
        "$(calc "$(usual max_us floor) / 1000")"
}

part_checkpoint() {
    local peak ended seconds=${full:+120}
    seconds=${CHECKPOINT:-${seconds:-30}}
    begin 3 256 --memory "${MEMORY:-256M}" # with more they are too rare
    fill "${KEYS:-300000}" 100 "${bulk[@]}"
    progress 'checkpoints: peak'
    bench peak --workload write --w 2 --keys "${KEYS:-300000}" "${small[@]}" --duration "$((duration * 2))"
    peak=$(got peak rate)
    bench_await tree_is_calm
    watch_trees >"$bench_dir/trees" &
    local watcher=$!
    bench_pids+=("$watcher")
    progress "checkpoints: $seconds s"
    bench half --workload write --w 2 --keys "${KEYS:-300000}" "${small[@]}" --warm-up 1 \
        --rate "$(calc "$peak / 2" %.0f)" --duration "$seconds"
    ended=$(date +%s.%N)
    bench_stop "$watcher"
    say "**Checkpoints** (3 nodes, ${KEYS:-300000} keys of 100 B, --memory ${MEMORY:-256M}): PUT w=2 at half of the"
    say "peak, $(calc "$peak / 2" %.0f)/s for $seconds s. A second has a checkpoint if a data file"
    say 'was written in that second or the next. The figures are medians over the seconds.'
    say
    head_row seconds number 'p99 ms' 'longest ms'
    awk -v began="$(calc "$ended - $seconds" %.3f)" '
        function median(list, count,    i, j, value) {
            for (i = 2; i <= count; i++) {
                value = list[i]
                for (j = i - 1; j >= 1 && list[j] > value; j--)
                    list[j + 1] = list[j]
                list[j + 1] = value
            }
            return count ? list[int((count + 1) / 2)] / 1000 : 0
        }
        NR == FNR { at = int($1 - began); with[at] = with[at - 1] = 1; next }
        $1 ~ /^seconds\.[0-9]+\./ { split($1, path, "."); of[path[2], path[3]] = $2
                                    if (path[2] > last) last = path[2] }
        END {
            for (s = 0; s < last; s++) {
                if (s in with) { p[++n] = of[s, "p99_us"]; m[n] = of[s, "max_us"] }
                else { q[++k] = of[s, "p99_us"]; x[k] = of[s, "max_us"] }
            }
            a = median(p, n); b = median(q, k)
            printf "| with a checkpoint | %d | %.2f | %.2f |\n", n, a, median(m, n)
            printf "| without | %d | %.2f | %.2f |\n", k, b, median(x, k)
            printf "| ratio | | %.1f | |\n", b ? a / b : 0
        }' "$bench_dir/trees" "$bench_dir/half.flat" | tee -a "$output"
    cluster_stop
    floor_at "$(calc "$peak / 2" %.0f)"
    say
}

# ---- for long -----------------------------------------------------------------------------------

part_sustained() {
    local count=${KEYS:-10000000} every run
    begin 3 256
    fill "$count" 100 "${bulk[@]}"
    say "**For long** (3 nodes, $count keys of 100 B): random PUT w=2 for $sustained s. Memory is the"
    say 'RssAnon of the largest node.'
    say
    bench_aside long --workload write --w 2 --keys "$count" "${small[@]}" --warm-up 1 --duration "$sustained"
    run=$aside
    every=$((sustained > 100 ? sustained / 10 : 10))
    head_row s MiB 'tree GiB'
    local at=0
    while kill -0 "$run" 2>/dev/null && [ "$at" -lt "$sustained" ]; do
        row "$at" "$(anonymous)" \
            "$(calc "$(disk_bytes "$cluster_dir"/n?/tree) / 1073741824")"
        sleep "$every"
        at=$((at + every))
    done
    bench_wait long
    row "$sustained" "$(anonymous)" "$(calc "$(disk_bytes "$cluster_dir"/n?/tree) / 1073741824")"
    say
    awk -v span="$((sustained > 180 ? 60 : sustained / 3))" '
        $1 ~ /^seconds\.[0-9]+\.operations$/ { split($1, path, "."); of[path[2]] = $2
                                               if (path[2] + 0 > last) last = path[2] + 0 }
        END {
            for (s = 0; s < span; s++) { first += of[s]; end += of[last - s] }
            printf "First %d s %.0f/s, last %d s %.0f/s, ratio %.2f.\n", span, first / span, span,
                end / span, first ? end / first : 0
        }' "$bench_dir/long.flat" | tee -a "$output"
    say
    cluster_stop
}

# ---- all of it ----------------------------------------------------------------------------------

: >"$output"
times=$(bench_times)
say "$(bench_machine)"
say
say "Client and nodes share the processors; durability sync; ${duration} s for each measurement."
say
for part in size memory shards nodes copysets cores values beside overload checkpoint sustained; do
    wanted "$part" || continue
    [ "$part" != sustained ] || [ -n "$sustained" ] || continue
    "part_$part"
done
say "CPU steal time: $(bench_stolen "$times") %."
