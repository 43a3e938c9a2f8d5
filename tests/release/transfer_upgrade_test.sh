#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The ways out for a replica that release 1.1.1 has stalled, and an upgrade and a downgrade in the
# middle of a transfer. The cases are in transfer_upgrade.py. CASES=PATTERN selects cases by name.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 7def3bfb quorate-node quorate
OLD_BIN=$PWD/build/released/7def3bfb PYTHONPATH=tests/lib:tests/system/repair:client/python \
    exec python3 -uB tests/release/transfer_upgrade.py
