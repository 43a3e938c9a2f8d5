#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The DynamoDB API in simulated clusters, under all faults and topology changes.
# `make release-check` sets THOROUGH=yes, which runs four times as many seeds.
set -u
seeds=50
[ "${THOROUGH:-}" != yes ] || seeds=200
if ! output=$(timeout 560 "${QUORATE_BIN:?}/quorate-sim" check --seeds $seeds --set mix=0,dynamo=4 \
    --no-shrink --no-progress); then
    head -n 60 <<<"$output"
    exit 1
fi
grep 'seeds,\|operations,' <<<"$output" | sed 's/^/note: /'
awk -v least=$((50 * seeds)) '/ operations, / { done = $3 } END { exit !(done >= least) }' <<<"$output" || {
    echo "fewer than $((50 * seeds)) calls succeeded, so the runs prove little"
    exit 1
}
