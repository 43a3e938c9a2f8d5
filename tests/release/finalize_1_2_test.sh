#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The migration from format 6 to 7. A cluster with a founder of release 1.1.1 stays at format 6 until
# the operator finalizes it. Its data is then unchanged, even after a kill. The command line of 1.1.1
# still works, and nodes of 1.1.1 can neither open the data, nor join, nor return as members.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 7def3bfb quorate-node quorate
old=$PWD/build/released/7def3bfb new=${QUORATE_BIN:?} node_count=4
advice='the cluster is finalized for release 1.2: restart the older node'
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

# has_format FORMAT: in the topology, and in the identity file of each member.
has_format() {
    local n
    SOON_HAS="\"finalized\":true,\"format\":$1," soon 0 cluster status --format json
    for n in 1 2 3; do
        (($(od -An -j12 -N1 -tu1 "$TMPDIR/n$n/identity") == $1)) || fail "n$n is not marked with format $1"
    done
}

is_unchanged() {
    soon 0 verify --wait 50s
    "$new/quorate" dump -b load --r all | diff "$TMPDIR/before" - || fail "the data differs $1"
}

logs_advice() {
    local deadline=$((SECONDS + 60))
    until grep -qF "$advice" "$TMPDIR/n$1.log"; do
        ((SECONDS < deadline)) || { fail "n$1 does not log the refusal" && exit 1; }
        sleep 0.1
    done
}

node_start 1 "$new/quorate-node"
node_start 2 "$old/quorate-node"
node_start 3 "$old/quorate-node"
node_ready 1 2 3 || exit 1
soon 0 cluster init --nodes 3 --shards 8 --if-absent -e "127.0.0.1:${node_clients[1]}"
has_format 6
says 0 bench write -b load --keys 300 --load-only --timeout 30s
says 0 verify --wait 50s
"$new/quorate" dump -b load --r all >"$TMPDIR/before"
[ "$(grep -c user "$TMPDIR/before")" = 300 ] || fail 'the first dump is incomplete'

nodes_restart "$new/quorate-node" 2
for n in 1 2 3; do
    QUORATE_DISCOVER=no SOON_HAS='n3 runs an older one' soon 7 cluster finalize -e "127.0.0.1:${node_clients[n]}"
done
nodes_restart "$new/quorate-node" 3
SOON_HAS='healthy*pending: *cluster finalize' soon 0 cluster status
[[ $out != *'not finalized'* ]] || fail "scripts would keep waiting: $out"
QUORATE_BIN=$old says 0 cluster finalize
has_format 6

# A member that is down may have been downgraded.
node_stop 3
cp -a "$TMPDIR/n3" "$TMPDIR/n3-before"
SOON_HAS='n3 is down' soon 7 cluster finalize
node_start 3 "$new/quorate-node"

# n4 is no member, so it does not prevent the decision, but it loses its links.
node_start 4 "$old/quorate-node"
soon 0 cluster plan join n4 --dry-run
SOON_HAS='{"finalized":true,"format":7}' soon 0 cluster finalize --format json
has_format 7
SOON_HAS='n4 runs a release that is too old' soon 2 cluster plan join n4
logs_advice 1
node_stop 4
soon 0 cluster status
[[ $out != *pending:* ]] || fail "the status still asks for the step: $out"
is_unchanged 'after the finalization'

QUORATE_BIN=$old SOON_HAS='"finalized":true' soon 0 cluster status --format json
QUORATE_BIN=$old says 0 cluster finalize
QUORATE_BIN=$old says 0 cluster export
QUORATE_BIN=$old says 0 cluster plan weight n1 101
QUORATE_BIN=$old says 0 cluster plan commit --wait
QUORATE_BIN=$old says 0 put after value --w all

kill -KILL "${node_pids[@]:1:3}"
wait 2>/dev/null
node_refuses_data 3 "$old/quorate-node"
for n in 1 2 3; do node_start $n "$new/quorate-node"; done
has_format 7
is_unchanged 'after a kill'

# n3 returns with 1.1.1 on the data that it had before the decision.
node_stop 3
rm -r "$TMPDIR/n3" "$TMPDIR/n3.log"
mv "$TMPDIR/n3-before" "$TMPDIR/n3"
node_start 3 "$old/quorate-node"
logs_advice 3
SOON_HAS='upgrade needed: n3' soon 3 cluster status -e "127.0.0.1:${node_clients[1]}"
QUORATE_DISCOVER=no says 3 get after --strict -e "127.0.0.1:${node_clients[3]}"
nodes_restart "$new/quorate-node" 3
has_format 7
is_unchanged 'after the return'
SOON_HAS=value soon 0 get after --r all

node_stop 1 2 3
rm -r "$TMPDIR"/n[123]
for n in 1 2 3; do node_start $n "$new/quorate-node"; done
nodes_found 4
has_format 7
[ "$failures" = 0 ]
