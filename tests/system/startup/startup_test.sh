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

# limit_address_space N: leaves the running node 48 MiB, which is less than its map needs to grow.
limit_address_space() {
    local pid=${supervisors[$1]}
    prlimit --pid "$pid" --as=$(($(awk '/^VmSize/ { print $2 }' "/proc/$pid/status") + 49152 << 10))
}
MALLOC_ARENA_MAX=1 start 5 --bootstrap n5 --bootstrap-replicas 1 --map-initial 64M
soon 0 -e "$(address 5 client)" put k v
limit_address_space 5
says 8 -e "$(address 5 client)" compact
has 'no address space'
stop 5
MALLOC_ARENA_MAX=1 start 6 --bootstrap n6 --bootstrap-replicas 1 --map-initial 256K
soon 0 -e "$(address 6 client)" put k v
limit_address_space 6
for i in {1..20}; do
    head -c 50000 /dev/urandom >value
    says 0 -e "$(address 6 client)" put "k$i" @value
done
"$QUORATE_BIN/quorate" -e "$(address 6 client)" compact &>/dev/null # it begins with a checkpoint
ends 6 8
{ logged 6 'out of address space' && ! logged 6 'repair the disk'; } || fail "the wrong cause: $(cat n6.log)"
start 6 --map-initial 256K
soon 0 -e "$(address 6 client)" get k20 --format json
stop 6

ulimit -v 900000
tries 4 && fail 'a map of 1G fitted'
logged 4 'ulimit -v' || fail "the wrong cause: $(cat n4.log)"

[ "$failures" = 0 ]
