#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Redis API in simulated clusters, under all faults and topology changes.
# `make release-check` sets THOROUGH=yes, which runs four times as many seeds.
set -u
# shellcheck source=tests/lib/campaign.sh
. "$(dirname "$0")/../lib/campaign.sh"
seeds=50
[ "${THOROUGH:-}" != yes ] || seeds=200
campaign_run --seeds $seeds --set mix=0,redis=4
campaign_reached $((10 * seeds)) 'a leader committed a Redis program'
campaign_reached $((50 * seeds)) ordered # commands that were checked for linearizability
campaign_run --seeds $((seeds / 5)) --set mix=0,redis=4,balance=1,finalized=0 # with an upgrade
campaign_reached 1 'a running cluster was finalized'
campaign_run --seeds $((seeds / 2)) --faults none --set mix=0,outage=1,nodes=3,regions=0,seconds=1
