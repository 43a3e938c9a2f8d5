#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-sim placement as its users meet it: the same bytes for the same seed, with any number of
# threads; what it refuses, with which words and exit code; files whole or not at all.
set -u
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=placement
work=${TMPDIR:?}
cd "$work" || exit 1

small=(--keys 2000 --repetitions 4 --vnodes 8 --requests 1000 --trials 1000)

# ---- the same bytes
"$sim" placement balance movement latency staleness --scheme all "${small[@]}" --threads 1 \
    --format csv >one.csv || fail 'a small run'
"$sim" placement balance movement latency staleness --scheme all "${small[@]}" --threads 5 \
    --format csv >five.csv || fail 'a small run on five threads'
cmp one.csv five.csv || fail 'threads change the result'
"$sim" placement --seed 2 "${small[@]}" --format csv >other.csv
"$sim" placement --seed 1 "${small[@]}" --format csv >first.csv
cmp -s first.csv other.csv && fail 'another seed gives the same'
[ "$(wc -l <one.csv)" -gt 500 ] || fail 'few rows'

# ---- the default comparison begins with its answer, which follows the figures
said=$("$sim" placement --keys 10k --repetitions 8 | head -n 7 | tr -s ' \n' ' ')
[[ $said = *'uniform load 1.0'?' ± 0.0'?' 1.'??' ± 0.0'?' Zipfian'*'uniform load, static sharding is more even'*'not significant'* ]] ||
    fail "the answer: $said"
said=$("$sim" placement --keys 10k --repetitions 8 --nodes 12 --shards 16 --replicas 1 | head -n 7)
[[ $said = *'uniform load, consistent hashing is more even'* ]] || fail "with few shards: $said"
"$sim" placement --keys 10k --repetitions 4 --scheme static,ring,static-balanced --theta 0,0.99,1.2 \
    --report three.html >out
grep -qE '^Zipfian load \(theta 1.2\) +(1\.[4-9]. ± 0\... +){2}1\.0. ± 0\.00$' out ||
    fail "three schemes: $(cat out)"
grep -q 'balanced sharding is the most even' three.html || fail 'the report lacks the answer'
[ "$(wc -l <out)" -le 16 ] || fail "the answer is not short: $(cat out)"
"$sim" placement "${small[@]}" --details | grep -q gini || fail '--details'

# ---- copysets: 16 of the 220 groups of three nodes have data
said=$("$sim" placement loss --nodes 12 --partners 0,8 --repetitions 2 | tr -s ' \n' ' ')
[[ $said = *'static/8-partners 7.'?'% 6.'?'% '*'8-partners loses data least often'* ]] || fail "loss: $said"

# ---- staleness names its coordinator model and shows the other one
stale=(staleness --r 1 --w 1 --trials 20000 --repetitions 1)
said=$("$sim" placement "${stale[@]}" | tr -s ' \n' ' ')
[[ $said = *' 2.'?'% 6'[67].?'% '*'assume the PBS'* ]] || fail "the default model: $said"
said=$("$sim" placement "${stale[@]}" --coordinator replica | tr -s ' \n' ' ')
[[ $said = *' 6'[67].?'% 2.'?'% '*"assume quorate's"* ]] || fail "quorate's model: $said"

# ---- a sweep of N, R and W has a line and a point for each possible combination
"$sim" cluster --scheme static --theta 0.99 --nodes 4 --keys 100 --rate 1k --seconds 0.3 --repetitions 1 \
    --t 0 --replicas 1,3,5 --r 1,2 --w 1,2 --charts sweep >out 2>err || fail "a sweep: $(cat err)"
[ "$(grep -E '^[0-9]  [0-9]  [0-9] ' out | awk '{ print $1 $2 $3 ":" $10 $11 }' | xargs)" = \
    '111:00 311:22 312:21 321:12 322:11' ] || fail "the lines of the sweep: $(cat out)"
[[ $(tr '\n' ' ' <out) = *'With N=3 R=1 W=1, '[4-8]?.?'% of the reads right after'*'N=3 R=2 W=2, 0% of'* ]] ||
    fail "the sentence of the sweep: $(cat out)"
[ "$(cut -d : -f 1 err | paste -sd ,)" = 'skipped N=1 with R or W above 1,skipped 5 replicas on 4 nodes' ] ||
    fail "what the sweep skipped: $(cat err)"
[ "$(grep -c '>N=. R=. W=.</text>' sweep/cluster-quorums.svg)" = 5 ] || fail 'not five points in the chart'
grep -q 'apply\|offer' out && fail 'message counts without --details'
refused 2 'no combination' 'above 3' -- staleness --r 4,5

# ---- a value given twice is one value, and default events are those that fit
"$sim" placement "${small[@]}" --scheme static --theta 0.9 --format csv >once.csv
"$sim" placement "${small[@]}" --scheme static,static --theta 0.9,0.9 --format csv >twice.csv
cmp once.csv twice.csv || fail 'a value given twice counts twice'
"$sim" placement movement "${small[@]}" --event add --format csv >once.csv
"$sim" placement movement "${small[@]}" --event add,add --format csv >twice.csv
cmp once.csv twice.csv || fail 'an event given twice counts twice'
"$sim" placement movement "${small[@]}" --nodes 3 >out || fail 'movement of three nodes'

# ---- a history: the step that a person looks for, one row for each number in CSV
steps='nodes 2; nodes 4; double; add 1 x 2; hot 5%; boost; drift 10% x 2'
"$sim" placement growth "${small[@]}" --scheme modulo,static,ring --steps "$steps" --details >out ||
    fail 'a history'
grep -qE '^ *2  nodes 4 +4 +50 % +[45][0-9.]* % +[0-9.]+ ms ' out || fail 'the second step is not in the table'
grep -qE '^ *3  double .* - .* 0 ' out || fail 'modulo has nothing to double, static moves nothing'
grep -q 'N=2' out || fail 'more copies than nodes'
"$sim" placement growth "${small[@]}" --scheme static --steps "$steps" --format csv >out
[ "$(grep -c ',moved,[1-9],' out)" = 9 ] || fail 'not a row for each step'
"$sim" placement growth "${small[@]}" --scheme all --threads 1 --format csv >one.csv
"$sim" placement growth "${small[@]}" --scheme all --threads 3 --format csv >five.csv
cmp one.csv five.csv || fail 'threads change a history'

# ---- balancing pays while the hot keys outlast the timer, and only moves data once they do not
"$sim" placement drift --keys 2000 --changes 0.1,4 --repetitions 4 --details --table-csv drift.csv >out ||
    fail drift
awk -F , '/static/ { plain = $3; moved = $7; next }
     /^0.1 changes/ { slow = plain > 1.4 && moved == "0%" && $3 < 1.15 && $5 > 1.4 && $7 + 0 > 1 }
     /^4 changes/ { fast = $3 > plain - 0.05 && $7 + 0 > 0 }
     END { exit !(slow && fast) }' drift.csv || fail "drift: $(cat out)"
refused 2 --keys -- drift --keys inf
refused 2 2000000 -- drift --keys 3M

# ---- all forms
for format in table csv json; do
    "$sim" placement all --scheme static,ring "${small[@]}" --format $format >out 2>err ||
        fail "format $format: $(cat err)"
    [ -s err ] && fail "format $format wrote to standard error: $(head -1 err)"
    [ -s out ] || fail "format $format is empty"
done
"$sim" placement all --scheme all "${small[@]}" --repetitions 1 --nodes 5,20 --theta 0,0.99 --details >out ||
    fail 'several values'
LC_ALL=C.UTF-8 grep -E '^.{101,}$' out && fail 'a line over 100 columns'
grep -q "$(printf '\033')" out && fail 'colour into a file'

# ---- what is refused
refused 2 'unknown question' balance -- speed
refused 2 'unknown scheme' static rendezvous -- --scheme circle
refused 2 'consistent hashing is ring' -- --scheme consistent-hashing
refused 2 'unknown workload' zipf hotspot -- --workload gauss
refused 2 'power of two' -- --shards 100 --keys 100
refused 2 2 3 -- --nodes 2 --keys 100
refused 2 theta 2 -- --theta -1
refused 2 theta -- --theta 0,x
refused 2 theta -- --theta nan
refused 2 keys -- --keys 0
refused 2 keys -- --keys 1e12
refused 2 bound -- --scheme bounded --bound 1
refused 2 missing.txt -- --trace missing.txt
refused 2 --trace -- --workload trace
refused 2 'r 5' 3 -- latency --r 5 --keys 100
refused 2 event double -- movement --event grow
refused 2 remove:9 -- movement --event remove:9 --keys 100
refused 2 grow nodes -- growth --steps 'add; grow'
refused 2 'step 2' 'replicas' -- growth --steps 'nodes 3; nodes 2' --replicas 3 --keys 100
refused 2 --keys -- growth --keys inf
refused 2 zipf-scrambled -- growth --workload zipf-scrambled --keys 100
refused 2 100MB/s -- growth --move fast
refused 2 exp -- staleness --leg W=exp:0
refused 2 --keys -- --scheme split --keys inf
refused 2 const:0 mean -- latency --service const:0
refused 2 mean alpha -- latency --service pareto:1,1
refused 2 --pair -- staleness --sites a,b --pair a-z=const:1
refused 2 lnkd-ssd -- staleness --legs fast
refused 2 8571428 -- --scheme bounded --keys 10M --replicas 7 --operations 10
refused 2 trials 10000000 -- staleness --trials 1e8
refused 2 inf -- --keys 100,inf
refused 2 'size in bytes' -- --value-bytes 1.5
refused 2 --sites 15 -- staleness --sites a,b,c,d,a,b,c,d,a,b,c,d,a,b,c,d
refused 2 --sites distinct -- staleness --sites a,b,c,d,e,f,g,h,i
refused 2 --client -- staleness --sites a,b --client a,b,c
refused 2 const:40 -- staleness --sites a,b --pair a-b
refused 2 pair z -- staleness --sites a,b,c,d,e,f,g --client h --pair a-z=const:1
refused 8 'No such file' -- --report '' --keys 100
refused 8 'No such file' -- --report missing/report.html --keys 100
refused 8 'directory' -- --report . --keys 100
mkdir folder && : >folder/empty.txt && printf 'a\nb\na\n' >trace.txt
refused 2 empty.txt -- --trace folder/empty.txt
refused 2 folder -- --trace folder

# ---- a table of owners: n1 has half of the hash space, and then gives half of that to n4
printf 'nodes 3\r\nn1 size=2 # hot\r\n2\r\n\r\nn3\r\nnodes 4\r\nn1\r\nn4\r\nn2\r\nn3' >owners.txt
"$sim" placement balance movement --owners owners.txt --scheme static --keys inf --repetitions 2 >out ||
    fail 'a table of owners'
grep -qE '^your table +1\.50$' out || fail "its balance: $(cat out)"
grep -qE '^adding a node .* 25\.0% +25\.0%$' out || fail "what it moves: $(cat out)"
grep -q 'Setup: 3 nodes, N=1,' out || fail "the table does not set the defaults: $(cat out)"
printf '1,2\n1,3\n1,4\n' >star.csv
"$sim" cluster --owners star.csv --scheme custom --theta 0 --keys 300 --rate 1k --seconds 0.3 --probes 0 \
    --repetitions 1 --format csv >out || fail 'a cluster with a table of owners'
grep -qE '^cluster,custom,4,2,.*,replicated,,peak/average,,,(2|1\.9|2\.0)[0-9.]*,' out ||
    fail 'the node that owns every shard does not do half of the work'
wrong_owners() {
    printf '%b' "$1" >wrong.txt
    refused 2 wrong.txt "${@:2}" -- --owners wrong.txt
}
wrong_owners '1.5 2\n' 'line 1: 1.5: expected one of'
wrong_owners '1 n2 n3\n2 n3 n4\n' 'line 1: n2: ' 'first column is the shard'
wrong_owners 'n1 size=1,5\n' 'size=1,5: ' 'decimal point'
wrong_owners 'owner;size\n2;1,5\n' 'line 2: 1,5: ' 'decimal point'
wrong_owners 'shard,owner,keys\n0,1,7\n' 'line 1: keys: unknown column'
wrong_owners 'shard,owner\n0,n1\n0,n2\n' 'line 3: 0: ' 'one line for each'
wrong_owners 'first,second\n1,2\n' 'line 2: 1: ' header
wrong_owners '1 2\n2 2\n' 'line 2: 2: ' twice
wrong_owners '1 2\n3\n' 'line 2' 'needs 2 owners'
wrong_owners 'nodes 2\n1 3\n' 'line 2: 3: ' 'fewer nodes'
wrong_owners 'nodes 2\n1\nnodes 2\n' 'line 3' already
wrong_owners 'nodes 2\n' 'no shards'
wrong_owners '1 size=0\n' 'above 0'
wrong_owners '# nothing\n' 'no shards'
wrong_owners '#DIV/0!,2\n1,2\n2,3\n' 'line 1: #DIV/0!: ' 'error of the spreadsheet'
wrong_owners '1;2\n"#N/A";"#N/A"\n2;3\n' 'line 2: #N/A: '
wrong_owners '1,#NAME?\n2,#NAME?\n' 'line 1: #NAME?: '
refused 2 'no table for this number' -- --owners owners.txt --nodes 5
refused 2 --replicas -- --owners owners.txt --replicas 2
refused 2 growth movement -- growth --owners owners.txt --keys 100
refused 2 --owners -- --scheme custom
refused 2 absent.txt -- --owners absent.txt
read_owners() {
    printf '%b' "$1" >form.txt
    "$sim" placement --owners form.txt --scheme custom --keys inf --repetitions 1 --format csv 2>err
}
plain=$(read_owners 'n1 n2\nn1 n3\nn1 n2\n')
[[ $plain = *custom,3,2,* && ! -s err ]] || fail "a plain table: $(cat err)"
for form in '0 1\n0 2\n0 1' 'N1;N2\nN1;N3\nN1;N2' '[1, 2]\n[1, 3]\n[1, 2]' 'db-a db-b\ndb-a db-c\ndb-a db-b' \
    'replica1 replica2\nreplica1 replica3\nreplica1 replica2' ',owner1,owner2\n0,1,2\n1,1,3\n2,1,2' \
    '\xef\xbb\xbf"Shard","Owner 1","Owner 2"\r\n1,"n1","n2"\r\n2,"n1","n3"\r\n3,"n1","n2"\r\n' \
    'sep=;\nshard;owners;size\n0;n1,n2;1\n1;n1,n3;0.5'; do
    # The shards' sizes differ in the last form, but the nodes' shares do not.
    [ "$(read_owners "$form" | grep ,keys,all,share,)" = "$(grep ,keys,all,share, <<<"$plain")" ] ||
        fail "misread: $form: $(cat err)"
done
read_owners 'n101\nn102\nn103' >out
grep -q '100 of the 103 nodes own nothing' err || fail 'no warning of idle nodes'
read_owners '1 2 3\n2 3 1\n3 1 2\n4 1 2' >out && fail 'shard numbers are taken for owners'
grep -q 'first column may be the shard or an owner' err || fail "no advice on shard numbers: $(cat err)"

# ---- traces
# Ignores the last column, which names the file.
same_rows() {
    cmp <(sed 's/,"*--.*//' "$1") <(sed 's/,"*--.*//' "$2")
}
"$sim" placement --trace trace.txt --scheme static --format csv >file.csv || fail 'a trace'
"$sim" placement --trace - --scheme static --format csv <trace.txt >stdin.csv || fail 'a trace on -'
same_rows file.csv stdin.csv || fail 'the same trace, another result'
grep -q ',trace,,2,' file.csv || fail 'two keys were expected'

printf '%s\n' 0,a,1,9,1,get,0 70,b,1,9,1,set,5 71,a,1,9,1,get,0 72,a,1,9,1,get,0 >log.csv
gzip -k log.csv
"$sim" placement --trace log.csv --scheme static --format csv >file.csv 2>err || fail 'a log'
grep -qF 'log.csv: twitter (time,key,-,size,-,op): 4 requests for 2 keys, 75 % reads' err ||
    fail "what was read is not said: $(cat err)"
grep -q ',trace,,2,,0.75,' file.csv || fail 'two keys and three reads of four were expected'
"$sim" placement --trace - --columns time,key,-,size,-,op --scheme static --format csv \
    <log.csv.gz >packed.csv 2>err || fail 'a packed log on -'
same_rows file.csv packed.csv || fail 'the same log packed, another result'
"$sim" placement --trace - --read-share 0.5,1 --every 1m --format csv <log.csv >hours.csv 2>err ||
    fail 'a log by the minute'
found=$(grep peak/average hours.csv | cut -d , -f 16,36 | sort -u | xargs)
[ "$found" = '0.5,0 0.5,60 1,0 1,60' ] || fail "not two minutes and two shares of reads: $found"
"$sim" cluster --trace log.csv --nodes 3 --seconds 0.1 --repetitions 1 --probes 3 >out 2>err ||
    fail "a cluster under a log: $(cat err)"
refused 2 '3 columns' --columns -- --trace <(printf 'a,1,2\nb,1,2\n')
refused 2 UTF-16 iconv -- --trace <(printf '\377\376a\0\n\0')
refused 2 --layout --trace -- --layout twitter
refused 2 --columns --layout -- --trace log.csv --layout twitter --columns key
refused 2 time-us -- --trace log.csv --columns key,wen

# ---- what has no effect is said, and nothing else changes
"$sim" placement "${small[@]}" --workload uniform --theta 0.5 --format csv >one.csv 2>err
"$sim" placement "${small[@]}" --workload uniform --format csv >other.csv
cmp one.csv other.csv || fail 'an option without effect has one'
grep -q '^--theta has no effect: ' err || fail "theta without effect is not named: $(cat err)"
grep -q '^--requests has no effect: ' err || fail "requests without effect are not named: $(cat err)"
grep -q -e '--keys\|--vnodes\|--repetitions' err && fail "too much is named: $(cat err)"
"$sim" placement movement --scheme ring-equal --partitions 64 --vnodes 8 --w 1 --r 1 --nodes 5 \
    --keys 100 --repetitions 1 2>err >/dev/null
[ "$(cut -d ' ' -f 1 err | xargs)" = '--vnodes --w' ] || fail "--vnodes and --w: $(cat err)"

# ---- files
mkfifo pipe
timeout 60 cat pipe >piped.html &
"$sim" placement "${small[@]}" --report pipe >/dev/null || fail 'a report into a named pipe'
wait
[ -p pipe ] || fail 'a report replaced a named pipe'
grep -q '</html>' piped.html || fail 'what came through the pipe has no end'
"$sim" placement "${small[@]}" --report /dev/stdout --format csv | grep -q '</html>' ||
    fail 'a report into a pipe'
"$sim" placement "${small[@]}" --report early.html | true
grep -q '</html>' early.html || fail 'who reads no table still gets the report'
"$sim" placement "${small[@]}" --report report.html --charts charts >/dev/null || fail 'a report'
grep -q '</html>' report.html || fail 'the report has no end'
ls charts/*.svg >/dev/null 2>&1 || fail 'no charts'
[ "$(ls ./*.part charts/*.part 2>/dev/null)" = '' ] || fail 'parts are left over'
timeout -s INT 0.5 "$sim" placement --keys 50M --repetitions 1000 --report broken.html >/dev/null 2>&1
[ $? = 124 ] || fail 'an interrupt did not end it'
[ "$(ls broken.html* 2>/dev/null)" = '' ] || fail 'an interrupted run left a file'
"$sim" placement "${small[@]}" >/dev/full 2>err
[ $? = 8 ] || fail 'a full disk on standard output is no success'
grep -q 'standard output' err || fail 'a full disk is not named'

exit $failed
