#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The DynamoDB API in simulated clusters, under all faults and topology changes.
set -u
output=$(timeout 560 "${QUORATE_BIN:?}/quorate-sim" check --seeds 200 --set mix=0,dynamo=4 --failures 16 \
    --no-shrink --no-progress)
status=$?
# A run that tests/seeds_open.txt lists may fail, but only the check of availability (L4).
failed=$(sed -n 's/^repeat it: quorate-sim check //p' <<<"$output")
if [ $status = 8 ] && [ -n "$failed" ] && ! grep -qvxFf "$(dirname "$0")/../seeds_open.txt" <<<"$failed" &&
    ! sed -n '/^seed /,/^repeat it/p' <<<"$output" | grep -qv '^seed \|^repeat it\|^L4 '; then
    echo "note: open bugs: $failed"
elif [ $status != 0 ]; then
    head -n 60 <<<"$output"
    exit 1
fi
grep 'seeds,\|operations,' <<<"$output" | sed 's/^/note: /'
awk '/ operations, / { done = $3 } END { exit !(done >= 10000) }' <<<"$output" || {
    echo 'fewer than 10000 calls succeeded, so the runs prove little'
    exit 1
}
