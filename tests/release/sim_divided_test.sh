#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A leader fails with an open commit. A doubling then puts {t}a and {t}d into different shards, and
# a replica of {t}d moves. The commit must be decided before that move, so that a later command on
# {t}d cannot miss it. With sanitizers, so many shards are too slow for tests/scenario.
set -eu

# expect LOSS REPLIES
expect() {
    cat >"$TMPDIR/story.txt" <<END
cluster nodes=4 replicas=3 shards=16384
redis via=n3 multi; mset {t}a 1 {t}d 1; exec
pass 200ms
lose a n3 n1 decide
lose b $1
redis via=n3 async close=10ms multi; append {t}a c; append {t}d c; exec
pass 20ms
stop n3
plan via=n1 double, move 29215 n4 n2
until settled
start n3
pass 3s
redis via=n3 append {t}d x; append {t}a x
pass 3s
redis via=n3 get {t}a; get {t}d
----
END
    "$QUORATE_BIN/quorate-sim" story "$TMPDIR/story.txt" | tee "$TMPDIR/output"
    grep -qx "$2" "$TMPDIR/output"
}

expect 'n3 n4 decide' '1x 1x' # only the leader has accepted it, so it becomes void
expect 'n4 n3 decided' '1cx 1cx'
