#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-sim gossip: its figures respond to loss and timings as SWIM predicts, and are repeatable.
set -u
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=gossip
cd "${TMPDIR:?}" || exit 1

small=(--nodes '4,8' --loss '0,0.7' --repetitions 2)
"$sim" gossip "${small[@]}" --threads 1 --csv lan.csv --charts charts >out || fail 'a small sweep'
"$sim" gossip "${small[@]}" --threads 3 --format csv | cmp - lan.csv || fail 'threads change the result'
"$sim" gossip --nodes 8 --loss 0 --repetitions 2 --profile wan --format csv >wan.csv

# expect PROFILE SUBJECT METRIC LOSS CONDITION: on the mean x for 8 nodes.
expect() {
    local mean
    mean=$(sed -n "s/^gossip,,8,.*,$2,,$3,$4,,\([^,]*\),.*/\1/p" "$1.csv")
    awk "BEGIN { x = $mean; exit !($5) }" || fail "$*: the mean is $mean"
}

# The suspicion timer alone takes at least four probe intervals of a second, or six of five seconds.
expect lan udp+tcp detection 0 'x > 4 && x < 15'
expect wan udp+tcp detection 0 'x > 30'
expect lan udp+tcp datagrams 0 'x > 1.9 && x < 2.1' # a ping and an acknowledgement
expect lan udp false-suspicions 0 'x == 0'
expect lan udp+tcp false-deaths 0.7 'x == 0'
expect lan udp+tcp fell-apart 0.7 'x == 0'
grep -q '^8 nodes, 70% loss ' out || fail "the table: $(cat out)"
grep -q ',--profile wan$' wan.csv || fail 'the profile is not recorded'
for chart in detection false-deaths; do
    grep -q '8 nodes' "charts/gossip-$chart.svg" || fail "no chart of $chart"
done
grep -q '^8 nodes, 0% loss .* <11 ' out || fail "no bound for 0 deaths in 16 node-minutes: $(cat out)"

# Without streams, a pool falls apart in the long run, and then has no rates.
"$sim" gossip -n 8 --loss 50% --seconds 1h --repetitions 1 --csv long.csv --charts long >out
"$sim" gossip -n 8 --loss 0.7 --seconds 40 --repetitions 2 --format csv >short.csv
expect short udp false-deaths 0.7 'x > 0'
expect long udp fell-apart 0.5 'x == 1'
grep -q ',udp,,false-deaths,0.5,,,' long.csv || fail 'a pool that fell apart has a rate'
grep -q '^50% loss .* fell apart' out || fail "the cell does not say why: $(cat out)"
grep -q 'fell apart' long/gossip-false-deaths.svg || fail 'the chart does not say why'
"$sim" gossip -n 8 --loss 0 --repetitions 1 --gossip-timing stream-timeout=1ms --gossip-timing gossip-interval=1h \
    --gossip-timing probe-interval=10m --gossip-timing push-pull=0 --format csv >unformed.csv
expect unformed udp+tcp fell-apart 0 'x == 1'

# SWIM's trade-off. One of eight members pauses 240 times an hour, and a short suspicion kills it each time.
paused=(--nodes 8 --loss 0 --repetitions 2 --pause 5s --gossip-timing probe-timeout=100ms)
"$sim" gossip "${paused[@]}" --gossip-timing probe-interval=250,2s --csv both.csv --charts charts --table-csv table.csv >out
"$sim" gossip "${paused[@]}" --gossip-timing probe-interval=2000 --format csv >slow.csv
"$sim" gossip "${paused[@]}" --gossip-timing probe-interval=0.25s --seconds 10m --format csv >hasty.csv
grep ',250,100$' both.csv >fast.csv
grep -v ',250,100$' both.csv | cmp - slow.csv || fail 'a row depends on the other rows'
expect fast udp+tcp false-deaths 0 'x == 30'
expect hasty udp+tcp false-deaths 0 'x == 30'
expect fast udp+tcp healthy-deaths 0 'x == 0'
expect slow udp+tcp false-deaths 0 'x == 0'
expect fast udp+tcp detection 0 'x > 1 && x < 4'
expect slow udp+tcp detection 0 'x > 8'
expect fast udp+tcp datagrams 0 'x > 7'
expect slow udp+tcp datagrams 0 'x < 4'
grep -q 'false deaths per hour' charts/gossip-trade-off-probe_interval_ms.svg || fail 'no chart of the trade-off'
grep -q '^conditions,"UDP and TCP: detection, s",' table.csv || fail "released columns: $(cat table.csv)"

# Slow dissemination separates the first detection from the last.
"$sim" gossip -n 32 --loss 0 --repetitions 2 --gossip-timing gossip-nodes=1 --gossip-timing gossip-interval=5s --format csv |
    awk -F, '$21 == "udp" { x[$23] = $26 } END { exit !(x["first-detection"] > 4 && x["first-detection"] + 0.3 < x["detection"]) }' ||
    fail 'dissemination does not show'
"$sim" gossip -n 8 --loss 0.1 --seconds 20 --repetitions 1 --loss-checks --format csv >checks.csv
expect checks udp+tcp datagrams 0.1 'x > 20'

refused 2 'no datagram would be lost' -- --loss 0.0004
refused 2 'probe-timeout (500 ms)' -- --gossip-timing probe-interval=1s,100ms
refused 2 'needs a unit' -- -n 2 --loss 0 --gossip-timing push-pull=1s,30
refused 2 suspicion-mult -- --gossip-timing moon=1
refused 2 'from 1 to 20' -- --gossip-timing gossip-nodes=2s
refused 2 'add --pause' -- --paused 2
refused 2 'lower --paused' -- --nodes 4 --pause 1 --paused 3
refused 2 --loss -- --loss 10
refused 2 --nodes -- --nodes 1

exit $failed
