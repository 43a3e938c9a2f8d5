#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster of release 0.3 is stopped and upgraded, and finalizes itself. It can then place
# shards by load. Its 0.3 clients still work, and 0.3 nodes refuse its data.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 7f95ae4d quorate-node quorate
old=$PWD/build/released/7f95ae4d new=${QUORATE_BIN:?}
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

for n in 1 2 3; do
    node_start $n "$old/quorate-node"
done
node_ready 1 2 3 || exit 1
soon 0 cluster init --nodes 3 --replicas 2 --shards 32 -e "127.0.0.1:${node_clients[1]}"
soon 0 put colour red --w all --blind overwrite
SOON_HAS='needs release 1.2 on every member' soon 7 cluster finalize
soon 0 cluster plan weight n1 100
says 0 cluster plan commit --wait
nodes_restart "$new/quorate-node" 1 2 3
SOON_HAS='"finalized":true*"staged":[]' soon 0 cluster status --format json
says 0 cluster finalize

# One key gets 30% of the requests. A balance gains about 6%, so the noise of the sample must be near 1%.
says 0 bench c --keys 1000 --distribution hotspot --hot-keys 0.001 --hot-operations 0.3 --operations 250000 \
    --warm-up 0 --timeout 30s --spread first --depth 16
says 0 top --once
has 'quorate cluster plan balance'
says 0 cluster plan balance
has 'peak load: 1.'
says 7 cluster plan balance
has 'other steps are staged'
says 0 cluster plan commit --wait
SOON_HAS='nothing was staged' soon 0 cluster plan balance
says 0 cluster plan weight n1 100 --dry-run
has $'\n0 of 64 replicas move'
QUORATE_BIN=$old soon 0 cluster status
QUORATE_BIN=$old says 0 get colour --r all
has red

# The 0.3 command line knows no quotas, but keeps the other properties of a bucket that has one.
says 0 put -b limited k v --w all
says 0 bucket set limited --max-bytes 1G
QUORATE_BIN=$old says 0 bucket set limited --conflict lww
SOON_HAS='lww*max-bytes' soon 0 bucket show limited
QUORATE_BIN=$old SOON_HAS=lww soon 0 bucket show limited
QUORATE_BIN=$old SOON_HAS='"conflict":"lww"' soon 0 dump -b limited --format json
QUORATE_BIN=$old says 0 backup "$TMPDIR/backup"

node_stop 3
node_start 3 "$old/quorate-node"
wait "${node_pids[3]}" && fail 'release 0.3 accepted a finalized data directory'
grep -q 'created by a newer version' "$TMPDIR/n3.log" || fail "no refusal: $(tail -n 1 "$TMPDIR/n3.log")"
node_start 3 "$new/quorate-node"
soon 0 verify

node_stop 1 2 3
rm -r "$TMPDIR"/n[123]
for n in 1 2 3; do
    node_start $n "$new/quorate-node"
done
nodes_found 4
SOON_HAS='"finalized":true' soon 0 cluster status --format json
says 0 restore "$TMPDIR/backup"
SOON_HAS=lww soon 0 bucket show limited
[ "$failures" = 0 ]
