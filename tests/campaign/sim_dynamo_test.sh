#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The DynamoDB API in simulated clusters, under all faults and topology changes.
set -u
if ! output=$(timeout 560 "${QUORATE_BIN:?}/quorate-sim" check --seeds 200 --set mix=0,dynamo=4 \
    --no-shrink --no-progress); then
    head -n 60 <<<"$output"
    exit 1
fi
grep 'seeds,\|operations,' <<<"$output" | sed 's/^/note: /'
awk '/ operations, / { done = $3 } END { exit !(done >= 10000) }' <<<"$output" || {
    echo 'fewer than 10000 calls succeeded, so the runs prove little'
    exit 1
}
