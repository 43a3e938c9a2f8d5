#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Release 0.4, or the commit RELEASE, is too old for a rolling upgrade. A node of this build
# refuses such peers, names both ways forward and changes no data. The upgrade succeeds when all nodes
# stop and this build starts on their data: two of three nodes finalize it. With UNFINALIZED, the
# cluster first moves to that commit, without being finalized for it.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

release=${RELEASE:-1d41a478}
old=$PWD/build/released/$release/quorate-node new=${QUORATE_BIN:?}/quorate-node
advice='upgrade the older node, or stop all nodes and start 1.2 on their data'

[ -x "$old" ] || [ "$release" != df4d13c ] || { [ -e /usr/include/ini.h ] && [ -e /usr/include/utlist.h ]; } || {
    echo 'release 0.1 is built with libinih-dev and uthash-dev: make release-check'
    exit 77
}
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build "$release" quorate-node
[ -z "${UNFINALIZED:-}" ] || released_build "$UNFINALIZED" quorate-node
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

# refuses REQUEST: n1 answers this MessagePack request, given in printf's notation, with the advice.
# The clients are not used, because they report only the last of their retries (see the known bugs).
refuses() {
    local link answer
    exec {link}<>"/dev/tcp/127.0.0.1/${node_clients[1]}"
    printf %b "$1" >&"$link"
    answer=$(timeout 60 dd bs=4096 count=1 status=none <&"$link" | tr -d '\0')
    exec {link}>&-
    [[ $answer == *UNAVAILABLE*"$advice"* ]] || fail "the answer to $1 lacks the advice: $answer"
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

if [ -n "${UNFINALIZED:-}" ]; then
    old=$PWD/build/released/$UNFINALIZED/quorate-node
    nodes_restart "$old" 1 2 3
    is_unchanged 'after the first step'
fi

nodes_restart "$new" 1
logs_advice 1
SOON_HAS=$advice soon 3 cluster status -e "127.0.0.1:${node_clients[1]}"
says 3 put -b load refused value --w all --strict
soon 0 put meanwhile value --blind overwrite -e "127.0.0.1:${node_clients[2]}"

# Even a majority does not finalize while an older member runs. Its writes survive the downgrade.
nodes_restart "$new" 2
logs_advice 2
soon 0 put upgraded value --blind overwrite --w 2 -e "127.0.0.1:${node_clients[2]}"
for n in 1 2; do
    SOON_HAS='n3 runs an older' soon 7 cluster finalize -e "127.0.0.1:${node_clients[n]}"
done
refuses '\x94\x00\x01\xa7changes\x91\xa4load'
QUORATE_DISCOVER=no says 3 watch -b load --once -e "127.0.0.1:${node_clients[1]}"
has 'nothing was done'
if [ "$release" != c328ad15 ]; then # counters have had their present format since 0.5
    refuses '\x94\x00\x01\xa3add\x92\xa8\x24redis.0\xa7\x06visits'
    QUORATE_DISCOVER=no says 3 counter add visits 1 -e "127.0.0.1:${node_clients[1]}"
    has 'nothing was done'
fi
nodes_restart "$old" 1 2
is_unchanged 'after the refusal'
says 0 get upgraded --r all

node_stop 3
nodes_restart "$new" 1 2
advice='finalized: no member can return' logs_advice 1
advice='finalized: no member can return' logs_advice 2

# A member that was left behind is refused.
rm "$TMPDIR/n3.log"
node_start 3 "$old"
logs_advice 3
nodes_restart "$new" 3
soon 0 cluster finalize
is_unchanged 'after the finalization'
says 0 get meanwhile --r all
has value
node_stop 1 2 3
node_start 1 "build/released/$release/quorate-node"
wait "${node_pids[1]}" && fail 'the old release accepted a finalized data directory'
node_pids[1]=
[ "$failures" = 0 ]
