#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Founders that disagree, a lost list of members, a hung process and a limit on virtual memory.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
cd "$TMPDIR" || exit 1

founder=(--bootstrap 'n1,n2' --bootstrap-replicas 2)
echo root:secret >admin.login
start 1 "${founder[@]}" --bootstrap-shards 4
start 2 "${founder[@]}" --bootstrap-shards 8 --bootstrap-admin admin.login
await 'n1 refuses to form an open cluster' logged 1 'n2 has bootstrap-admin'
logged 1 'bootstrap-shards differs' || fail 'no warning about the shards'
! logged 1 'bootstrap-replicas differs' || fail 'a warning about equal settings'
says 3 -e "$(address 1 client)" put k v
stop 1
start 1 "${founder[@]}" --bootstrap-shards 8 --bootstrap-admin admin.login
await 'the cluster forms' logged 1 'has formed'
await 'a running node saves its peers' grep -q ^member n2/ring
stop 1
stop 2

out=$(timeout 60 "$QUORATE_BIN/quorate-node" --dev --listen 127.0.0.1:0 --data n1 2>&1)
has 'larger cluster'
! logged 1 'lists no other node' || fail 'a hint without a cause'
: >n1/ring
start 1
logged 1 'restart it with --join' || fail 'no hint at --join'
stop 1

start 3 --processes 2 --hang-timeout 2s --region US --bootstrap-regions us=1
logged 3 'no count for this node' || fail 'no warning about the region'
hung=$(pid_of 3 2)
kill -STOP "$hung"
has_restarted() { [ "$(grep -c '\[2\].*clients at .*gossip' n3.log)" -ge 2 ]; }
await 'the hung process is replaced' has_restarted
logged 3 'process 2 has been unresponsive' || fail 'the log does not say why'
kill -STOP "$(pid_of 3 1)" # nor may it block a shutdown
kill "${supervisors[3]}"
ends 3 8

ulimit -v 900000
tries 4 && fail 'a map of 1G fitted'
logged 4 'ulimit -v' || fail "the wrong cause: $(cat n4.log)"

[ "$failures" = 0 ]
