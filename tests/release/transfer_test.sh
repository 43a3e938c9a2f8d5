#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Large shard transfers end while clients keep writing. The cases are in transfer.py.
# CASES=PATTERN selects cases by name.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib:tests/system/repair:client/python exec python3 -uB tests/release/transfer.py
