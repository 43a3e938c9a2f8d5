#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The cluster's defaults: set once, they hold for each bucket that was never set, also on nodes that
# know the bucket already; and a dump takes them into a new cluster.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1
quorate=$QUORATE_BIN/quorate

# shows RULE WHOSE ARGUMENT...: each node does, once it has heard of the last change.
shows() {
    local rule=$1 whose=$2 client
    shift 2
    for client in "${clients[@]}"; do
        for _ in $(seq 200); do
            "$quorate" bucket show "$@" -e "$client" --format json >shown
            grep -q "\"conflict\":\"$rule\".*\"source\":\"$whose\"" shown && continue 2
            sleep 0.05
        done
        fail "$client: bucket show $*: $(cat shown) instead of $rule, $whose"
    done
}

cluster_begin 3
export QUORATE_ENDPOINTS=${clients[0]}
says 2 bucket show
has 'a BUCKET, or --default'
says 2 bucket show users --default
has 'not both'
says 2 bucket set --default
has 'nothing to set'
says 2 bucket set --default --w 4
has 'must be 1..3'
says 0 bucket set careful --conflict siblings
shows siblings cluster users
says 0 bucket set --default --conflict lww --ttl 7d
has 'source    cluster'
shows lww cluster --default
shows lww cluster users
shows siblings bucket careful
for client in "${clients[@]}"; do
    says 0 put -e "$client" -b users ada "$client"
    says 0 put -e "$client" -b careful ada "$client"
done
says 0 get -b users ada --format raw
[ "$out" = "${clients[2]}" ] || fail "not the last write wins: $out"
says 6 get -b careful ada --format raw
says 0 bucket set careful2 --conflict siblings
says 2 bucket set careful2 --reset --w all
has 'cannot be combined'
says 0 bucket set careful2 --reset
has 'conflict  lww'
has 'source    cluster'
shows lww cluster careful2
says 0 bucket set latest --w all
has 'conflict  lww'
"$quorate" dump 2>said >everything || fail "dump: $(cat said)"
cluster_end || fail 'a node did not end well'

cluster_begin 3
export QUORATE_ENDPOINTS=${clients[0]}
says 0 load everything
has "defaults were set from the file"
shows lww cluster --default
shows lww cluster users
shows siblings bucket careful
shows lww bucket latest
says 0 load everything
[[ $out != *file* ]] || fail "the same file again changes something: $out"
says 0 bucket set --default --conflict siblings
says 0 load everything
has "defaults differ from those in the file"
says 0 bucket set careful --conflict lww
says 0 load everything
has 'bucket set can apply the saved ones: {"conflict":"siblings",'
says 0 bucket set careful --conflict siblings
says 0 bucket set --default --conflict lww
says 0 bucket set --default --reset
shows siblings cluster --default
shows siblings cluster users
cluster_end || fail 'a node did not end well'
[ "$failures" = 0 ]
