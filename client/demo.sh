#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The tour of `make demo`. `quorate demo` runs the nodes and injects the faults, and this script runs the
# tools against them. It leaves nothing behind. QUORATE_BIN is the folder of the programs.
set -u -o pipefail

bin=$(dirname "$0")
[ -x "$bin/quorate" ] || bin=$bin/../build/release/bin
bin=$(realpath -m "${QUORATE_BIN:-$bin}")
folder='' pids=() bold='' cyan='' plain=''
[ ! -t 1 ] || [ -n "${NO_COLOR:-}" ] || bold=$'\33[1m' cyan=$'\33[36m' plain=$'\33[0m'

chapter() {
    printf '\n%s== %s%s\n' "$bold" "$1" "$plain"
}

note() {
    echo "$*" | fold -s -w 98 | sed 's/^/# /; s/ *$//'
}

fail() {
    echo "demo: failed: $*" >&2
    [ -z "$folder" ] || tail -n 5 "$folder"/*.log >&2
    exit 1
}

cleanup() {
    trap '' INT TERM
    kill "${pids[@]}" 2>/dev/null
    wait
    rm -rf "$folder"
}

# show COMMAND [STATUS]: prints a line of shell and runs that same line, which must exit with STATUS (0).
show() {
    printf '%s$ %s%s\n' "$cyan" "$1" "$plain"
    eval "$1" 2>&1
    local status=$?
    [ $status = "${2:-0}" ] || fail "that command exited with code $status"
}

# wait_for WHAT COMMAND...: repeats the command until it succeeds, for at most a minute.
wait_for() {
    local deadline=$((SECONDS + 60))
    until "${@:2}" >waiting.log 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "timed out waiting for $1"
        sleep 0.1
    done
}

# inject COMMAND: gives `quorate demo` one of its own commands, and waits for the reply.
inject() {
    { (echo "\\$1" >&3) && read -r _ <&4; } || fail "quorate demo could not run \\$1"
}

# address NODE client|gossip
address() {
    sed -n "s/^$2=//p" "$1.ports"
}

# members_say PATTERN: whether the output begins with a match.
members_say() {
    [[ $("$bin/quorate-members" --all "$gossip") =~ ^$1 ]]
}

# Prints what a terminal would get, without the causal contexts, dots and timestamps.
quorate() {
    "$bin/quorate" --format text "$@" | sed -E '/^(token| +written) /d; s/, dot [0-9a-f:]+//'
}

# In a pipe or a log, the tool appends its whole summary to the fault. The table and the impact
# lines give those details, so the tour keeps only the fault, as on a terminal.
quorate-members() {
    if [ -t 1 ]; then
        "$bin/quorate-members" "$@"
    else
        "$bin/quorate-members" "$@" 2>&1 | sed '/^degraded: /s/; [0-9].*//'
    fi
}

is_healthy() {
    local node
    for node in n1 n2 n3 n4 n5; do
        quorate cluster status -e "$(address $node client)" || return
    done
    quorate-members --all "$gossip"
}

sees_n6() {
    [[ $(quorate cluster status) == *$'\nn6 '* ]]
}

part_quorums() {
    chapter 'Five nodes, three replicas of each key, and a quorum for each request'
    mkfifo commands replies
    "$bin/quorate" demo --keep . <commands >replies 2>demo.log &
    pids+=($!)
    exec 3>commands 4<replies
    { read -r _ && read -r _; } <&4 || fail 'the cluster did not start'
    gossip=$(address n1 gossip)
    show "export QUORATE_ENDPOINTS=$(address n1 client),$(address n2 client)"
    wait_for 'a healthy cluster' is_healthy
    show "seq 1000 | sed 's/.*/user:&\\tprofile &/' | quorate load -"
    note 'A write waits until W replicas have it on disk, and a read until R replicas have answered.'
    show "quorate put greeting 'hello, world' --w all"
    show 'quorate get greeting --r 1'
}

part_crash() {
    chapter 'A node crashes'
    inject 'kill n5'
    note 'n5 was killed with SIGKILL. Every key still has a quorum, so all of them can be rewritten.'
    show "seq 1000 | sed 's/.*/user:&\\tnew profile &/' | quorate load - --blind overwrite"
    wait_for 'the crash to be detected' members_say 'degraded: n5 is down;.*4 alive'
    note 'Its machine refuses connections, so this is a crash and not a network fault.'
    show "quorate-members --all $gossip" 3
    inject 'start n5'
    wait_for 'n5 to return' is_healthy
    note 'n5 has restarted. Hinted handoff and anti-entropy bring it the writes that it missed.'
    show 'quorate verify --wait 1m'
}

part_partition() {
    chapter 'The network splits'
    inject 'cut n1,n2'
    inject wait
    wait_for 'the partition to be detected' members_say 'degraded: partitioned: n1, n2 [|] n3, n4, n5; [0-9]'
    show "quorate-members --all $gossip" 3
    note 'Both sides accept a write to the same key. Fallback nodes replace the unreachable replicas.'
    note 'A client that reaches both sides prefers the owners, so these two are each kept to one node.'
    show "QUORATE_DISCOVER=no quorate put cart book -e $(address n1 client)"
    show "QUORATE_DISCOVER=no quorate put cart lamp -e $(address n3 client)"
}

part_siblings() {
    local context
    chapter 'The network heals, and neither write is lost'
    inject heal
    wait_for 'the partition to heal' is_healthy
    show 'quorate verify --wait 1m'
    note 'Vector clocks show that the writes were concurrent, so both are kept as siblings.'
    show 'quorate get cart'
    [[ $(quorate get cart 2>&1) == *'2 siblings'* ]] || fail 'expected two siblings'
    note 'Each read also returns a causal context, omitted above. A write with it replaces what was read.'
    context=$("$bin/quorate" get cart --format json | sed 's/.*"context":"\([^"]*\)".*/\1/')
    show "quorate put cart 'book, lamp' --context $context"
    show 'quorate get cart'
    [ "$("$bin/quorate" get cart)" = 'book, lamp' ] || fail 'the siblings were not resolved'
}

part_growth() {
    chapter 'The cluster grows'
    quorate-node --data n6 --name n6 --listen 127.0.0.1:0 --gossip 127.0.0.1:0 --peer 127.0.0.1:0 \
        --gossip-profile local --memtable 4M --log-segment 1M --join "$gossip" >n6.log 2>&1 3>&- &
    pids+=($!)
    wait_for 'n6 to start' quorate-members --all --wait 6 "$gossip"
    wait_for 'n6 to be seen' sees_n6
    note 'A sixth node has started. Only its share of the replicas moves, while the cluster keeps serving.'
    show 'quorate cluster plan join n6'
    show 'quorate cluster plan commit --wait'
    wait_for 'six healthy nodes' is_healthy
    show "quorate-members --all $gossip"
    show 'quorate get user:7 --r all'
}

part_placement() {
    chapter 'Static sharding or consistent hashing? Ask the simulator'
    note 'Under Zipfian load, a few keys get most requests. Balanced sharding moves shards by their load.'
    show 'quorate-sim placement --scheme static,ring,static-balanced --theta 0,0.99,1.2 --keys 10k'
}

for program in quorate quorate-node quorate-members quorate-sim; do
    [ -x "$bin/$program" ] || fail "$bin/$program is missing: run make first"
done
prefix=$(printf '%q/' "${bin#"$PWD"/}")
[ "$(type -P quorate)" != "$bin/quorate" ] || prefix=
PATH=$bin:$PATH
unset "${!QUORATE_@}" # the settings of a real cluster
folder=$(mktemp -d "$(realpath "${TMPDIR:-/tmp}")/quorate-demo.XXXXXX") && cd "$folder" || exit 1
trap cleanup EXIT
trap 'exit 130' INT TERM
part_quorums
part_crash
part_partition
part_siblings
part_growth
part_placement
chapter 'What to try next'
if [ "${0##*/}" = quorate-tour ]; then # the container's name for this script
    note 'A cluster like this one, with your commands and faults:'
    echo 'docker run --rm -it --entrypoint quorate localhost/quorate demo'
    note 'deploy/README.md also starts a development node, and a cluster with Compose.'
    exit 0
fi
printf '%s%-21s # %s\n' \
    "$prefix" 'quorate demo' 'a cluster like this one, with your commands and faults' \
    "$prefix" 'quorate-sim explore' 'follow each message in a browser' \
    "$prefix" 'quorate-node --dev' 'one node with the Redis, DynamoDB and HTTP APIs'
