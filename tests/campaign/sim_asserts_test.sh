#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The default swarm in the build that has sanitizers and the expensive assertions (check_slow).
set -u
# shellcheck source=tests/lib/campaign.sh
. "$(dirname "$0")/../lib/campaign.sh"
QUORATE_BIN=$(dirname "$0")/../../build/asan/bin
seeds=8
[ "${THOROUGH:-}" != yes ] || seeds=200
campaign_run --seeds $seeds
campaign_reached 1 'a checkpoint was committed' 'replicas synchronised' 'a conditional write was acknowledged' \
    'a leader committed a Redis program'
