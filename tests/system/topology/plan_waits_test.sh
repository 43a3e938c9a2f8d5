#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A wait for a plan succeeds only if its goal was reached. The table is in plan_waits.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib exec python3 -uB tests/system/topology/plan_waits.py
