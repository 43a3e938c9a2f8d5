#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The rules for leases on table descriptions, and for the locks of Redis blocks, hold in their models.
# Each model finds each of its mistakes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
python3 -B tests/model/leases.py && exec python3 -B tests/model/block_locks.py
