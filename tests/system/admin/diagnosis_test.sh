#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Five real nodes in network namespaces meet each kind of fault. quorate-members and cluster status
# must name it, the status page must not contradict them, and the manual must quote real output.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need script curl
export PATH=${QUORATE_BIN:?}:$PATH NO_COLOR=1 QUORATE_ENDPOINTS=10.77.0.1:7400

terminal() {
    net_in a script -qec "stty cols 120; quorate-members $* 10.77.0.1" /dev/null </dev/null | tr -d '\r'
    return "${PIPESTATUS[0]}"
}
piped() { net_in a quorate-members "$@"; }
cluster() { net_in a quorate cluster "$@"; }
page() { net_in a curl -sS --noproxy '*' "http://10.77.0.$1:7403/cluster.json"; }

# await CODE PATTERN COMMAND...: until the command exits with CODE and its output matches.
await() {
    local deadline=$((SECONDS + 90))
    while ((SECONDS < deadline)); do
        out=$("${@:3}" 2>&1)
        # shellcheck disable=SC2053
        if [[ $? = "$1" && $out == $2 ]]; then
            echo "after $SECONDS s: ${*:3}: $(head -n 1 <<<"${out:0:100}")"
            return
        fi
        sleep 0.5
    done
    fail "${*:3}: never '$2' with exit code $1: $out"
    exit 1
}

# agreed_status FAULT: prints the cluster status, and succeeds if quorate-members names the fault and
# the same impact. The impact can change while the news of a fault spreads, so both tools are asked.
agreed_status() {
    local members impact status=''
    members=$(terminal 2>&1)
    if [[ $? = 3 && $members == "degraded: $1"$'\n'* ]] && impact=$(grep '^impact  clients' <<<"$members"); then
        status=$(cluster status 2>&1)
        [[ $? = 3 && $status == *$'\n'"$impact"$'\n'* ]] && echo "$status" && return
    fi
    printf '%s\n' "$members" "$status"
    return 1
}

# named FAULT: both tools name exactly this fault, and agree on its impact.
named() { await 0 "degraded: $1; *" agreed_status "$1"; }

heal() {
    net_heal 1 2 3 4 5
    await 0 'healthy: *' terminal
}

shape() { sed -E 's/ +\.\.\.$//; s/\b[0-9][0-9.]*( ?[KM]?i?B|[mu]?s)?\b/0/g; s/ +/ /g'; }

# quoted PAGE OPTION...: the page's output for these options is real, except for its numbers.
quoted() {
    local words=(quorate-members "${@:2}" 10.77.0.1) lines
    lines=$(sed -n "/^\$ ${words[*]}\$/,/^\`\`\`/p" "$1" | sed '1d; $d' | shape)
    [ -n "$lines" ] || fail "$1 does not show ${words[*]}"
    await 0 "${lines//[$'\n'\\]/*}*" shaped "${@:2}"
}
shaped() { terminal "$@" | shape; }

net_begin 5 a
net_drop a to 10.77.0.9 ipproto tcp dport 1 || net_skip 'this kernel has no policy routing'
for n in 1 2 3 4 5; do
    net_node $n --http "10.77.0.$n:7403" --memory 32M --link-timeout 2s \
        --gossip-timing suspicion-max-mult=2
done
await 0 '*' piped --wait 5 10.77.0.1
await 0 '*' cluster init --nodes 5 --if-absent
await 0 'healthy: *' cluster status
seq -f $'key%g\tvalue' 1000 | net_in a quorate load --w all --timeout 30s - || fail 'load'
await 0 'healthy: *the 5 queried members agree*' terminal
await 0 '*"asked":1,*"faults":[]*' piped --format json 10.77.0.1

# A member that only the operator cannot reach is no fault, and --wait does not ask it.
net_drop a to 10.77.0.4
await 0 'healthy: *n4 did not answer this query*' terminal
await 0 'healthy: 5 members, 5 alive; one epoch (1)'$'\n''*' terminal --wait 5
await 3 '*4 of 5 queried members answered*' piped --all 10.77.0.1
net_heal a

net_drop 1 to 10.77.0.3 ipproto tcp dport 7402
named 'one-way link: n1 cannot reach n3'
for n in 2 4 5; do
    net_drop $n to 10.77.0.3 ipproto tcp dport 7402
done
named 'peer port blocked: n3'
await 0 '*"summary":"peer port blocked: n3"*' page 1
heal

net_drop 1 to 10.77.0.3
named 'lost link: n1 <-> n3'
await 0 '*"summary":"lost link: n1 cannot reach n3"*' page 1
await 0 '*"summary":"lost link: n1 <-> n3"*' page 2
await 3 'no: *lost link: n1 <-> n3*' cluster can-stop n2

for n in 3 4 5; do
    for m in 1 2; do
        net_drop $m to "10.77.0.$n"
        net_drop $n to "10.77.0.$m"
    done
done
named 'partitioned: n1, n2 | n3, n4, n5'
[[ $out != *'every shard'* && $out != *' dead '* ]] || fail "the status misleads: $out"
impact=$(grep -o 'clients of n3, n4, n5: .*' <<<"$out") || fail "no impact: $out"
await 0 "*\"summary\":\"n1, n2 are unreachable\"*$impact*" page 3
await 3 'degraded: partitioned: n1, n2 | n3, n4, n5; *5 alive; one epoch*' piped 10.77.0.1 10.77.0.3
await 3 'degraded: n3, n4, n5 are unreachable; *3 dead*' piped 10.77.0.1
short="\"short_shards\":$(cut -d ' ' -f 6 <<<"$impact"),"
await 3 '*"alive":5,*"absent":0,'"$short"'*"kind":"partition"*' piped --all --format json 10.77.0.1
await 3 "*$short*" cluster status --format json
await 0 "*$short*" page 3
for n in 1 3; do
    await 3 'no: *partitioned: *' cluster can-stop n$n
done
quoted README.md
quoted docs/guide/members.md --diff
heal

kill "${net_pids[5]}"
named 'n5 stopped gracefully'
kill -KILL "${net_pids[4]}"
named 'n4 is down; n5 stopped gracefully'

# A node of another pool at the dead member's address is not that member.
for n in 1 2 3; do
    net_drop $n to 10.77.0.4 dport 7401
done
wait "${net_pids[4]}"
ip netns exec "${net_prefix}4" quorate-node --data "$TMPDIR/other" --name other --memory 32M \
    --listen 10.77.0.4:7500 --gossip 10.77.0.4:7401 --bootstrap other --bootstrap-replicas 1 \
    2>"$TMPDIR/other.log" &
net_pids[4]=$!
await 0 'healthy: 1 member*' piped 10.77.0.4
await 3 'degraded: n4 is down; *5 members, 3 alive*' terminal

net_move b1 3
named 'n4 is down; n3 is down or cut off; n5 stopped gracefully'
[ "$failures" -eq 0 ]
