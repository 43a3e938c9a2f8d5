#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The commands that quorate top advises work as pasted. Two shards on four nodes leave two nodes idle,
# which only a doubling can change, and the balance after it must wait for a new sample.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

for n in 1 2 3 4; do
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
node_ready 1 2 3 4 || exit 1
soon 0 cluster init --nodes 4 --replicas 1 --shards 2 -e "127.0.0.1:${node_clients[1]}"
SOON_HAS='healthy' soon 0 cluster status
"$QUORATE_BIN/quorate" bench c --keys 2000 --distribution uniform --rate 300 --duration 200 \
    >"$TMPDIR/bench" 2>&1 &
bench=$!
trap 'kill "$bench"; nodes_end' EXIT

SOON_HAS='A doubling is permanent' soon 0 top --once
has '3 of 4 shown (see --limit); the least busy is n'
has ', with 0.0%'
has 'the plan step double, and after its commit the step balance'
read -r -a words < <(sed -n 's/^  quorate //p' <<<"$out")
says 0 "${words[@]}"
says 0 cluster plan commit --wait
says 0 cluster plan balance
said=$out
says 0 cluster plan commit --wait
out=$said$out
has 'for a full sample of the load'
has '2 of 4 replicas move'
says 0 top --once --limit 4
[[ $out != *' shown '* && $out != *' 0.0%'* ]] || fail "a node is idle, or the list is cut: $out"
exit $((failures > 0))
