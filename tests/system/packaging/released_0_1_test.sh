#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data that three nodes of release 0.1 left, closed cleanly and killed, opens whole.
#
# In both: plain-001 to plain-500, of which 100 to 149 are deleted; last-50 in
# the bucket `latest`; siblings under both-9; `large`, `binary` and `lives-long`. In `killed` also
# later-001 to 200, and without-n3-001 to 100, which n3 never saw.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

# value WANTED ARGUMENT...: what all owners have.
value() {
    local wanted=$1
    shift
    says 0 get "$@" --r all --format raw
    [ "$out" = "$wanted" ] || fail "$release, $state: get $*: '${out:0:60}' instead of '$wanted'"
}

values_are_there() {
    value 'value number 7' plain-007
    value 'value number 500' plain-500
    value 'new 50' -b latest last-50
    value 'ten years' lives-long
    says 1 get plain-120
    says 6 get both-9
    says 0 get both-9 --format json
    has '"left"'
    has '"right"'
    says 0 get large --format raw
    [ ${#out} = 300000 ] || fail "$release, $state: 'large' has ${#out} bytes"
    [ "$("$QUORATE_BIN/quorate" get binary --format raw | od -An -c | tr -d ' ')" = 'a\0b377c' ] ||
        fail "$release, $state: 'binary' is not what it was"
    [ "$state" = clean ] && return
    value 'after the restart 200' later-200
    value 'n3 was away 100' without-n3-100
}

release=df4d13c folder=tests/released/df4d13c
for state in clean killed; do
    rm -rf "$TMPDIR"/n?
    tar xzf "$folder/$state.tar.gz" -C "$TMPDIR" || fail "$release: $state.tar.gz"
    rm -f "$TMPDIR"/n?/ring # their ports of then
    for n in 1 2 3; do
        node_start "$n" "$QUORATE_BIN/quorate-node"
    done
    node_ready 1 2 3 || exit 1
    nodes_finalized
    says 0 verify --wait 60s
    values_are_there
    node_stop 1 2 3
done
[ "$failures" = 0 ]
