#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The default swarm in the build that has sanitizers and the expensive assertions (check_slow).
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
seeds=8
[ "${THOROUGH:-}" != yes ] || seeds=200
"$root/build/asan/bin/quorate-sim" check --seeds "$seeds" --no-shrink --no-progress
