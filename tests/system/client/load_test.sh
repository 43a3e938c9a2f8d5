#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate load: what becomes of the keys of a file when it is loaded again, when other values are
# there already, and when nodes hang and die meanwhile.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1
quorate=$QUORATE_BIN/quorate

# value KEY WANTED: it is the only one.
value() {
    says 0 get "$1" --format raw
    [ "$out" = "$2" ] || fail "$1 is '${out:0:60}' instead of '$2'"
}

check_again() {
    seq 500 | sed 's/.*/twice-&\tvalue &/' >twice
    says 0 load twice
    has '500 written, 0 failed'
    says 0 load twice
    has '0 written, 0 failed'
    has '500 skipped'
    value twice-77 'value 77'
    sed 's/value 7/other 7/' twice >changed
    says 0 load changed --format json
    has '"written":11'
    has '"skipped":489'
    value twice-77 'other 77'
}

# The last line of a key wins, however many are under way.
check_order() {
    local window
    for window in 1 64 4096; do
        seq 2000 | awk '{ print "last-" $1 % 7 "\t" $1 }' >log
        says 0 load log --window "$window"
        value last-0 1995
        value last-5 2000
    done
}

check_blind() {
    printf 'blind\tred\n' >red
    says 0 load red --blind siblings
    says 0 load red --blind siblings
    has '1 written'
    says 6 get blind --format raw
    says 0 load red # cures it
    value blind red
    says 0 load red --blind overwrite
    has '1 written'
    value blind red
    printf '{"key":"both","values":[{"value":"left"},{"value":"right"}]}\n' >both
    says 0 load both
    says 0 load both
    has '2 skipped'
    says 6 get both --format raw
}

# A load changes coordinators as it learns the topology. Even then, a line replaces all earlier ones.
check_blind_repeats() {
    local round
    for round in 1 2 3 4 5 6 7 8; do
        seq 0 399 | awk -v r=$round '{ print r "-" int($1 / 5) "\t" ($1 % 5 == 4 ? "last" : "earlier") }' >lines
        says 0 load lines -b repeats --blind overwrite
        has '400 written'
    done
    printf '{"key":"k","values":[%s]}\n' '{"value":"earlier"}' '{"value":"a"},{"value":"b"}' >lines
    says 0 load lines -b repeats --blind overwrite --window 1
    says 0 dump -b repeats
    ! grep earlier <<<"$out" || fail 'an earlier line has survived'
}

# One node dies, another one hangs, each while records are under way.
check_losses() {
    local load code n
    for n in 2 3; do
        seq 20000 | sed "s/.*/lost-$n-&\tvalue &/" >lost
        head -n 5000 lost >first
        mkfifo slow
        timeout 120 "$quorate" load --format json slow >said 2>&1 &
        load=$!
        {
            cat first
            [ "$n" = 2 ] && kill -KILL "${node_pids[2]}"
            [ "$n" = 3 ] && kill -STOP "${node_pids[3]}"
            tail -n +5001 lost
        } >slow
        wait "$load"
        code=$?
        [ "$code" = 0 ] || fail "load without n$n ends with $code: $(cat said)"
        out=$(cat said)
        has '"written":20000,"failed":0'
        value "lost-$n-1" 'value 1'
        value "lost-$n-5001" 'value 5001'
        value "lost-$n-20000" 'value 20000'
        rm slow
        if [ "$n" = 2 ]; then
            wait "${node_pids[2]}" 2>/dev/null
            node_start 2 "$QUORATE_BIN/quorate-node"
            node_ready 2
        else
            kill -CONT "${node_pids[3]}"
        fi
        says 0 verify --wait 60s
        # The dead node may have kept a write whose answer was lost, beside the one that was written
        # again: the same value twice.
        says 0 load lost
        says 0 load lost
        has '20000 skipped'
    done
}

# One node of three is left. It can take what shall be on one disk only.
check_alone() {
    seq 100 | sed 's/.*/alone-&\tvalue &/' >alone
    kill -KILL "${node_pids[2]}" "${node_pids[3]}"
    wait "${node_pids[2]}" "${node_pids[3]}" 2>/dev/null
    says 0 load alone --w one
    has '100 written, 0 failed'
    node_start 2 "$QUORATE_BIN/quorate-node"
    node_start 3 "$QUORATE_BIN/quorate-node"
    node_ready 2 3
    says 5 load alone -e 127.0.0.1:1
    has '0 written, 64 failed'
    [ "$(wc -l <<<"$out")" = 2 ] || fail "one reason is told more than once: $out"
}

for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
nodes_found 64
check_again
check_order
check_blind
check_blind_repeats
check_losses
check_alone
node_stop 1 2 3
[ "$failures" = 0 ]
