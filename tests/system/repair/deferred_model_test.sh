#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The rules for deferred dots hold in random schedules of their model, which finds each mistake.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
exec python3 -B tests/model/deferred.py
