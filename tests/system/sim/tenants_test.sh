#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Fair shares and quotas in simulated clusters.
set -eu
for knobs in tenants=1 quotas=1,redis=4 quotas=1,dynamo=4; do
    "${QUORATE_BIN:?}/quorate-sim" check --set "$knobs" --seeds 3 --no-shrink --no-progress
done
