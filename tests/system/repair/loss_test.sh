#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster recovers from lost disks by the commands that the tools print. The cases are in loss.py.
# Plain `make test` runs one of them, CI runs eight, and tests/release/loss_all_test.sh runs them all.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib:client/python exec python3 -uB tests/system/repair/loss.py
