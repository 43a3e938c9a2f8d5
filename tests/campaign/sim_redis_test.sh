#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Redis API in simulated clusters, under all faults and topology changes.
# `make release-check` sets THOROUGH=yes, which runs eight times as many seeds.
set -u
# shellcheck source=tests/lib/campaign.sh
. "$(dirname "$0")/../lib/campaign.sh"
seeds=25
[ "${THOROUGH:-}" != yes ] || seeds=200
campaign_run --seeds $seeds --set mix=0,redis=4
campaign_reached $((10 * seeds)) 'a leader committed a Redis program'
campaign_reached $((50 * seeds)) ordered # commands that were checked for linearizability
campaign_run --seeds $seeds --set mix=0,redis=1,redis-tags=1
campaign_reached $((10 * seeds)) 'a Redis block across hash tags succeeded' 'a Redis block found a lock busy'
campaign_run --seeds $((seeds / 5)) --set mix=0,redis=4,balance=1,upgraded=1
campaign_reached 1 'a cluster was finalized for 1.2 during the faults'
# Scripts and plain commands at `local`, in long partial partitions.
campaign_run --seeds 8..$((7 + seeds / 10)) --faults bridge,one-way \
    --set mix=0,regions=2,copies=21,nodes=5,local-default=1,redis=4,everywhere=2,watchers=0,native=0 \
    --set moves-ms=0,seconds=20,fault-length-ms=6000,fault-ms=3000,bridge=10,one-way=10
campaign_run --seeds $((seeds / 2)) --faults none --set mix=0,outage=1,nodes=3,regions=0,seconds=1
