#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The locks of the three clients: lost answers, renewal, loss, and twenty
# crashes of the leader. Most leases last an hour, so a lock that no client knows it holds fails the test.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/agents.sh
. tests/lib/agents.sh

hour=3600000

check_lost_answers() {
    local flag=$TMPDIR/lose language
    PYTHONPATH=client/python python3 -B tests/system/client/lossy_proxy.py "${node_clients[1]}" "$flag" \
        >"$TMPDIR/proxy" &
    node_pids[4]=$!
    eventually test -s "$TMPDIR/proxy"
    AGENT_PINNED=1 agents_start "127.0.0.1:$(cat "$TMPDIR/proxy")"
    for language in "${languages[@]}"; do
        touch "$flag"
        agent_says "$language" 1 lock "lossy-$language" $hour 0 || continue
        [ ! -e "$flag" ] || fail "$language: no answer was lost"
        touch "$flag"
        agent_says "$language" ok release
        echo rival >"$flag"
        agent_says "$language" 'PRECONDITION*holds*' lock "lossy-$language" $hour 0
    done
}

# outlives_ttl LANGUAGE: a busy machine can miss a renewal, so each attempt takes a longer lease.
outlives_ttl() {
    seconds=$((seconds + 1))
    agent_says "$1" 1 lock "kept-$1-$seconds" "${seconds}000" 60000 || exit 1
    sleep "$seconds.1"
    agent "$1" lease
    [ "$out" = held ]
}

has_lost() {
    agent "$1" lease
    [ "$out" = lost ]
}

# Leases are renewed, and each holder is told when that has become impossible.
check_renewal() {
    local seconds=0
    each_language eventually outlives_ttl
    kill -STOP "${node_pids[@]:1:3}"
    each_language eventually has_lost
    kill -CONT "${node_pids[@]:1:3}"
}

is_renewed() {
    says 0 get "full-$1" --latest
    [ "$out" != "$2" ]
}

renews_and_releases() {
    says 0 get "full-$1" --latest
    eventually is_renewed "$1" "$out"
    agent_says "$1" ok release
}

check_full_bucket() {
    local language n
    for language in "${languages[@]}"; do
        agent_says "$language" 1 lock "full-$language" 9000 0
    done
    says 0 bucket set default --max-bytes 1B
    for n in 1 2 3; do
        SOON_HAS=quota soon 3 put probe x -e "127.0.0.1:${node_clients[n]}"
    done
    each_language renews_and_releases
    says 0 bucket set default --max-bytes none
    for n in 1 2 3; do
        soon 0 put probe x -e "127.0.0.1:${node_clients[n]}"
    done
}

# Logs each token twice, at the start and the end of its turn.
contend() {
    while [ ! -e "$TMPDIR/stop" ]; do
        agent_says "$1" '[1-9]*' lock shared $hour 60000 || return 1
        echo "$out $1" >>"$TMPDIR/turns"
        sleep 0.002
        echo "$out $1" >>"$TMPDIR/turns"
        agent_says "$1" ok release || return 1
        sleep 0.01
    done
}

has_turns() {
    [ "$(wc -l <"$TMPDIR/turns")" -ge "$1" ]
}

check_crashes() {
    local language leader contender contenders=()
    touch "$TMPDIR/turns"
    for language in "${languages[@]}"; do
        contend "$language" &
        contenders+=($!)
    done
    for _ in {1..20}; do
        soon 0 get shared --latest --explain --format json
        [[ $out =~ \"coordinator\":\"n([123]) ]] || { fail "no leader in: $out" && exit 1; }
        leader=${BASH_REMATCH[1]}
        kill -KILL "${node_pids[leader]}"
        wait "${node_pids[leader]}" 2>/dev/null
        eventually has_turns $(($(wc -l <"$TMPDIR/turns") + 4))
        node_start "$leader" "$QUORATE_BIN/quorate-node"
        node_ready "$leader" || exit 1
        soon 0 get shared --r all --strict
    done
    for language in "${languages[@]}"; do
        eventually grep -q " $language" "$TMPDIR/turns"
    done
    touch "$TMPDIR/stop"
    for contender in "${contenders[@]}"; do
        wait "$contender" || fail 'a client saw an error'
    done
    uniq -c "$TMPDIR/turns" | awk '$1 != 2 || $2 != NR { print; exit 1 } END { print NR, "turns" }' ||
        fail 'turns overlap, or a token was skipped or repeated'
}

trap 'touch "$TMPDIR/stop"; agents_stop; nodes_end' EXIT
for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
nodes_found 4
soon 0 put ready yes --if-absent --timeout 20s
[[ ${languages[*]} != *python* ]] || check_lost_answers
agents_start "127.0.0.1:${node_clients[1]}"
check_full_bucket
check_renewal
check_crashes
[ "$failures" = 0 ]
