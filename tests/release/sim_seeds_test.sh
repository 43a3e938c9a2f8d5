#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The simulated runs of tests/seeds.txt, each of which once broke a promise, keep all of them. The
# cluster stays as it is, its clocks are not folded, fills have large pages, and nobody writes with
# conditions, where a line does not say otherwise. A line from the default swarm says mix=1 and is
# replayed as it stands.
set -u
sim=${QUORATE_BIN:?}/quorate-sim
seeds=$(cd "$(dirname "$0")/.." && pwd)/seeds.txt
cd "${TMPDIR:?}" || exit 1

grep '^--replay' "$seeds" >runs || { echo 'tests/seeds.txt has no seeds' && exit 1; }
while read -r run; do
    for knob in mix moves-ms fighters bury fold-ms page-keys step-bytes hosts; do
        [[ $knob == moves-ms && $run == *balance=1* ]] && continue # a balance needs moves
        [[ $run == *mix=1* || $run == *$knob* ]] || run="$run --set $knob=0"
    done
    # shellcheck disable=SC2086
    "$sim" check --no-trace $run >out </dev/null || {
        echo "quorate-sim check $run"
        tail -n 5 out
        touch bad
    }
done <runs
[ ! -e bad ]
