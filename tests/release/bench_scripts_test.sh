#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The measuring scripts: what JSON and tables they make of known input, and a very short run of a
# cluster beside its floors, which must leave nothing behind.
set -u
cd "$(dirname "$0")/../.." || exit 1

fail() {
    echo "$1"
    exit 1
}

[ "$(echo '{"a": [{"b": 1.5, "c": "x, {\"y"}, []], "d": null}' | awk -f tests/bench/flat.awk)" = \
    'a.0.b 1.5
a.0.c x, {\"y
d null' ] || fail 'flat.awk'

# Medians of three rounds, out of order; the ratio is the median of 1/2, 3/4 and 4/1, and not 3/2.
{
    for line in '1 2 1' '2 4 3' '3 1 4'; do
        read -r round echo get <<<"$line"
        printf 'a group\techo\t%s\t%s\t100\t200\t300\t5\t1\t2\n' "$round" "${echo}000"
        printf 'a group\tGET r=1\t%s\t%s\t1500\t200000\t300\t9\t3\t2\n' "$round" "${get}000"
    done
} | awk -v floors=echo -f tests/bench/table.awk >"$TMPDIR/table"
row=$(grep 'GET r=1' "$TMPDIR/table" | tr -s ' ')
[ "$row" = '| GET r=1 | 3,000 | 1,000 to 4,000 | 0.75 | 1.50 | 200 | 0.300 | 9.0 | 3.0 | 2.0 |' ] ||
    fail "table.awk: $row"

echo '{"rate": 10, "failed": 1}' | awk -f tests/bench/flat.awk |
    awk -f tests/bench/result.awk >/dev/null && fail 'failed requests pass for a result'

printf 'a\n<!-- made: x -->\nold\n<!-- end: x -->\nb\n' >"$TMPDIR/table"
[ "$(echo new | awk -v name=x -f tests/bench/page.awk - "$TMPDIR/table" | tr '\n' ' ')" = \
    'a <!-- made: x --> new <!-- end: x --> b ' ] || fail 'page.awk'
echo new | awk -v name=y -f tests/bench/page.awk - "$TMPDIR/table" >/dev/null &&
    fail 'a page without the part is written all the same'

# Two runs are merged. The ratios are 1/2, 3/4 and 4/1 again, and one round has no checkpoint.
mkdir "$TMPDIR/peers"
printf '#\tValkey 9\tetcd 3\tsettings\n' | tee "$TMPDIR/peers/a" >"$TMPDIR/peers/b"
for line in 'a 1 2 1' 'a 3 4 2' 'b 4 1 0'; do
    read -r run ours theirs checkpoints <<<"$line"
    printf '16\t%s put\t1\t%s000\t1\t2000\t3\t9\t3\t2\t%s\n' \
        quorate "$ours" "$checkpoints" valkey "$theirs" 5 >>"$TMPDIR/peers/$run"
done
row=$(python3 tests/bench/summary.py "$TMPDIR/peers"{,/a,/b} | tail -n 1)
[ "$row" = '| Durable writes, pipelined | Native | Valkey | 0.75 (0.50–4.00) | 3.0 / 2.0 | 2.0 / 2.0 | 9.0 / 9.0 | 0 |' ] ||
    fail "summary.py: $row"
row=$(python3 tests/bench/summary.py "$TMPDIR/peers"{,/b} | tail -n 1)
[[ $row == *'| Valkey | 4.00 |'* ]] || fail "summary.py, with one round: $row"
# Valkey's other way to wait counts only if its median is higher.
for line in '1000 2.0' '3000 3.0'; do
    printf "16\tvalkey put-wait-first\t%s\t${line% *}\t1\t2000\t3\t9\t3\t2\t0\n" 1 2 3 >"$TMPDIR/peers/c"
    row=$(python3 tests/bench/summary.py "$TMPDIR/peers"{,/a,/b,/c} | tail -n 1)
    [[ $row == *"| 3.0 / ${line#* } |"* ]] || fail "summary.py, with WAIT at ${line% *}: $row"
done
rm -r "$TMPDIR/peers"

# A single round has no range, and the README takes the main row of sessions and counts every loss.
{
    echo settings
    printf '%s 1 %s %s 0 0 0 1 1 1 1 1 1 1\n' quorate sessions 1 valkey sessions 2 \
        quorate small:sessions 3 valkey small:sessions 4 quorate pool:transfers 1 valkey pool:transfers 4
} >"$TMPDIR/table"
row=$(PYTHONPATH=tests/bench/ycsb python3 -B tests/bench/applications/tables.py applications "$TMPDIR/table" |
    awk -f tests/bench/readme.awk | tail -n +3)
[ "$row" = '| Sessions, Redis API | Valkey | 0.50 |

quorate loses to Valkey in 2 of 2 workloads, with ratios from 0.25 to 0.50.' ] || fail "readme.awk: $row"

# Three runs of a fault, one of them in a second file, give a median and a range.
mkdir "$TMPDIR/failures"
{
    printf '{"machine": "m"'
    printf ', "%s": "1"' cassandra etcd warm_up rate records size fault_seconds onset before
    echo '}'
} | tee "$TMPDIR/failures/a" >"$TMPDIR/failures/b"
for line in 'a native 0 9' 'a native 5 2' 'b native 1 3' 'a etcd 7 1000' 'a redis 0 20' 'a cassandra 0 30'; do
    read -r run system failed p99 <<<"$line"
    printf -v period '{"seconds": 1, "succeeded": 9, "failed": %s, "p50": 1, "p99": %s, "p99.9": 1000}' "$failed" "$p99"
    printf '{"system": "%s", "fault": "pause", "speculate": "1", "periods": [%s], "timeline": [%s]}\n' \
        "$system" "$period, $period" "$period" >>"$TMPDIR/failures/$run"
done
python3 -B tests/bench/ycsb/report.py failures "$TMPDIR/failures"/{chart,a,b} >"$TMPDIR/table"
grep -qF '| Paused | quorate, native API | 1 (0–5) | **3.0** (2.0–9.0) |' "$TMPDIR/table" ||
    fail "report.py: $(cat "$TMPDIR/table")"
row=$(awk -v table=failures -f tests/bench/readme.awk "$TMPDIR/table" | tail -n +3)
[ "$row" = '| Paused | 3.0 ms (1 failed) | 20 ms | 30 ms | 1,000 ms (7 failed) |' ] || fail "readme.awk: $row"
rm -r "$TMPDIR/failures"

[[ $(tests/bench/run.sh tls lib 2>&1) == 'bench: there is no part lib; the parts are: applications '* ]] ||
    fail 'an unknown part is not refused before the others run'

# By their number: while a disk that others keep busy stalls, a short time may have no operation at all.
BENCH=full PARTS=rates NODES=3 MODES=sync SIZES=100 SHAPES=4x1 DISTRIBUTIONS=uniform ROUNDS=1 \
    WORKS='get1 put2 d' OPERATIONS=400 SETTLE=0 KEYS=500 tests/bench/nodes.sh >"$TMPDIR/out" 2>&1 ||
    fail "$(cat "$TMPDIR/out")"
for work in echo fanout fanout-log 'GET r=1' 'PUT w=2' 'workload D, r=2 w=2'; do
    grep -q "^| $work  *|  *[1-9]" "$TMPDIR/out" || fail "$work is missing: $(cat "$TMPDIR/out")"
done

# Two parts of the scaling script, as short as may be. The p99 of the open loop is of no interest.
PARTS='size overload' SIZES=1000 KEYS=1000 DURATION=1 IDLE=1 \
    OVERLOAD=1 AFTER=2 SHARED=1 tests/bench/scale.sh >"$TMPDIR/out" 2>&1 || fail "$(cat "$TMPDIR/out")"
for row in '1000 | [1-9]' 'PUT w=2 | [1-9]'; do
    grep -q "^| $row" "$TMPDIR/out" || fail "$row is missing: $(cat "$TMPDIR/out")"
done

# A cluster that grows, with few keys: the share of a fourth node is three quarters of them.
PARTS='join double' KEYS=2000 DOUBLE_KEYS=2000 RATE=200 QUIET=0.5 AFTER=0.5 tests/bench/grow.sh \
    >"$TMPDIR/out" 2>&1 || fail "$(cat "$TMPDIR/out")"
for row in 'n4 joins, without requests | [0-9.]* | 1[456].. ' '256 shards become 512 |'; do
    grep -q "^| $row" "$TMPDIR/out" || fail "$row is missing: $(cat "$TMPDIR/out")"
done

# The applications on quorate alone. Each of their checkers must notice a planted loss.
SYSTEMS=quorate APPS='sessions transfers' ROUNDS=1 DURATION=1 WARM_UP=0 TTL=1 MEMTABLE=1M \
    VARIANTS='pool lone slow small' tests/bench/applications.sh >"$TMPDIR/out" 2>&1 || fail "$(cat "$TMPDIR/out")"
for row in {Sessions,Transfers,'Transfers, a connection per user'}' | quorate' \
    'Slow disk | Transfers | 1' 'Small expiring set | Sessions | 1'; do
    grep -q "^| $row | [1-9]" "$TMPDIR/out" || fail "$row is missing: $(cat "$TMPDIR/out")"
done
SYSTEMS=quorate EVENTS=plant KEYS=1 PLAYERS=1000 tests/bench/operations.sh >"$TMPDIR/out" 2>&1
case $? in
77) ;; # no network namespaces
0) fail "a planted loss passes: $(cat "$TMPDIR/out")" ;;
*)
    grep -q '^quorate has .* lost writes' "$TMPDIR/out" || fail "$(cat "$TMPDIR/out")"
    awk 'NR > 1 && $6 + $7 == 0 { exit 1 }' build/bench/operations/results ||
        fail "a checker misses the planted loss: $(cat build/bench/operations/results)"
    ;;
esac
rm "$TMPDIR/table" "$TMPDIR/out"
[ -z "$(ls -A "$TMPDIR")" ] || fail "left behind: $(ls -A "$TMPDIR")"
