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
expect lan udp false-deaths 0.7 'x > 0'
grep -q '^8 nodes, 70% loss ' out || fail "the table: $(cat out)"
grep -q ',--profile wan$' wan.csv || fail 'the profile is not recorded'
for chart in detection false-deaths; do
    grep -q '8 nodes' "charts/gossip-$chart.svg" || fail "no chart of $chart"
done
refused 2 --loss -- --loss 10
refused 2 --nodes -- --nodes 1

exit $failed
