#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A few dozen seeds of the default swarm break no guarantee. CI's campaign runs the seeds before these.
"${QUORATE_BIN:?}/quorate-sim" check --seeds 1001..1036 --no-shrink --no-progress
