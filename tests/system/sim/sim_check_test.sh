#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# quorate-sim check as it is typed: seeds are clean, a run repeats, a bad one ends with 8 and a
# command.
set -u

sim=$QUORATE_BIN/quorate-sim
cd "${TMPDIR:?}" || exit 1
fail() {
    echo "$1"
    exit 1
}

"$sim" check --seeds 5 --set seconds=5 --no-progress >clean.txt || fail "$(cat clean.txt)"
grep -q '^0 bad seeds' clean.txt || fail 'clean seeds are not told to be'

"$sim" check --seeds 3 --jobs 2 --set seconds=2 --format json --no-progress >clean.json ||
    fail 'json: a promise is broken'
grep -q '"bad_seeds": 0' clean.json || fail 'json does not tell bad seeds'

"$sim" check --replay 7 --set seconds=5 >first.txt || fail 'a clean run is not clean again'
"$sim" check --replay 7 --set seconds=5 >second.txt
cmp first.txt second.txt || fail 'the same seed gave another trace'
grep -q 'cluster of\|link to' first.txt || fail 'the trace tells nothing'

# This run takes hours, so it does not end in time.
"$sim" check --seeds 1..1 --limit 1 --no-shrink --no-progress \
    --set seconds=100000,think-us=100,clients=64,reads=50 >bad.txt
[ $? = 8 ] || fail 'a bad seed does not end with 8'
grep -q '^repeat it: quorate-sim check --replay 1 --set ' bad.txt || fail 'no command repeats it'

# Under faults, some Redis keys have no sequential order. Only the exemption makes these runs clean.
redis() { "$sim" check --seeds 44..55 --set mix=0,redis=4,seconds=3,nodes=3 --faults halves,loss --no-shrink "$@"; }
redis --min-sensitivity 1 >exempt.txt 2>floor.txt
[ $? = 8 ] || fail 'a checker without planted errors reaches the floor'
grep -q 'dynamodb checker noticed 0 of 0' floor.txt || fail "$(cat floor.txt)"
grep -q '^0 bad seeds' exempt.txt || fail "$(cat exempt.txt)"
grep -q '^redis-interleaved  *design  *[1-9]' exempt.txt || fail 'the exemption is not counted'
redis --no-exempt redis-interleaved | grep -q '^repeat it: .* --no-exempt redis-interleaved' ||
    fail 'a disabled exemption still applies'

for wrong in '--no-exempt knots' '--seeds x' '--set nodes=0' '--set knots=1' '--faults knots' '--keep 1-' 'word' \
    '--set replicas=5,nodes=3'; do
    # shellcheck disable=SC2086
    "$sim" check $wrong 2>wrong.txt
    [ $? = 2 ] || fail "$wrong is taken"
    [ -s wrong.txt ] || fail "$wrong is refused without a word"
done
