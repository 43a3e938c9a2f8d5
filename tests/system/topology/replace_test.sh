#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The disk of a member is gone. An empty directory takes its place by name, and is filled by the others;
# not while the member is there, and not in the place of nobody.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

program=$QUORATE_BIN/quorate-node

# refused NAME WORDS: a start in the place of that member ends with 8 and a sentence.
refused() {
    local code
    out=$(timeout 20 "$program" --data "$TMPDIR/empty" --replace "$1" --listen 127.0.0.1:0 \
        --gossip 127.0.0.1:0 --join "127.0.0.1:${node_gossips[1]}" 2>&1)
    code=$?
    [ "$code" = 8 ] || fail "--replace $1: exit code $code: $out"
    has "$2"
    [ ! -e "$TMPDIR/empty/identity" ] || fail "--replace $1 was refused, and left an identity"
}

# healthy: it becomes so.
healthy() {
    local i
    for ((i = 0; i < 300; i++)); do
        "$QUORATE_BIN/quorate" cluster status >/dev/null 2>&1 && break
        sleep 0.1
    done
    says 0 cluster status
    says 0 verify --wait 60s
}

# replace NUMBER: the replacement waits until the others have given the old node up.
replace() {
    node_start "$1" "$program" --replace "n$1"
    node_ready "$1" || exit 1
}

for n in 1 2 3; do node_start "$n" "$program"; done
nodes_found 16
seq 500 | sed 's/.*/k&\tv&/' | "$QUORATE_BIN/quorate" load --w all - >/dev/null 2>&1 || fail 'the load'

refused n3 'still sees that member: stop the member first'
refused n4 'has no member of that name; its members are n'

kill -KILL "${node_pids[3]}"
wait "${node_pids[3]}" 2>/dev/null
rm -r "$TMPDIR/n3"
replace 3
healthy
[ "$(grep -c 'still sees that member' "$TMPDIR/n3.log")" -gt 0 ] || fail 'it was taken in before it was given up'

# The same command line goes on with what is there.
node_stop 3
node_start 3 "$program" --replace n3
node_ready 3
healthy
grep -q 'already has a node identity' "$TMPDIR/n3.log" || fail 'a later start does not say so'

# n3 is lost, and so is the disk of n2. The new n2 has no vote before it has heard from n3, so n3 cannot be
# removed. Status advises what works instead.
says 0 cluster plan weight n1 101
says 0 cluster plan commit --wait
node_stop 2 3
rm -r "$TMPDIR/n2" "$TMPDIR/n3"
replace 2
SOON_HAS='until n3 is back' soon 3 cluster status
has 'permanently lost: start a new node with quorate-node --replace n3'
replace 3
healthy

# With access on and no node certificate, one start is enough too, even once gossip has forgotten n3.
echo secret >"$TMPDIR/password"
"$QUORATE_BIN/quorate" user add root <"$TMPDIR/password" >/dev/null || fail 'no user'
says 0 user grant root admin --all
export QUORATE_USER=root QUORATE_PASSWORD_FILE=$TMPDIR/password
soon 0 access on
refused n3 'still sees that member: stop the member first'
refused n4 'has no member of that name'
node_stop 1 2 3
rm -r "$TMPDIR/n3"
for n in 1 2; do node_start "$n" "$program"; done
node_ready 1 2
replace 3
healthy
node_stop 1 2 3
[ "$failures" -eq 0 ]
