#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Large interrupted transfers, the data that release 1.1.0 left after them, and a context that is
# reused thousands of times. The cases are in size.py.
# CASES=PATTERN selects cases by name, and CASE_JOBS (5) of them run at a time.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib:tests/system/repair:client/python exec python3 -uB tests/release/size.py
