#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# An inline commit neither uses nor changes the staged plan, and an abort says what it did.
# tests/system/repair/loss.py commits inline after the staged plan has lost its replicas.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=5
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

# staged STEPS: the staged steps, as JSON.
staged() {
    says 0 cluster plan show --format json
    has "\"steps\":[$1]"
}

for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node" --memory 64M
done
node_ready 1 2 3 || exit 1
says 3 cluster plan commit --inline double
[[ $out != *--replace* ]] || fail "a node without a cluster advises a replacement: $out"
nodes_found 4
node_start 4 "$QUORATE_BIN/quorate-node" --memory 64M
soon 0 cluster plan join n4 --dry-run

for wrong in 'show --inline double' 'double --inline fold' 'commit --inline ;' 'commit --inline nothing' \
    'commit --inline double --dead' 'commit --inline double --dry-run --wait' 'commit --inline double --inline fold'; do
    # shellcheck disable=SC2086
    says 2 cluster plan $wrong
done
says 0 cluster plan double --dr
has '--dr is read as --dry-run'

# The committed plan stays committed.
says 0 cluster plan double
says 0 cluster plan commit --wait
says 0 cluster plan commit --inline ' weight n1 101 ; label n2 --zone "a;b";' --wait
has $'applied weight n1 101 \napplied label n2 --zone "a;b"\nepoch'
staged ''
has '"zone":"a;b"'

# Tabs and CR are blanks, except in double quotes.
says 0 cluster plan commit --inline $'\tweight\tn1 103\r\n\r\n\tweight n2 104\r' --wait
has $'applied weight n1 103\napplied weight n2 104\nepoch'
says 2 cluster plan commit --inline $'label n2 --zone "a\tb"'

# A join or leave takes several names.
says 0 cluster plan commit --inline 'copies 1;join n4;leave n2 "n3"' --dry-run
command=${out##*--plan }
says 0 cluster plan commit --inline 'copies 1;join n4;leave n2;leave "n3"' --dry-run
has "--plan $command"
says 2 cluster plan commit --inline 'join n4 nobody' --dry-run
has nobody
[[ $out != *usage* ]] || fail "a join takes only one name: $out"

# CR LF gives the same command and plan ID as LF, and no CR is printed.
says 0 cluster plan commit --inline $'weight n1 105\nweight n2 106' --dry-run
command=${out##*to apply: }
says 0 cluster plan commit --inline $'weight n1 105\r\nweight\rn2 106\r' --dry-run
has "to apply: $command"
[[ $out != *$'\r'* ]] || fail "a CR is printed: $out"
says 2 cluster plan commit --inline $'\r\n' --dry-run
has 'needs at least one step'

# The staged plan stays staged. A preview's command applies once, even through a node that is no member.
says 0 cluster plan copies 1
SOON_HAS='16 shards instead of 8' soon 0 cluster plan commit --inline double --dry-run \
    -e "127.0.0.1:${node_clients[4]}"
[[ $out != *'copies 1'* ]] || fail "the preview includes the staged step: $out"
read -ra apply <<<"${out##*to apply: quorate }"
says 0 "${apply[@]}"
soon 0 cluster status
says 7 "${apply[@]}"
has 'already applied'
SOON_HAS='"shards":16,' soon 0 cluster status --format json
staged '"copies 1"'
says 0 cluster plan abort
has 'the staged steps were discarded'
says 7 cluster plan abort
has 'nothing is moving'

# A leaving member that is dropped as dead needs another plan ID, which must not revive that plan either.
says 0 cluster plan join n4
says 0 cluster plan weight n4 0
says 0 cluster plan commit --wait
node_stop 4
says 0 cluster plan commit --inline 'leave n4'
says 0 cluster plan commit --inline 'remove n4 --dead;remove n4 --dead' --wait
staged ''
[[ $out != *n4* ]] || fail "n4 is still a member: $out"

# Without a majority, a commit has an unknown outcome, even if the relay on n5 gives up before n1.
node_start 5 "$QUORATE_BIN/quorate-node" --memory 64M
relayed=(cluster plan commit -e "127.0.0.1:${node_clients[5]}" --inline)
soon 0 "${relayed[@]}" 'weight n1 102' --dry-run
node_stop 2 3
says 2 "${relayed[@]}" nothing
[[ $out != *--replace* ]] || fail "a mistyped step leads to advice on a replacement: $out"
says 4 "${relayed[@]}" 'weight n1 102' --timeout 6s
has 'the outcome is unknown'
has 'too few members can vote'
[ "$failures" -eq 0 ]
