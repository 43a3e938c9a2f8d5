#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The main campaign: hundreds of seeds of `quorate-sim check`, whole clusters under all
# faults, no promise broken, at least ten simulated hours, and nothing that a campaign is for left
# out (the probes). Each checker must notice 95% of the errors that are planted in its results.
# A whole `make test` sets FEWER_SEEDS, which leaves the rare events and the hours to `make release-check`.
set -u
sim=${QUORATE_BIN:?}/quorate-sim
cd "${TMPDIR:?}" || exit 1

seeds=230
[ -z "${FEWER_SEEDS:-}" ] || seeds=100
"$sim" check --seeds $seeds --failures 16 --no-shrink --no-progress \
    --min-sensitivity 95 >campaign.txt
status=$?
sed -n 's/.*%$/note: errors noticed: &/p' campaign.txt
sed 's/^/note: /' <(tail -n 4 campaign.txt | grep 'seeds\|operations\|never')
if [ $status != 0 ]; then
    head -n 60 campaign.txt
    exit 1
fi
if grep -Ew '0 (strict reads|requests linearized|replicas moved|clock compactions)' campaign.txt; then
    echo 'one of these counters is 0, so the campaign proves too little'
    exit 1
fi
[ -z "${FEWER_SEEDS:-}" ] || exit 0
# The default seeds never bootstrap, and rarely remove all owners of a shard.
other() { "$sim" check --seeds 40 --no-progress "${@:2}" >"$1" || { head -n 60 "$1" && exit 1; }; }
other bootstrap.txt --set bootstrap=3
other loss.txt --faults none --set mix=0,seconds=1,fighters=0,lost-shards=2,nodes=5,replicas=2
missed() { sed -n 's/^never happened: //p' "$1" | sed 's/; /\n/g'; }
if missed campaign.txt | grep -Fxf <(missed bootstrap.txt) | grep -Fxf <(missed loss.txt) ||
    grep -Ew '0 (doublings|declared dead|seeds lost a shard)' campaign.txt; then
    echo 'mend the knobs (sim/faults/check/knobs.c) so that it happens, or delete the probe'
    exit 1
fi
awk '/simulated hours/ { hours = $3 } END { exit !(hours >= 10) }' campaign.txt || {
    echo 'less than ten simulated hours'
    exit 1
}
