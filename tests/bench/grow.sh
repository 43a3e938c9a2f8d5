#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster that grows, and what requests notice of it.
#   make bench PARTS=grow:join,switch,double,nine
#
#   join     KEYS=1000000 on three nodes: a fourth joins while nobody asks, a fifth beside requests
#   switch   places change hands SWITCHES=21 times, while all requests want all copies
#   double   DOUBLE_KEYS=10000000 on three nodes: the shards double, and AFTER=15 seconds of counting
#   nine     NINE_KEYS=100000 on one node, on nine with three copies of 1,024 shards, on three
#
# RATE=2000 reads and writes a second, or with RATE=full as many as are answered; nine is run with both.
# QUIET=5 seconds of them are measured before. BENCH_DIR is where data goes.
# Loading takes longest: what is loaded stays in the folder LOADED, for the next run.
# The trees are read into the page cache first; with COLD=1 none of it is there.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

rate=${RATE:-2000}

quorate() { "$bench_bin/quorate" "$@"; }

# ---- clusters -------------------------------------------------------------------------------------

all_equal() {
    quorate verify --wait 60s >"$bench_dir/verify" 2>&1 || bench_fail 'copies differ' "$bench_dir/verify"
}

# load_into FOLDER: the directories of three nodes that hold the keys. Their settings are for haste.
load_into() {
    progress "loading $keys keys"
    cluster_start load 3 --durability interval=1000 --memory 4G
    export QUORATE_ENDPOINTS=$cluster_endpoints
    bench_load --keys "$keys" --depth 16 --w all --timeout 1m
    all_equal
    bench_stop "${cluster_pids[@]}"
    rm -f "$cluster_dir"/n?.* "$cluster_dir"/n?/ring # they will have other ports
    mv "$cluster_dir" "$1"
}

uncache() { find "$1" -type f -exec dd if={} iflag=nocache count=0 status=none \;; }

# Three nodes with default settings that hold the keys.
cluster_loaded() {
    local folder=$bench_dir/loaded
    if [ -z "${LOADED:-}" ]; then
        load_into "$folder"
    else
        mkdir -p "$LOADED"
        [ -d "$LOADED/$keys" ] || load_into "$LOADED/$keys"
        cp -a "$LOADED/$keys" "$folder" || bench_fail "$LOADED/$keys cannot be copied"
    fi
    sync -f "$folder"
    [ -z "${LOADED:-}" ] || uncache "$LOADED/$keys" # it has pushed half of its copy out
    if [ -n "${COLD:-}" ]; then uncache "$folder"; else cat "$folder"/n?/tree/* >/dev/null; fi
    cluster_dir=$folder cluster_pids=() cluster_endpoints=''
    for _ in 1 2 3; do
        cluster_add
    done
    export QUORATE_ENDPOINTS=$cluster_endpoints
    bench_await quorate cluster status || bench_fail 'no cluster' "$cluster_dir/n1.log"
    all_equal
}

# One node more, which owns nothing yet.
node_add() {
    cluster_add
    bench_await eval "quorate cluster status | grep -q '^n${#cluster_pids[@]} .*alive'" ||
        bench_fail 'a new node is not seen' "$cluster_dir/n${#cluster_pids[@]}.log"
}

# status_sum PATTERN: of the numbers that the nodes have under such a path.
status_sum() {
    quorate cluster status --format json | awk -f tests/bench/flat.awk |
        awk -v path="$1" '$1 ~ path { sum += $2 } END { print sum + 0 }'
}

# Keys that repair has brought to all nodes so far.
copied() { status_sum 'repair[.]pulled_items$'; }

stage() {
    quorate cluster plan "$@" >"$bench_dir/plan" 2>&1 || bench_fail "$*" "$bench_dir/plan"
}

# change STEP...: carries it out, with what is staged; sets seconds and brought.
change() {
    local from before
    progress "$*"
    before=$(copied)
    stage "$@"
    from=$EPOCHREALTIME
    stage commit --wait
    seconds=$(calc "$EPOCHREALTIME - $from" %.1f)
    brought=$(($(copied) - before))
}

# ---- requests -------------------------------------------------------------------------------------

requests() {
    if [ "$rate" = full ]; then
        echo 'A closed loop with 64 connections'
    else
        echo "$rate requests a second"
    fi
}

# asked_begin [OPTION...]: requests at the rate until asked_end. A wrong read ends the script.
asked_begin() {
    local at=(--rate "$rate")
    [ "$rate" != full ] || at=()
    bench_spawn "$bench_dir/asked" "$bench_bin/quorate" bench mixed=50 --keys "$keys" "${at[@]}" \
        --connections 64 --check --strict --warm-up 0.4 --duration 86400 --format json "$@"
    asked=$bench_pid
    sleep 0.5
}

# asked_end NAME: what they met goes into a file of that name.
asked_end() {
    kill -INT "$asked"
    wait "$asked"
    [ $? = 130 ] || bench_fail "$1" "$bench_dir/asked"
    bench_forget "$asked"
    sed -n '/^{/,$p' "$bench_dir/asked" | awk -f tests/bench/flat.awk >"$bench_dir/$1.flat"
}

# asked_alone [OPTION...]: requests while nothing changes, for those that follow to stand beside.
asked_alone() {
    progress 'requests alone'
    asked_begin "$@"
    sleep "${QUIET:-5}"
    asked_end alone
}

ms() { calc "$(got "$1" "latency.all.$2") / 1000" %.1f; }

met_heads=('p50 ms' 'p99 ms' 'to alone' 'longest ms' failed)

# met_row NAME CELL...: a row that ends with what these requests met.
met_row() {
    row "${@:2}" "$(ms "$1" p50_us)" "$(ms "$1" p99_us)" \
        "$(calc "$(got "$1" latency.all.p99_us) / $(got alone latency.all.p99_us)" %.1f)" \
        "$(ms "$1" max_us)" "$(got "$1" failed)"
}

# ---- the parts ------------------------------------------------------------------------------------

# The cells of a join: the least that must move is the new node's share.
joined() {
    cells=("$seconds" "$brought" "$(calc "$brought / (3 * $keys / ${#cluster_pids[@]})" %.3f)"
        "$(calc "$brought / $seconds" %.0f)")
}

part_join() {
    keys=${KEYS:-1000000}
    cluster_loaded
    say "Three nodes, each with $keys keys of 100 bytes. $(requests), at quorum."
    say
    head_row '' s 'keys copied' 'of the least' 'keys/s' "${met_heads[@]}"
    node_add
    change join n4
    joined
    row 'n4 joins, without requests' "${cells[@]}" '' '' '' '' ''
    bench_await tree_is_calm

    asked_alone
    met_row alone 'requests alone' '' '' '' ''

    node_add
    asked_begin
    change join n5
    asked_end join
    joined
    met_row join 'n5 joins' "${cells[@]}"
    all_equal
}

# longest_row NAME CELL: the row of what was noted under that name, which is then forgotten.
longest_row() {
    local longest=$bench_dir/$1.longest failed=$bench_dir/$1.failed
    row "$2" "$(awk '{ sum += $1 } END { print sum }' "$failed")" \
        "$(sort -n "$longest" | awk '{ at[NR] = $1 } END { print at[int(NR / 2) + 1] }')" \
        "$(sort -n "$longest" | tail -n 1)" "$(awk '$1 >= 20' "$longest" | wc -l)"
    rm "$longest" "$failed"
}

# longest_note NAME: what the requests of that name met is added to two files.
longest_note() {
    printf '%s\n' "$(ms "$1" max_us)" >>"$bench_dir/$1.longest"
    got "$1" failed >>"$bench_dir/$1.failed"
}

# switches SHARDS: n3 and n4 hand all that they own to each other in turn. Each change is followed
# by as long a time without one, which shows what the machine does to requests by itself.
switches() {
    local from=n3 to=n4 other
    cluster_init=(--shards "$1")
    cluster_start switch 3
    export QUORATE_ENDPOINTS=$cluster_endpoints
    bench_load --keys "$keys" --depth 16
    node_add
    stage join n4
    change weight n4 0
    for _ in $(seq "${SWITCHES:-21}"); do
        stage weight "$to" 100
        asked_begin -c all
        change weight "$from" 0
        asked_end switch
        longest_note switch
        QUIET=$seconds asked_alone -c all
        longest_note alone
        other=$from from=$to to=$other
    done
    longest_row switch "$1 at once"
    longest_row alone 'none, for as long'
}

part_switch() {
    keys=10000
    say "Three replicas of $keys keys; $(requests), with r = w = 3, so each needs a replica that" \
        "is changing owner. For each of ${SWITCHES:-21} changes, the slowest request counts."
    say
    head_row places failed 'median ms' 'longest ms' '20 ms or more'
    switches 1
    cluster_stop
    switches 256
}

part_double() {
    keys=${DOUBLE_KEYS:-10000000}
    cluster_loaded
    say "Three nodes, each with $keys keys of 100 bytes. $(requests), at quorum, until" \
        "${AFTER:-15} s after the change."
    say
    head_row '' s 'keys copied' "${met_heads[@]}"
    asked_alone
    met_row alone 'requests alone' '' ''

    asked_begin
    change double
    sleep "${AFTER:-15}"
    asked_end double
    met_row double '256 shards become 512' "$seconds" "$brought"
}

# nine_step WHAT STEP...: a change beside requests.
nine_step() {
    asked_begin
    change "${@:2}"
    [ "$2" != double ] || sleep 2 # the keys are counted
    asked_end step
    met_row step "$1" "$seconds" "$brought"
}

# What the steps behind it stand beside.
nine_alone() {
    QUIET=3 asked_alone
    met_row alone "alone: $1" '' ''
}

# Each key has three copies and no more. The plan that was staged last is a key, too.
nothing_is_left() { [ "$(status_sum '^members[.][0-9]+[.]keys$')" = $((3 * (keys + 1))) ]; }

nine() {
    local i
    keys=${NINE_KEYS:-100000}
    cluster_init=(--shards 256 --replicas 1)
    cluster_start nine 1
    export QUORATE_ENDPOINTS=$cluster_endpoints
    bench_load --keys "$keys" --depth 16
    for _ in {2..9}; do
        node_add
    done
    say "$keys keys of 100 bytes. $(requests), at quorum; each read is checked." \
        "At the end, all replicas are equal and no node has keys outside its shards."
    say
    head_row '' s 'keys copied' "${met_heads[@]}"
    nine_alone 'one node'
    for i in {2..8}; do
        stage join "n$i"
    done
    nine_step 'eight nodes join' join n9
    nine_alone 'nine nodes, one copy'
    nine_step 'three copies' copies 3
    nine_alone 'nine nodes, three copies'
    stage double
    nine_step '1,024 shards' double
    for i in {4..8}; do
        stage leave "n$i"
    done
    nine_step 'six nodes leave' leave n9
    all_equal
    bench_await nothing_is_left || bench_fail 'somebody holds keys that it does not own'
}

part_nine() {
    local rate
    for rate in ${RATE:-full 2000}; do
        [ "$rate" = "${RATE:-full}" ] || { cluster_stop && say; }
        nine
    done
}

for part in ${PARTS:-join switch double nine}; do
    times=$(bench_times) cluster_init=()
    : >"$output"
    say "$(bench_machine)"
    say
    "part_$part"
    cluster_stop
    say
    say "CPU steal time: $(bench_stolen "$times") %."
    echo
done
