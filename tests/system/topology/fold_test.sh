#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Tokens grow with each run of a node that has written, and are short again after a fold: one that is
# asked for, beside clients that check what they read, and one that the nodes begin by themselves.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

program=$QUORATE_BIN/quorate-node
quorate=$QUORATE_BIN/quorate

token() {
    "$quorate" get k --r all --format json | sed -n 's/.*"context": *"\([^"]*\)".*/\1/p'
}

# restarts [SETTING...]: each node writes, and starts again.
restarts() {
    local n
    for n in 1 2 3; do
        "$quorate" -e "127.0.0.1:${node_clients[n]}" put k "by n$n" --blind overwrite --w all \
            >/dev/null || fail "n$n does not write"
        node_stop "$n"
        node_start "$n" "$program" "$@"
        node_ready "$n"
        "$quorate" verify --wait 30s >/dev/null || fail "n$n is not back"
    done
}

# folded COUNT: all nodes have, so often.
folded() {
    local i
    for ((i = 0; i < 300; i++)); do
        [ "$("$quorate" cluster status --format json | grep -o "\"folds\": *$1\b" | wc -l)" = 3 ] && return
        sleep 0.1
    done
    fail "no fold $1: $(tail -n 3 "$TMPDIR"/n?.log)"
}

for n in 1 2 3; do node_start "$n" "$program" --fold-runs 0; done
nodes_found 1
restarts --fold-runs 0
"$quorate" put k first --blind overwrite --w all >/dev/null
old=$(token)
restarts --fold-runs 0
long=$(token)

"$quorate" bench mixed=50 --check --keys 100 --rate 500 --duration 4 >"$TMPDIR/bench" 2>&1 &
bench=$!
"$quorate" cluster plan fold >/dev/null && "$quorate" cluster plan commit >/dev/null || fail 'no plan'
folded 1
wait "$bench" || fail "clients notice it: $(tail -n 5 "$TMPDIR/bench")"
grep -q 'failed' "$TMPDIR/bench" && ! grep -q '\b0 failed' "$TMPDIR/bench" && fail "$(cat "$TMPDIR/bench")"
short=$(token)
[ "${#short}" -lt "${#long}" ] || fail "tokens: $long before, $short after"

# What a token from before has not seen stays; one from after has seen all.
"$quorate" put k beside --context "$old" >/dev/null || fail 'an old token is refused'
[ "$("$quorate" get k --format json | grep -o '"dot"' | wc -l)" = 2 ] || fail 'an old token covers more'
"$quorate" put k last --context "$(token)" >/dev/null
[ "$("$quorate" get k)" = last ] || fail 'a folded token covers less'

restarts --fold-runs 3
folded 2
short=$(token)
echo "note: a token has ${#long} characters after six restarts, ${#short} after nine and two folds"
[ "${#short}" -le 24 ] || fail "a token after the second fold: $short"
[ "$("$quorate" get k)" = 'by n3' ] || fail 'the value is another'
node_stop 1 2 3
[ "$failures" -eq 0 ]
