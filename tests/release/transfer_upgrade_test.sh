#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Saved clusters with a stalled or interrupted transfer heal, and the previous release is upgraded in
# the middle of a transfer. The cases are in transfer_upgrade.py. CASES=PATTERN selects cases by name.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
OLD_BIN=$released PYTHONPATH=tests/lib:tests/system/repair:client/python \
    exec python3 -uB tests/release/transfer_upgrade.py
