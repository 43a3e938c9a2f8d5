#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Every case of tests/system/repair/loss.py.
# CASES=PATTERN selects cases by name, and CASE_JOBS (5) of them run at a time.
set -u
cd "$(dirname "$0")/../.." || exit 1
ALL_CASES=yes exec tests/system/repair/loss_test.sh
