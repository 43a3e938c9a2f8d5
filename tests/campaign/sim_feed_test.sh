#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Consumers of the change feed in simulated clusters, beside each workload. The runs must be clean,
# and the consumers must have received every kind of event.
set -u
for run in '8 watchers=2' '4 watchers=4,feed-kib=1' '4 watchers=2,redis=4' '4 watchers=2,dynamo=4'; do
    timeout 180 "${QUORATE_BIN:?}/quorate-sim" check --seeds "${run% *}" --set "mix=0,${run#* }" \
        --no-shrink --no-progress --format json >"${TMPDIR:?}/result" || {
        cat "$TMPDIR/result"
        exit 1
    }
    grep watcher "$TMPDIR/result" >>"$TMPDIR/probes"
done
awk -F ': ' '{ count[$1] += $2 }
    END {
        for (probe in count) {
            kinds++
            print "note:" probe ": " count[probe]
            if (!count[probe]) missing++
        }
        exit missing || !kinds
    }' "$TMPDIR/probes" || {
    echo 'an event never occurred, so the runs prove little'
    exit 1
}
