#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate cluster export and quorate-sim forecast predict the effect of a join on real nodes. The load
# has only writes, because the choice of replicas for a read depends on how busy the machine is.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl python3

# The hash seed of a cluster is random, and can make the shares too even to prove anything.
for _ in 1 2 3 4; do
    out=$(WORKLOAD=write OPERATIONS=6000 RATE=6000 tests/bench/forecast.sh 2>&1) && exit 0
    grep -Eq 'error is [0-2]\.' <<<"$out" || break
done
echo "$out"
exit 1
