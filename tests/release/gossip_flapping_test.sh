#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# On real nodes with default timings, a node that keeps crashing or losing its cable is named in every
# answer, and ordinary operations and a partition name nobody. CASES selects the faults.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
export PATH=${QUORATE_BIN:?}:$PATH QUORATE_ENDPOINTS=10.77.0.1:7400,10.77.0.2:7400
warning=': went down or lost the network'

start() { net_node "$1" --memory 32M --log-segment 1M --http "10.77.0.$1:7403" "${@:2}"; }
healthy() { net_in a quorate-members --all 10.77.0.1 && net_in a quorate cluster status; }
settle() { net_wait 'a healthy cluster' 180 healthy; }
stop() {
    kill "-$2" "${net_pids[$1]}"
    wait "${net_pids[$1]}" 2>/dev/null || true
}

form() {
    for n in "${!net_pids[@]}"; do stop "$n" KILL; done
    net_pids=()
    rm -rf "${TMPDIR:?}"/n[0-9]*
    for n in $(seq "$1"); do start "$n" "${@:2}"; done
    net_wait 'all members' 120 net_in a quorate-members --wait "$1" 10.77.0.1
    net_wait 'the cluster' 120 net_in a quorate cluster init --nodes "$1" --shards 32 --if-absent
    settle
}

# warns NAMES PLACE COMMAND...: the command's warning has exactly these names, or there is none.
warns() {
    out=$(net_in "${@:2}" 2>&1)
    [ "$(sed -nE "s/.*(warning:? +|\"text\":\")([^:]*)$warning.*/\\2/p" <<<"$out")" = "$1" ] ||
        fail "$case: ${*:3}: not '$1': $out"
}

all_warn() {
    warns "$1" a quorate-members --all 10.77.0.1
    warns "$1" a quorate cluster status
    warns "$1" a curl -s 10.77.0.1:7403/cluster.json
}

case_crashes() {
    form 5
    for round in 1 2 3 4; do
        ((round > 3)) || all_warn ''
        stop 4 KILL && start 4 && settle
    done
    net_wait 'the fourth crash' 60 eval "net_in a quorate-members 10.77.0.1 2>&1 | grep 'n4$warning 4 times'"
    all_warn n4
    warns n4 a quorate cluster can-stop n3 --wait 1m
    has 'yes: '
}

# The node without a cable is asked on its own machine, and must blame no other.
case_cable() {
    form 5
    for round in 1 2 3 4 5 6; do
        for switch in b1 b0; do
            net_move $switch 3
            for ((end = SECONDS + 7; SECONDS < end; )); do
                ((round < 4)) || warns n3 a quorate-members 10.77.0.1
                ((round < 5)) || warns '' 3 quorate-members 10.77.0.3
                sleep 0.5
            done
        done
    done
    settle
    all_warn n3
}

# blame_is_limited PATTERN NODE...: their metrics, which feed the alert, name no other node.
blame_is_limited() {
    for n in "${@:2}"; do
        out=$(net_in a curl -sS "10.77.0.$n:7403/metrics") || fail "$case: n$n has no metrics"
        out=$(grep -E '^quorate_member_failures.* ([3-9]|[0-9]{2,})$' <<<"$out" | grep -v "member=\"$1")
        [ -z "$out" ] || fail "$case: n$n blames others: $out"
    done
}

# cut_repeatedly SECONDS NODE...
cut_repeatedly() {
    local cut_s=$1
    shift
    for _ in {1..7}; do
        net_move b1 "$@"
        sleep "$cut_s"
        net_move b0 "$@"
        sleep 7
    done
    settle
}

# Nodes that are cut off together still hear each other, and so do the processes of one node.
case_switch() {
    form 5
    cut_repeatedly 10 4 5
    blame_is_limited 'n[45]' {1..5}
    all_warn 'n4, n5'
}

case_processes() {
    form 3 --processes 3 --memory 192M
    cut_repeatedly 7 3
    blame_is_limited n3 {1..3}
    all_warn n3
}

# If only two nodes are up, neither can tell which one has lost the network.
case_pair() {
    form 3
    stop 3 TERM
    for _ in 1 2 3 4; do
        net_move b1 2 && sleep 8
        net_move b0 2 && sleep 7
    done
    start 3 && settle
    all_warn ''
}

case_graceful() {
    form 5
    for _ in 1 2 3 4; do
        stop 4 TERM && start 4 && settle
    done
    start 6
    net_wait 'the join' 60 net_in a quorate cluster plan join n6
    net_wait 'the resize' 120 net_in a quorate cluster plan commit --wait
    all_warn ''
}

# Even the restarts are crashes here, so each node is one failure short of a warning.
case_twenty() {
    form 20
    for n in {1..20}; do
        stop "$n" KILL && start "$n" && settle
    done
    all_warn ''
    net_move b1 {13..20}
    net_wait 'the partition' 120 eval "net_in a quorate-members --all 10.77.0.1 | grep '8 dead'"
    all_warn ''
    warns '' 20 quorate-members --all 10.77.0.20
    net_move b0 {13..20}
    settle
    for _ in {1..10}; do all_warn '' && sleep 1; done
}

need curl
net_begin 20 a
for case in ${CASES:-crashes cable pair graceful twenty switch processes}; do
    "case_$case"
done
[ "$failures" -eq 0 ]
