#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# While a replacement fetches its data, the status says so instead of calling it unhealthy.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh

for n in 1 2 3; do
    start $n --bootstrap n1,n2,n3 --bootstrap-shards 16 --repair-keys 100
done
soon 0 cluster status
seq 10000 | sed 's/.*/k&\tvalue/' | "$QUORATE_BIN/quorate" load --w all - 2>/dev/null || fail 'no keys'
stop 3
rm -r "${TMPDIR:?}/n3"
start 3 --replace n3 --repair-keys 100
SOON_HAS='degraded: n3 is copying shards from other replicas; every shard has a quorum' soon 3 cluster status
[ "$failures" = 0 ]
