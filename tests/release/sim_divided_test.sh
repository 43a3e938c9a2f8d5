#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A leader fails with a commit that only it has accepted. A doubling then puts {t}a and {t}d into
# different shards, and a replica of {t}d moves. The leader returns and recovers the commit, which
# must reach both halves. With sanitizers, so many shards are too slow for tests/scenario.
set -eu
cat >"$TMPDIR/story.txt" <<'END'
cluster nodes=4 replicas=3 shards=16384
redis via=n3 multi; mset {t}a 1 {t}d 1; exec
pass 200ms
lose a n3 n1 decide
lose b n3 n4 decide
redis via=n3 async close=10ms multi; incr {t}a; incr {t}d; exec
pass 20ms
stop n3
plan via=n1 double, move 29215 n4 n2
until settled
start n3
pass 3s
redis via=n3 append {t}a x; get {t}a; get {t}d
pass 3s
show typed key={t}a
show typed key={t}d
----
END
"$QUORATE_BIN/quorate-sim" story "$TMPDIR/story.txt" | tee "$TMPDIR/output"
grep -qx ':2 2x 2' "$TMPDIR/output"
grep -q '^n1 n3 n4 .*=2x' "$TMPDIR/output"
grep -q '^n1 n2 n3 .*=+1' "$TMPDIR/output"
