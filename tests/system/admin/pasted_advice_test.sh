#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Printed advice does no harm when it is followed. Each row of the table provokes a message, gives
# what was really printed to a shell, and judges the cluster. The user reaches that cluster with -e,
# while the default endpoint is a second cluster. Both have a step that someone else has staged.
# shellcheck disable=SC2016,SC2317
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=5
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "$TMPDIR" || exit 1
PATH=$QUORATE_BIN:$PATH

# The row's name, and a sed script that makes a command of the advice. A script may also match
# harmful advice that must not be printed. A row without "optional" fails if nothing matches.
rows=(
    'siblings | s/VALUE/merged/; s/TOKEN/$token/; s/.* resolve them with \(.*\), or see.*/\1/p'
    'conversion | s/.*gzip: \(gzip .*\)/\1/p; s/.*same load command.*file: \(.*\)/\1 | quorate -e $ours load - --if-absent --dry-run/p'
    'lacking optional | s/.*without --if-absent.*/quorate -e $ours load sets.json/p'
    'restore | s/.*repeat it\( with\)\{0,1\}\(.*\)/quorate -e $ours restore saved -b "\\$redis.0" --overwrite \2/p'
    'second_ca optional | s/.*remove \(.*\) and \(.*\)/rm \1 \2/p'
    'foreign_ca optional | s/.*kept \(.*\), which differs from \(.*\); .*copy that file.*/cp \2 \1/p'
    'top | s/^  \(quorate .*\)/\1/p'
    'config | s/^config .* run: //p; s/^config .* step: /quorate -e $ours cluster plan /p'
    'discard | s/^to discard: //p'
    'shell | s/^to discard: //p'
    'apply | s/^to apply: //p'
    'quorum optional | s/.*or use \(--w [0-9]\).*/quorate -e $ours bucket set b --ttl 1h \1/p'
    'rebuilt | s/^no cluster yet.*: \(quorate .*\)/\1 --timeout 100ms/; s/COUNT/4/; /^quorate/p'
    'init optional | s/.*or use \(--nodes [0-9]*\).*/quorate -e $third cluster init \1 --replicas 1/p'
)

export ours=127.0.0.1:${node_clients[1]} third=127.0.0.1:${node_clients[3]} token=''
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[5]}
odd='-a b$(>ran)' # a key, a bucket and a node

q() {
    says "$1" -e "$ours" "${@:2}"
}

is() {
    [ "$out" = "$1" ] || fail "$row: '$out' instead of '$1'"
}

start() {
    node_start "$1" quorate-node --memory 32M --log-segment 256K "${@:2}"
}

start_third() {
    start 3 --name "$odd" --host 'a $(>ran)' "$@"
}

# ---- keys and files ------------------------------------------------------------------------------

provoke_siblings() {
    q 0 put -b "$odd" -- "$odd" one
    q 0 put -b "$odd" -- "$odd" two
    q 0 get -b "$odd" --format json -- "$odd"
    token=$(sed -n 's/.*"\(token\|context\)":"\([^"]*\)".*/\2/p' <<<"$out")
    out=$(quorate -e "$ours" get -b "$odd" -- "$odd" 2>&1)
}

judge_siblings() {
    q 0 get -b "$odd" -- "$odd"
    is merged
}

provoke_conversion() {
    printf 'colour\t1\nshape\t1\n' | gzip >"./$odd.gz"
    q 0 put colour new
    q 2 load "./$odd.gz" --if-absent --dry-run
}

judge_conversion() {
    has $'create\tdefault\tshape'
    q 1 get shape
    q 0 get colour
    is new
}

provoke_lacking() {
    q 0 set add tags a b
    quorate -e "$ours" dump >sets.json 2>/dev/null
    q 0 set remove tags b
    q 0 put colour newer --blind overwrite
    q 0 load sets.json --if-absent
    has 'lack members'
}

judge_lacking() {
    q 0 get colour
    is newer
}

# The restore fails on a key of another type. The backup then gains a point from after the accident.
provoke_restore() {
    local said
    q 0 put -b '$redis.0' text good
    q 0 backup saved
    q 0 put -b '$redis.0' text bad --blind overwrite
    q 0 del -b '$redis.0' tags
    q 0 put -b '$redis.0' tags string
    said=$(quorate -e "$ours" restore saved -b '$redis.0' --overwrite 2>&1)
    q 0 del -b '$redis.0' tags
    q 0 put -b '$redis.0' text bad --blind overwrite
    q 0 backup saved
    out=$said
}

judge_restore() {
    q 0 get -b '$redis.0' text
    is good
}

provoke_second_ca() {
    mkdir ca
    says 0 cert init --dir ca
    cp ca/ca.key ca.key.before
    says 7 cert init --dir ca
}

judge_second_ca() {
    cmp -s ca/ca.key ca.key.before || fail "the CA's key is gone"
}

provoke_foreign_ca() {
    says 0 secrets shared --shared right 127.0.0.1
    cat shared/ca.crt shared/ca.crl >trusted
    mkdir wrong
    says 0 cert init --dir wrong
    says 0 secrets shared --shared wrong 127.0.0.1
    has 'differs from wrong/ca.crt'
}

judge_foreign_ca() {
    cat shared/ca.crt shared/ca.crl | cmp -s - trusted || fail "the cluster's CA was replaced"
}

# ---- plans ---------------------------------------------------------------------------------------

# Discards what earlier rows have staged, and stages the step of the other operator.
stage_foreign() {
    quorate -e "$ours" cluster plan abort >/dev/null 2>&1
    q 0 cluster plan copies 1
    epoch=$(epoch_of)
}

epoch_of() {
    quorate -e "$ours" ping --format json | grep -o '"epoch":[0-9]*'
}

# is_only_staged STEP
is_only_staged() {
    [ "$(epoch_of)" = "$epoch" ] || fail "$row: a plan was committed"
    q 0 cluster plan show
    has 'copies 1'
    has "$1"
}

# One shard with two replicas leaves two nodes idle.
provoke_top() {
    stage_foreign
    seq -f $'k%g\tv' 2000 >keys.tsv
    for _ in {1..20}; do # top looks only at the last seconds
        q 0 load keys.tsv -b hot
        q 0 top --once
        [[ $out != *'A doubling is permanent'* ]] || break
    done
}

judge_top() {
    is_only_staged double
}

provoke_config() {
    quorate -e "$ours" cluster plan abort >/dev/null 2>&1
    q 0 cluster plan label --host other -- "$odd"
    q 0 cluster plan commit --wait
    stage_foreign
    SOON_HAS='config  ' soon 0 -e "$ours" cluster status
}

judge_config() {
    is_only_staged 'a $(>ran)'
}

provoke_discard() {
    q 0 cluster plan weight n1 101
}

judge_discard() {
    q 0 cluster plan show
    has 'nothing is staged'
}

provoke_shell() {
    out=$(quorate -e "$ours" shell <<<'cluster plan weight n1 101' 2>&1)
}

judge_shell() {
    judge_discard
}

provoke_apply() {
    q 0 cluster plan weight n1 101
    grep -Eq '^to apply: .* --plan [0-9a-f]{16}$' <<<"$out" || fail "the ID is not last: $out"
}

judge_apply() {
    q 0 cluster plan show --wait
    soon 0 -e "$ours" cluster status --format json
    has '"weight":101'
}

# ---- nodes that are down -------------------------------------------------------------------------

# crash NUMBER...
crash() {
    local n
    for n in "$@"; do
        [ -z "${node_pids[n]}" ] || { kill -KILL "${node_pids[n]}" && wait "${node_pids[n]}"; } 2>/dev/null
        node_pids[n]=''
    done
}

# The user repeats the command after the owner has returned.
provoke_quorum() {
    local n said
    soon 0 -e "$ours" cluster status --format json
    for n in 2 3 4; do
        grep -q "\"127.0.0.1:${node_clients[n]}\"[^}]*\"shards\":1," <<<"$out" && break
    done
    crash "$n"
    SOON_HAS=reachable soon 3 -e "$ours" bucket set b --ttl 1h
    said=$out
    if [ "$n" = 3 ]; then start_third; else start "$n"; fi
    soon 0 -e "$ours" bucket set b --ttl 1h
    out=$said
}

judge_quorum() {
    q 0 bucket show b --format json
    has '"w":"default"'
}

provoke_rebuilt() {
    crash 1 2 3 4
    start_third --rebuild
    node_ready 3 || exit 1
    # The node is the default endpoint here, so that a command without -e reaches it too.
    QUORATE_ENDPOINTS=$third
    SOON_HAS='no cluster yet' soon 3 cluster status
}

judge_rebuilt() {
    QUORATE_ENDPOINTS=127.0.0.1:${node_clients[5]}
    says 0 -e "$third" ping --format json
    has '"epoch":0'
}

provoke_init() {
    soon 7 -e "$third" cluster init --nodes 4 --timeout 100ms
    has 'sees 1 of 4 nodes'
}

judge_init() {
    judge_rebuilt
}

# ---- the table -----------------------------------------------------------------------------------

other_state() {
    quorate cluster plan show --format json | grep -o '"\(epoch\|id\|steps\)":[^,]*'
    quorate keys
}

start 1
start 2
start_third
start 4
quorate-node --data n5 --name n5 --listen "$QUORATE_ENDPOINTS" --peer "127.0.0.1:${node_peers[5]}" \
    --gossip "127.0.0.1:${node_gossips[5]}" --memory 32M --log-segment 256K --port-file ports5 2>n5.log &
node_pids[5]=$!
node_ready 1 2 3 4 5 || exit 1
soon 0 cluster init --nodes 1 --replicas 1 --shards 1
soon 0 -e "$ours" cluster init --nodes 4 --replicas 2 --shards 1
soon 0 cluster plan double
SOON_HAS=healthy soon 0 -e "$ours" cluster status
other=$(other_state)
[[ $other == *double* ]] || fail "the second cluster has no staged step: $other"

for line in "${rows[@]}"; do
    read -r row optional <<<"${line%% | *}"
    "provoke_$row"
    said=$out
    pasted=$(sed -n "${line#* | }" <<<"$said")
    [ -n "$pasted$optional" ] || fail "$row: no command in: $said"
    out=$(timeout 60 bash -c "$pasted" 2>&1 </dev/null)
    before=$failures
    "judge_$row"
    [ ! -e ran ] || fail "$row: the shell ran a part of a name"
    state=$(other_state)
    [ "$state" = "$other" ] || fail "$row: the default cluster has changed"
    [ "$failures" = "$before" ] || echo "$row: pasted: $pasted"
    rm -f ran
    other=$state
done
exit $((failures > 0))
