#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-sim conflicts: last-write-wins loses what theory predicts, and the other strategies lose nothing.
set -u
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=conflicts
cd "${TMPDIR:?}" || exit 1

# expect FILE STRATEGY SUBJECT METRIC CONDITION: on the mean x of each such row.
expect() {
    awk -F, -v wanted="$2 $3 $4" '
        NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next }
        $at["scheme"] " " $at["subject"] " " $at["metric"] == wanted {
            x = $at["mean"]; think = $(NF - 2); cut = $(NF - 1); rows++
            if (x == "" || !('"$5"')) { print; bad = 1 }
        }
        END { exit bad || !rows }' "$1.csv" || fail "$*"
}

# Each cart gets an update every 100 ms, and latency adds about 1 ms to T. So λT is 0.1, 1 and 5.
"$sim" conflicts --strategy lww --partition 0 --nodes 3 --shards 4 --keys 10 --rate 100 --think 9,99,499 \
    --seconds 60 --repetitions 1 --format csv >theory.csv
expect theory last-write-wins updates lost '(x - (think + 1) / (100 + think + 1)) ^ 2 < 0.02 ^ 2'

small=(--shards 16 --keys 20 --rate 30 --seconds 12 --repetitions 1)
"$sim" conflicts "${small[@]}" --partition 0,8 --threads 1 --csv all.csv --report all.html >out
"$sim" conflicts "${small[@]}" --partition 0,8 --threads 3 --format csv | cmp - all.csv || fail 'two runs differ'
for strategy in vector-clocks replicated-set compare-and-set; do
    expect all $strategy updates lost 'x == 0'
    expect all $strategy updates refused 'cut || x == 0'
done
expect all last-write-wins updates lost 'x > (cut ? 0.2 : 0.05)'
expect all vector-clocks removals reappeared 'x > 0.1'
expect all vector-clocks reads two-versions 'x > 0.05'
expect all vector-clocks updates refused 'x < 0.03'
expect all replicated-set removals reappeared 'cut ? x < 0.05 : x == 0'
expect all replicated-set removals refused '!cut || x > 0.1'
expect all compare-and-set removals reappeared 'x == 0'
expect all compare-and-set updates retries 'x > 0'
expect all compare-and-set minority refused '!cut || x > 0.2'
grep -q '^With last-write-wins, at worst .* are lost' out || fail "no answer: $(cat out)"
grep -q 'context, bytes' all.html || fail 'the report lacks the costs'

"$sim" conflicts "${small[@]}" --partition 8 --strategy set --strict --format csv >strict.csv
expect strict replicated-set removals reappeared 'x == 0'

# Hot carts lose more, and neither a wrong clock nor large quorums change that.
"$sim" conflicts "${small[@]}" --partition 0 --strategy lww --theta 1.5 --clock-skew 0,60k -r 3 -w 3 --format csv >hot.csv
expect hot last-write-wins updates lost 'x > 0.25 && x < 0.5'

# A row does not depend on the other rows. Only the recorded options differ.
quiet=(--strategy lww --shards 4 --keys 2 --rate 2 --repetitions 1 --format csv)
"$sim" conflicts "${quiet[@]}" --partition 20 | grep ',20,0$' | cut -d, -f1-37 >alone.csv
"$sim" conflicts "${quiet[@]}" --partition 20s,2m --think 0.1s | grep ',20,0$' | cut -d, -f1-37 >beside.csv
if [ ! -s alone.csv ] || ! cmp alone.csv beside.csv; then fail 'a longer partition changes the shorter one'; fi

# On four nodes, the small side refuses the updates of both strategies.
"$sim" conflicts "${small[@]}" --nodes 4 --strategy union,cas --partition 8 --think 200 -r 2 2>err | tr '\n' ' ' >out
grep -q 'With vector-clocks, [^W]* are refused' out || fail "refusals are not named: $(cat out)"
grep -q -- '--r has no effect on compare-and-set' err || fail "no warning: $(cat err)"

refused 2 'lww, union, set or cas' -- --strategy newest
refused 2 'raise --seconds' -- --seconds 5
refused 2 'three nodes' -- --nodes 2 --replicas 2
refused 2 'of one cart' -- --keys 1 --rate 1k

exit $failed
