#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A node gets an older copy of its directory. n3 was away when its values were overwritten, so a quorum
# of these two would show the old ones. n1 finds out and answers no read before it has caught up, which
# takes a while here: repair is slow.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

program=$QUORATE_BIN/quorate-node
quorate=$QUORATE_BIN/quorate
keys=1000
slow=(--repair-keys 100)

# records VALUE
records() {
    seq "$keys" | sed "s/.*/k&\t$1/"
}

for n in 1 2 3; do node_start "$n" "$program" "${slow[@]}"; done
nodes_found 64
records old | "$quorate" load --w all - >/dev/null 2>&1 || fail 'the first load'

node_stop 1
cp -r "$TMPDIR/n1" "$TMPDIR/copy"
node_start 1 "$program" "${slow[@]}"
node_ready 1
"$quorate" verify --wait 30s >/dev/null || fail 'n1 is not back'
node_stop 3
records new | "$quorate" load --blind overwrite - >/dev/null 2>&1 || fail 'the second load'
# Of the last seconds before a disk is lost nobody may know (docs/guide/backup.md). Nothing
# shows who does.
sleep 5

node_stop 1
rm -r "$TMPDIR/n1"
mv "$TMPDIR/copy" "$TMPDIR/n1"
for n in 1 3; do node_start "$n" "$program" "${slow[@]}"; done
node_ready 1 3

old=0
for ((i = 1; i <= keys; i += keys / 50)); do
    [ "$("$quorate" get "k$i" --timeout 10s 2>&1)" = new ] || old=$((old + 1))
done
[ "$old" -eq 0 ] || fail "$old of 50 quorum reads do not show what was written last"
# Reads do not wait for it: the others may have answered before they have spoken to it.
for ((i = 0; i < 100; i++)); do
    grep -q 'this disk was restored from an older backup' "$TMPDIR/n1.log" && break
    sleep 0.1
done
[ "$i" -lt 100 ] || fail 'n1 does not say so'
! grep -q 'older backup' "$TMPDIR/n2.log" "$TMPDIR/n3.log" || fail 'a mere restart is taken for it'
node_stop 1 2 3
[ "$failures" -eq 0 ]
