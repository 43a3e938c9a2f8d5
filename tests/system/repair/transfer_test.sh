#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A shard transfer ends while clients keep writing. The case is in transfer.py, and
# tests/release/transfer_test.sh has larger ones.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib:client/python exec python3 -uB tests/system/repair/transfer.py
