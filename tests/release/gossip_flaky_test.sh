#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Each flaky or misconfigured network gets its verdict in at least 23 of 25 answers, on real nodes
# with default timings. CASES selects the faults. The delays of the verdicts are printed.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need script nft unshare
export PATH=${QUORATE_BIN:?}:$PATH NO_COLOR=1 QUORATE_ENDPOINTS=10.77.0.1:7400

terminal() { net_in a script -qec "stty cols 120; $*" /dev/null </dev/null | tr -d '\r'; }
members() { terminal quorate-members 10.77.0.1; }
status() { terminal quorate cluster status; }

# drop NODE MATCH: drops the incoming packets that match this nftables expression.
drop() {
    net_in "$1" nft -f - <<<"table inet fault { chain input { type filter hook input priority 0; $2 drop; }; }" ||
        net_skip 'this kernel lacks nftables'
}

# await PATTERN COMMAND...: until the output starts with the pattern.
await() {
    local began=${EPOCHREALTIME/[.,]/} deadline=$((SECONDS + 90))
    until out=$("${@:2}" 2>&1) && [[ $out == $1* ]]; do
        ((SECONDS < deadline)) || {
            fail "${*:2}: never '$1': $out"
            exit 1
        }
        sleep 0.2
    done
    echo "note: $case: $2 after $(((${EPOCHREALTIME/[.,]/} - began) / 1000)) ms: ${out%%$'\n'*}"
}

steady() {
    local right=0 look
    await "degraded: $1"$'\n' members
    echo "$out"
    for look in {1..25}; do
        sleep 0.3
        out=$(members)
        if [[ $out == "degraded: $1"$'\n'* ]]; then
            right=$((right + 1))
        else
            echo "answer $look: $out"
        fi
    done
    echo "note: $case: $right of 25 answers are right"
    ((right >= 23)) || fail "the verdict '$1' is not steady"
}

# named VERDICT: both tools give it.
named() {
    steady "$1"
    await "degraded: $1;" status
    echo "$out"
}

heal() {
    net_in "$1" nft delete table inet fault
    await healthy members
}

stop_all() {
    ((${#net_pids[@]} == 0)) || kill -KILL "${net_pids[@]}"
    wait 2>/dev/null
    net_pids=()
    rm -rf "${TMPDIR:?}"/n[1-5]{,.log}
}

start_all() {
    stop_all
    for n in 1 2 3 4 5; do
        net_node $n --memory 32M --log-segment 1M
    done
    net_wait 'five members' 60 net_in a quorate-members --wait 5 10.77.0.1
    net_wait 'the cluster' 60 net_in a quorate cluster init --nodes 5 --shards 16 --if-absent
    net_wait 'a healthy cluster' 60 net_in a quorate cluster status
}

case_loss() {
    start_all
    drop 4 'numgen random mod 100 < 30'
    named 'packet loss: n4'
    await '*warning: n4 has an unreliable network*yes: ' net_in a quorate cluster can-stop n1
    heal 4
    has 'warning n4: packets were lost'
    net_wait 'exit code 0' 20 net_in a quorate-members --all 10.77.0.1
}

case_mtu() {
    start_all
    drop 3 'ip saddr 10.77.0.1-10.77.0.5 meta length > 1450'
    for n in 1 2 4 5; do
        drop $n 'ip saddr 10.77.0.3 meta length > 1450'
    done
    for ((n = 0; ; n++)); do
        net_in a quorate put "key$n" "$(printf '%3000s' x)" --timeout 300ms
        sleep 0.1
    done &>/dev/null &
    net_pids[6]=$!
    named 'links keep timing out: n3'
    has MTU
    for n in 1 2 4 5; do
        net_in $n nft delete table inet fault
    done
    heal 3
    has 'warning n3: links timed out'
}

case_gossip_port() {
    start_all
    drop 2 'meta l4proto { tcp, udp } th dport 7401'
    named 'gossip port blocked: n2'
    heal 2
}

# The operator's machine reaches only n1 and n2.
case_peer_port() {
    start_all
    drop a 'ip saddr 10.77.0.3-10.77.0.5'
    drop 4 'tcp dport 7402'
    named 'peer port blocked: n4'
    net_in a nft delete table inet fault
    heal 4
}

case_loopback() {
    stop_all
    for n in 1 2 3; do
        echo "127.0.1.1 host$n" >"$TMPDIR/hosts$n"
        # shellcheck disable=SC2016
        ip netns exec "$net_prefix$n" unshare --mount sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' \
            "$TMPDIR/hosts$n" quorate-node --data "$TMPDIR/n$n" --name "n$n" --memory 32M --log-segment 1M \
            --listen 0.0.0.0 --gossip 0.0.0.0 --advertise "host$n" --join 10.77.0.1 2>"$TMPDIR/n$n.log" &
        net_pids[n]=$!
    done
    steady 'loopback address advertised: n1, n2, n3'
    out=$(cat "$TMPDIR/n1.log")
    has 'host1 resolves to a loopback address'
    has 'this node has connected to itself'
}

# Clean faults leave no warning about the network. Run it with another QUORATE_BIN to compare.
case_recovery() {
    start_all
    for _ in 1 2 3; do
        kill -KILL "${net_pids[5]}"
        await 'degraded: n5 is down*1 dead' members
        net_node 5 --memory 32M --log-segment 1M
        await healthy members
        net_move b1 4 5
        await 'degraded: n4, n5 are down or cut off*2 dead' members
        net_move b0 4 5
        await healthy members
        [[ $out != *'last minute'* ]] || fail "a false warning: $out"
    done
}

case_endpoints() {
    start_all
    await 'healthy: 5 members' terminal quorate-members
    net_in a quorate-members && fail 'a script must get only the default address'
}

net_begin 5 a
for case in ${CASES:-loss mtu gossip_port peer_port loopback recovery endpoints}; do
    "case_$case"
done
[ "$failures" -eq 0 ]
