#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Scripts of quorate-sim cluster: the examples run and are those of the page; the same bytes with any
# number of threads; everything that may happen shows in the series; mistakes name line and word.
set -u
root=$PWD
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=cluster
work=${TMPDIR:?}
cd "$work" || exit 1

# play NAME [OPTION...] <<script: a small cluster; its series is NAME.csv.
play() {
    local name=$1
    shift
    { printf 'nodes 4\nkeys 200\nseconds 3\nrate 1000\n' && cat; } >"$name.txt"
    "$sim" cluster --script "$name.txt" --csv "$name.csv" "$@" >"$name.out" 2>"$name.err" ||
        fail "$name: $(cat "$name.err")"
}

# sum FILE COLUMN NODE FROM TO [VARIANT]: over the rows whose time lies there.
sum() {
    awk -F, -v column="$2" -v node="$3" -v from="$4" -v to="$5" -v variant="${6-}" '
        NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next }
        $at["variant"] == variant && $at["node"] == node && $at["at"] >= from && $at["at"] < to {
            sum += $at[column]
        }
        END { print sum + 0 }' "$1.csv"
}

# holds EXPRESSION: in the words of awk.
holds() {
    awk "BEGIN { exit !($1) }" || fail "not so: $1 ($2)"
}

# ---- the examples
for script in rolling lost-zone growth regions; do
    "$sim" cluster --script "$root/sim/cluster/scripts/$script.txt" --csv $script.csv >$script.out ||
        fail "the example $script"
    awk 'length > 100 { bad = 1; print } END { exit bad }' $script.out || fail 'over 100 columns'
done
# The page shows it as it is, after the line of its licence.
awk 'FILENAME ~ /txt$/ { if (FNR > 1) want = want ($0 ? "    " : "") $0 "\n"; next }
     { have = have $0 "\n" }
     END { exit !index(have, want) }' "$root/sim/cluster/scripts/lost-zone.txt" \
    "$root/docs/guide/simulate.md" || fail 'the page shows another lost-zone.txt'
holds "$(sum lost-zone failed all 2 6 'sloppy') < 20" 'stand-ins take writes'
holds "$(sum lost-zone handed_over all 6 16 'sloppy') > 0" 'and hand them over'
holds "$(sum lost-zone failed all 2 6 'strict w=3') > 1000" 'owners alone cannot'
holds "$(sum lost-zone stale all 2 6 'r=1 w=1') > 100" 'small quorums across a cut'
holds "$(sum lost-zone siblings all 6 8 sloppy) > 10 * $(sum lost-zone siblings all 0 2 sloppy) + 50" \
    'writes on both sides of a cut become siblings'
grep -qE '^strict w=3 +[0-9.]+% +0% +[0-9.]+% ' lost-zone.out || fail "no answer: $(head lost-zone.out)"
holds "$(sum regions failed all 0 20 level=local) == 0" 'local requests outlast WAN partitions'
holds "$(sum regions write_p99 all 0 2 level=local) < 20 * 5" 'and do not wait for the WAN'
holds "$(sum regions write_p99 all 8 10 level=each) > 20 * 80" 'each does'
holds "$(sum regions stale all 0 20 level=each) == 0" 'local reads see its writes'
holds "$(sum regions reads all 13 15 level=quorum) == 0" 'no region has a quorum'

# ---- the same bytes
play one --threads 1 --report one.html --charts one <<'END'
at 1s restart n1 for=500ms
compare sloppy, strict, r=1
END
play three --threads 3 --report three.html <<'END'
at 1s restart n1 for=500ms
compare sloppy, strict, r=1
END
sed 's/three\.txt/one.txt/' three.csv | cmp one.csv - || fail 'threads change the series'
cmp <(sed 's/one\.txt//g' one.html) <(sed 's/three\.txt//g' three.html) ||
    fail 'threads change the page'
[ "$(grep -c '<svg' one.html)" -ge 4 ] || fail 'a page with few charts'
grep -q 'restart n1 for=500ms' one.html || fail 'a page that does not tell what happened'
grep -q '1.5 s: end of restart n1' one/reads.svg || fail 'the chart does not mark the return of n1'
[ -s one/reads.svg ] || fail '--charts'
"$sim" cluster --script one.txt --format csv | cmp - one.csv || fail '--csv and --format csv differ'
"$sim" cluster --script one.txt --format json | grep -c '^{"variant":"strict",.*}' >count
[ "$(cat count)" = 150 ] || fail "$(cat count) rows of JSON for a variant"
"$sim" cluster --script one.txt --seed 2 --format csv | sed 's/seed 2/seed 1/' | cmp -s - one.csv &&
    fail 'another seed gives the same'

# ---- what happens
holds "$(sum one up n1 1 1.5 sloppy) == 0 && $(sum one up n2 1 1.5 sloppy) == 5" 'restart'
holds "$(sum one up n1 1.5 3 sloppy) == 15" 'it is back'
play power --charts power --kill 4@2.8..9 <<'END'
at 500ms power n1..n2 for=1s apart=1s
END
holds "$(sum power up n1 0.5 1.5) == 0 && $(sum power up n1 1.5 3) == 15" 'power'
holds "$(sum power up n2 0.5 1.5) == 10 && $(sum power up n2 1.5 2.5) == 0" 'one after the other'
[ "$(grep -o '[0-9.]* s: [a-z0-9 ]*' power/reads.svg | paste -sd,)" = "0.5 s: power n1,\
1.5 s: end of power n1,1.5 s: power n2,2.5 s: end of power n2,2.8 s: kill n4" ] || fail 'the marks'
play pause <<'END'
at 1s pause n1 n2
at 2s resume n2
at 1s kill n3
at 2s start n3
END
holds "$(sum pause up n1 1 3) == 0 && $(sum pause up n2 1 2) == 0" 'pause'
holds "$(sum pause up n2 2 3) == 10 && $(sum pause up n3 1 2) == 0" 'resume, kill'
holds "$(sum pause up n3 2 3) == 10" start
play slow --clients 8 --disk-us 0 <<'END'
at 1s slow n1 factor=200 for=1s
END
holds "$(sum slow reads n1 1 2) * 4 < $(sum slow reads n1 0 1)" 'slow'
play stall <<'END'
at 1s stall n1 n2 n3 n4 for=1s
END
holds "$(sum stall writes all 0 1) > 50 && $(sum stall writes all 1.1 2) == 0" 'stall'
play cut --seconds 5 <<'END'
zone west n1 n2
at 500ms cut west | n3 for=1500ms
END
holds "$(sum cut stood_in all 0.6 2) > 10 && $(sum cut repaired all 2 5) > 0" 'a cut, mended'
holds "$(sum cut stood_in all 0 0.5) == 0" 'none before'
grep -q '^0.5,n2,west,' <(cut -d, -f2- cut.csv) || fail 'no zone'
play oneway --strict --timeout 200 <<'END'
at 500ms oneway n1 | n2 n3 n4
at 2s heal
END
holds "$(sum oneway failed n1 0.8 1.8) > 5 && $(sum oneway failed all 0 0.5) == 0" 'oneway'
holds "$(sum oneway failed all 2.5 3) == 0" 'heal'
play near <<'END'
zone a n1 n2
zone b n3 n4
END
play far <<'END'
zone a n1 n2
zone b n3 n4
delay a b 10ms
END
holds "$(sum far write_p99 all 0 3) > 19 * 30 && $(sum near write_p99 all 0 3) < 2 * 30" delay
play rate <<'END'
at 1s rate 5k
at 2s rate 0
END
holds "$(sum rate reads all 1.1 2) > 3 * $(sum rate reads all 0 1)" 'a higher rate'
holds "$(sum rate reads all 2.1 3) == 0" 'nobody asks'

# ---- changes of the cluster
play change --seconds 12 <<'END'
at 1s join n5 n6
at 6s leave n1
at 9s double
at 11s copies 7
END
grep -q 'at 11 s: copies 7: refused: ' change.err || fail "not said that copies 7 is refused"
holds "$(sum change reads n5 0 1) == 0 && $(sum change reads n5 5 6) > 20" join
holds "$(sum change moving all 1 6) > 0 && $(sum change moving n1 0 12) == 0" moving
holds "$(sum change reads n1 0 1) > 20 && $(sum change reads n1 11 12) == 0" leave
holds "$(sum change failed all 0 12) == 0" 'nobody notices'
play gain --seconds 6 --shards 8 --rate 200 --level each --wan 10 <<'END'
region eu n1..n4
region us n5 n6
at 500ms join n5 n6
at 1s copies eu=3,us=2
END
holds "$(sum gain write_p99 all 0 1) < 10 * 5 && $(sum gain reads n5 5 6) > 5" 'a region is added'
holds "$(sum gain failed all 0 6) == 0 && $(sum gain stale all 0 6) == 0" 'while it serves'
refused 2 'at 2s balance' -- --scheme static-balanced
refused 2 'us has 2 nodes' -- --scheme static --nodes 5 --copies eu=1,us=3
refused 2 ring '--scheme static' -- --copies eu=3,us=2

# ---- a fault outside the measured time extends the run, or is an error
late=(--nodes 3 --keys 100 --rate 200 --theta 0 --scheme static --repetitions 1 --probes 0
    --timeout 100 --strict --kill '1,2@2..4')
"$sim" cluster "${late[@]}" --format csv >late.csv 2>late.err || fail 'a late fault'
grep -q 'measuring 5 s' late.err || fail "the longer run is not reported: $(cat late.err)"
grep -q ',operations,,answered,3,,0,' late.csv || fail 'the late fault has no effect'
grep -q ',operations,,answered,4.75,,1,' late.csv || fail 'the nodes do not return'
recorded='--probes 0 --timeout 100 --strict --kill 1,2@2..4'
[ "$(grep -vc ",\"$recorded\"$" late.csv)" = 1 ] || fail 'rows do not record their options'
[[ $("$sim" cluster "${late[@]}" 2>&1 | tr '\n' ' ') = *Setup:*"$recorded"* ]] || fail 'nor does the setup'
grep -q 'Setup:.* --strict --timeout 200' oneway.out || fail "a script's setup lacks its options"
grep -q ',--script oneway.txt --strict --timeout 200' oneway.csv || fail 'and so do its rows'
refused 2 'fault at 2 s' --seconds -- "${late[@]}" --seconds 2
refused 2 'fault at 3 s' --seconds -- --script one.txt --kill 1@3

# ---- what is popular moves: without that one node has the hottest key all the time
for drift in 0 100; do
    play drift$drift --route first --theta 2 --drift $drift --every 500ms </dev/null
    awk -F, '$3 ~ /^n[1-9]/ && $6 > most[$2] { most[$2] = $6; node[$2] = $3 }
             END { for (at in node) seen[node[at]] = 1; for (n in seen) count++; print count }' \
        drift$drift.csv >count$drift
done
[ "$(cat count0)" = 1 ] || fail "$(cat count0) nodes have the hottest key"
[ "$(cat count100)" -gt 1 ] || fail 'what is popular does not move'

# ---- mistakes: the line and the word
wrong() {
    local code=$1 text=$2
    shift 2
    printf '# a comment\n%b\n' "$text" >wrong.txt
    refused "$code" wrong.txt:2: "$@" -- --script wrong.txt
}
wrong 2 'at 2s frob n1' frob restart
wrong 2 'at 2s copies eu=0' eu=0
wrong 2 'region e/u n1' 'region name'
wrong 2 'at 2s kill n77' n77 'n1 to n10'
wrong 2 'at 2 kill n1' '2: expected a duration'
wrong 2 'at 99s kill n1' kill seconds
wrong 2 'at 2s kill n1..n3 apart=4s' 'kill at 10 s' seconds
wrong 2 'at 2s slow n1 speed=3' speed=3 slow
wrong 2 'at 2s slow n1 factor=0' factor=0
wrong 2 'at 2s cut n1 |' 'cut n1 n2 | n3'
wrong 2 'at 2s oneway n1' 'oneway n1 | n2 n3'
wrong 2 'at 2s stall n1' for=1s
wrong 2 'at 2s join' 'join n4'
wrong 2 'at 2s rate fast' fast
wrong 2 'nodes many' many 'whole numbers'
wrong 2 'nodes' 'requires a value'
wrong 2 'strict yes' 'takes no value'
wrong 2 'speed 3' speed
wrong 2 'kill 3@1' "must begin with 'at'"
wrong 2 'zone all n1' 'unique name'
wrong 2 'delay a b 3ms' 'two zones'
wrong 2 'compare strict, speed=3' speed
wrong 2 'compare strict,,r=1' 'comma-separated'
echo 'theta 0,1' >several.txt
refused 2 'each option takes one value' -- --script several.txt
refused 2 'scheme ring' -- --script one.txt --scheme ring
refused 2 'rows' -- --script one.txt --every 1ms --seconds 9999 --rate 10
refused 2 clients -- --script rate.txt --clients 5
refused 8 /nowhere 'cannot be read' -- --script /nowhere
refused 8 'cannot write' -- --script one.txt --csv /nowhere/at/all.csv

# A replaced node gets all its keys again, and strict reads stay fresh meanwhile.
play disk --route client --strict --nodes 3 --shards 16 <<<'at 0.5s replace n3 for=500ms'
holds "$(sum disk up n3 0.5 1) == 0 && $(sum disk repaired all 1 3) >= 200" 'a lost disk is filled'
holds "$(sum disk stale all 0 3) == 0" 'and causes no stale read'
grep -q 'n3 loses its disk at 0.5 s, and has all its shards again' disk.out || fail "$(cat disk.out)"
play alone --shards 16 --format json <<<$'at 0s cut n3\nat 0.5s replace n3'
grep -q '"started":1.5,"complete":null' alone.out || fail 'a node recovers without its peers'
play gone --nodes 3 --shards 16 <<<'at 0.5s replace n1..n3'
[ "$(tr '\n' ' ' <gone.out | grep -o 'data is lost: no replica remains of 16 ' | wc -l)" = 3 ] || fail "$(cat gone.out)"
play spared --nodes 3 --shards 16 <<<'at 0s replace n1 n2 for=1m'
grep -q 'data is lost' spared.out && fail 'one replica remains, but data is reported lost'

# Only the repair rate limits a transfer: 10 MB need 0.15 s, and gossip needs a little longer.
play large --nodes 3 --shards 16 --rate 20 --value-bytes 50k --format json <<<'at 0s replace n3 for=500ms'
holds "$(sed -n 's/.*"complete":\([0-9.]*\),.*/\1/p' large.out) + 0 < 1.5" 'large values slow a recovery'
grep -q '"complete":null' large.out && fail 'large values are not recovered'

play lossy --shards 16 --every 1s <<<'at 1s loss n2 share=0.1 for=500ms'
holds "$(sum lossy read_p99 n2 0 1) < 2 && $(sum lossy read_p99 n2 1 2) > 100" 'packet loss delays'
holds "$(sum lossy failed all 0 3) == 0 && $(sum lossy read_p50 n2 2 3) < 2" 'but loses no request'
wrong 2 'at 1s loss n2' 'share=0.05'
for event in $("$sim" cluster --script - <<<'at 1s x' 2>&1 | sed 's/.*use one of//; s/,//g'); do
    "$sim" cluster --help | sed '1,/events are/d' | grep -qw "$event" || fail "--help omits $event"
done

# Once the nodes have noticed a partition, the library uses the side with most owners.
play sides --nodes 5 --shards 16 --rate 1 --seconds 9 --theta 0 --read-share 0.5 <<<$'at 0s cut n1 n2
at 0s rate 0\nat 6s rate 300\ncompare route=owner, route=client'
holds "$(sum sides stale all 6 9 route=owner) > 50" 'a random owner is often stale'
holds "$(sum sides stale all 6 9 route=client) < 5 && $(sum sides reads all 6 9 route=client) > 400" 'the library is not'
tr '\n' ' ' <sides.out | grep -q 'random owner.*--route client' || fail 'the client model is not named'
refused 2 'scheme static' -- --route client --scheme ring

"$sim" cluster -s static -n 3 --keys 100 --rate 200 --theta 0 --kill 1,2@1 --every 1s --repetitions 1 2>&1 |
    tr '\n' ' ' | grep -q 'from 0 s *100% .*from 1 s *0% ' || fail '--every needs a script'
"$sim" cluster -s static -n 3 --keys 100 --rate 200 --theta 0 --seconds 2 --every 1ms --repetitions 1 >many.out 2>many.err ||
    fail 'too many intervals fail the run'
grep -q 'every is ignored' many.err || fail 'too many intervals give no warning'

play balanced <"$root/sim/cluster/scripts/balance.txt"
holds "$(sum balanced moving all 0 2) == 0 && $(sum balanced moving all 2 3) > 0" 'a balance moves replicas'
read -r before after < <(sed -n 's/.*: \(.*\) before balancing, and \(.*\) after.*/\1 \2/p' balanced.out)
holds "$before > 1.2 && $after < $before - 0.1" 'and relieves the busiest node'
grep -q ' repair busiest$' balanced.out || fail 'no column for the load'

exit $failed
