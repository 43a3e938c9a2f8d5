#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Commands beside a member that has just returned: dump and bucket drop wait while it is catching
# up, and verify --wait outlasts a rebuilt node that has no topology yet. Without a quorum, only
# commands that have --r or --w advise them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "$TMPDIR" || exit 1
program=$QUORATE_BIN/quorate-node
warning='members are still fetching missed writes'

for n in 1 2 3; do
    node_start $n "$program" --repair-keys 100
done
nodes_found 4
soon 0 cluster status
says 0 put -b small key value --w all
says 0 dump -b small
[[ $out != *"$warning"* ]] || fail "a healthy cluster draws a warning: $out"

node_stop 3
seq -f $'k%g\tv' 5000 >keys.tsv
soon 0 load keys.tsv
node_start 3 "$program" --repair-keys 100
node_ready 3 || exit 1
SOON_HAS="$warning, so dump may miss keys" soon 3 dump -b small --timeout 1s
has 'quorate verify --wait'
has '"complete":false'
says 0 dump -b small --r all
SOON_HAS="$warning, so bucket drop" soon 3 bucket drop small --yes --timeout 1s
node_stop 3
node_start 3 "$program"
node_ready 3 || exit 1
says 0 bucket drop small --yes --timeout 1m

node_stop 2 3
SOON_HAS='or use --r one' soon 3 keys -b small --timeout 1s
SOON_HAS='when they are back' soon 3 bucket drop small --yes --timeout 1s
[[ $out != *--r* ]] || fail "bucket drop would read that as --region: $out"
says 3 put key value --w all
has '1 reachable, 3 needed'
has 'or use --w 1'

node_stop 1
node_start 3 "$program" --rebuild
node_ready 3 || exit 1
says 3 verify -e "127.0.0.1:${node_clients[3]}"
has 'no cluster yet'
"$QUORATE_BIN/quorate" verify --wait 1m -e "127.0.0.1:${node_clients[3]}" >verified 2>&1 &
verify=$!
says 0 ping -e "127.0.0.1:${node_clients[3]}"
node_start 1 "$program"
node_start 2 "$program"
wait $verify || fail "verify --wait gave up: $(cat verified)"
exit $((failures > 0))
