#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Simulated replicas catch up while a client writes, in each event of sim/faults/check/transfer.h.
# Other clusters remove a minority (removal.h). The runs must be clean, and must have taken every path that defers dots.
set -u
# shellcheck source=tests/lib/campaign.sh
. "$(dirname "$0")/../lib/campaign.sh"
for event in 1 2 3 4 5 6; do
    campaign_run --seeds 5..10 --faults none --set "mix=0,seconds=1,clients=1,transfer=$event"
done
campaign_run --seeds 1..40 --faults none --set mix=0,seconds=1,clients=1,random-removals=1
campaign_reached 8 'a removal led to publishing and an adoption'
campaign_reached 30 'a replica had to catch up under load'
campaign_reached 1 'a replica deferred a version that a write carried' \
    'a sync deferred the dots of a key' 'a transfer continued with deferred dots' \
    'a replica synced during a transfer' 'a page omitted dots of a hot key' \
    'a replica published an orphaned version' 'an adoption was checked'
