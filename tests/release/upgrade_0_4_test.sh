#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Release 0.4, or the older commit RELEASE, is too old for a rolling upgrade. A node of this build
# refuses such peers, names both ways forward and changes no data. The upgrade succeeds when all nodes
# stop and this build starts on their data.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

release=${RELEASE:-1d41a478}
old=$PWD/build/released/$release/quorate-node new=${QUORATE_BIN:?}/quorate-node
advice='upgrade all nodes to 0.5 first, or stop all nodes and start 0.6 on their data'

[ -x "$old" ] || [ "$release" != df4d13c ] || { [ -e /usr/include/ini.h ] && [ -e /usr/include/utlist.h ]; } || {
    echo 'release 0.1 is built with libinih-dev and uthash-dev: make release-check'
    exit 77
}
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build "$release" quorate-node
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

# is_unchanged WHEN: all replicas are equal, and have the values and timestamps of the first dump.
is_unchanged() {
    soon 0 cluster status
    soon 0 verify --wait 50s
    "$QUORATE_BIN/quorate" dump -b load --r all | diff "$TMPDIR/before" - || fail "the data differs $1"
}

# logs_advice NUMBER
logs_advice() {
    local deadline=$((SECONDS + 60))
    until grep -F "$advice" "$TMPDIR/n$1.log"; do
        ((SECONDS < deadline)) || { fail "n$1 does not log the refusal" && exit 1; }
        sleep 0.1
    done
}

for n in 1 2 3; do
    node_start "$n" "$old"
done
nodes_found 16
soon 0 cluster status
says 0 bench write -b load --keys 300 --load-only --timeout 30s
says 0 verify --wait 50s
"$QUORATE_BIN/quorate" dump -b load --r all >"$TMPDIR/before"
[ "$(grep -c user "$TMPDIR/before")" = 300 ] || fail 'the first dump is incomplete'

nodes_restart "$new" 1
logs_advice 1
SOON_HAS=$advice soon 3 cluster status -e "127.0.0.1:${node_clients[1]}"
says 3 put -b load refused value --w all --strict
soon 0 put meanwhile value --blind overwrite -e "127.0.0.1:${node_clients[2]}"
nodes_restart "$old" 1
is_unchanged 'after the refusal'

nodes_restart "$new" 1 2 3
is_unchanged 'after the upgrade'

# A member that was left behind is refused too.
: >"$TMPDIR/n3.log"
nodes_restart "$old" 3
logs_advice 3
nodes_restart "$new" 3
soon 0 cluster finalize
is_unchanged 'after the finalization'
says 0 get meanwhile --r all
has value
node_stop 1 2 3
[ "$failures" = 0 ]
