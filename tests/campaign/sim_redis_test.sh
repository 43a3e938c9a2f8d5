#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Redis API in simulated clusters, under all faults and topology changes.
# `make release-check` sets THOROUGH=yes, which runs four times as many seeds.
set -u
seeds=50
[ "${THOROUGH:-}" != yes ] || seeds=200
output=$(timeout 560 "${QUORATE_BIN:?}/quorate-sim" check --seeds $seeds --set mix=0,redis=4 --failures 16 \
    --no-shrink --no-progress)
status=$?
if [ $status != 0 ]; then
    head -n 60 <<<"$output"
    exit 1
fi
grep 'seeds,\|operations,' <<<"$output" | sed 's/^/note: /'
awk -v least=$((50 * seeds)) '/requests linearized/ { ordered = $6 } END { exit !(ordered >= least) }' <<<"$output" || {
    echo "fewer than $((50 * seeds)) commands were checked for linearizability, so the runs prove little"
    exit 1
}
