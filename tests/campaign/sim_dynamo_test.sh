#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The DynamoDB API in simulated clusters, under all faults and topology changes.
# `make release-check` sets THOROUGH=yes, which runs eight times as many seeds.
set -u
# shellcheck source=tests/lib/campaign.sh
. "$(dirname "$0")/../lib/campaign.sh"
seeds=25
[ "${THOROUGH:-}" != yes ] || seeds=200
campaign_run --seeds $seeds --set mix=0,dynamo=4
campaign_reached $seeds 'a DynamoDB transaction committed' 'a DynamoDB table was verified for a leader'
campaign_reached $((50 * seeds)) acknowledged
