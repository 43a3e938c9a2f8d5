#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Consumers of the change feed in simulated clusters, beside each workload. The runs must be clean,
# and the consumers must have received every kind of event.
set -u
# shellcheck source=tests/lib/campaign.sh
. "$(dirname "$0")/../lib/campaign.sh"
for run in '8 watchers=2' '4 watchers=4,feed-kib=1' '4 watchers=2,redis=4' '4 watchers=2,dynamo=4' \
    '4 watchers=4,redis=1,redis-tags=1,seconds=5'; do
    campaign_run --seeds "${run% *}" --set "mix=0,${run#* }"
done
campaign_reached 1 'a watcher received a '{put,delete,mark,sweep} 'a watcher was told of a gap' \
    'a shard was sent to a watcher again' "a watcher's mirror was compared with a replica" \
    'a leader committed a Redis program' 'a DynamoDB transaction committed' \
    'a watcher had a whole commit at a mark'
