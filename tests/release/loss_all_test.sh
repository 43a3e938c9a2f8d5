#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Every case of tests/system/repair/loss.py, including those with nodes of release 1.0.1.
# CASES=PATTERN selects cases by name, and CASE_JOBS (5) of them run at a time.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 08df5be9 quorate-node quorate
OLD_BIN=$PWD/build/released/08df5be9 exec tests/system/repair/loss_test.sh
