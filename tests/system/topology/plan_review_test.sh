#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A commit applies the plan that was reviewed, and a dry run stages nothing.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=5
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

plan_id() { grep -oE 'plan [0-9a-f]{16}' <<<"$out" | cut -c 6-; }

# commit_on_terminal ANSWER CODE
commit_on_terminal() {
    out=$(script -qec "'$QUORATE_BIN/quorate' cluster plan commit" /dev/null <<<"$1")
    [ $? = "$2" ] || fail "the answer '$1' does not give exit code $2: $out"
    has 'lowers the replication factor from 3 to 1'
}

need script
for n in 1 2 3 4 5; do
    node_start "$n" "$QUORATE_BIN/quorate-node" --memory 128M
    [ "$n" != 3 ] || nodes_found 16
done
"$QUORATE_BIN/quorate-members" --all --wait 5 --timeout 1m "127.0.0.1:${node_gossips[1]}" >/dev/null
soon 0 cluster plan join n4 n5 --dry-run
reviewed=$(plan_id)
SOON_HAS='"staged":[[]]' soon 0 cluster status --format json
says 7 cluster plan commit --plan "$reviewed"
says 0 cluster plan join n4 n5
has "commit --plan $reviewed"
says 2 cluster plan copies 9 --dry-run
for wrong in "commit $reviewed" 'commit --plan=' 'commit --dry-run' 'abort --dry-run' "abort --plan $reviewed"; do
    # shellcheck disable=SC2086
    says 2 cluster plan $wrong
done

# Previews that one node answers together each get their own result.
previews=()
for weight in $(seq 201 212); do
    "$QUORATE_BIN/quorate" cluster plan weight n1 "$weight" --dry-run -f json --timeout 30s \
        -e "127.0.0.1:${node_clients[1]}" | grep -q "\"weight\":$weight," &
    previews+=($!)
done
for pid in "${previews[@]}"; do
    wait "$pid" || fail 'a concurrent preview is wrong'
done

says 0 cluster plan copies 1
SOON_HAS='staged  join n4?staged  join n5?staged  copies 1' soon 0 cluster status
for n in 1 4; do # n4 forwards the request
    says 7 cluster plan commit --plan "$reviewed" -e "127.0.0.1:${node_clients[n]}"
    has 'not the one that was reviewed'
done
commit_on_terminal '' 7
says 0 cluster plan abort
says 0 cluster plan join n4 n5
says 0 cluster plan commit --plan "$reviewed" --wait
has $'applied join n4\napplied join n5\nepoch 2:'

# The same step is another plan once the first has been applied.
says 0 cluster plan double
reviewed=$(plan_id)
says 0 cluster plan commit --wait
has 'applied double'
soon 0 cluster status
says 0 cluster plan double
says 7 cluster plan commit --plan "$reviewed"
says 0 cluster plan abort
says 0 cluster plan copies 1
commit_on_terminal y 0
[ "$failures" -eq 0 ]
