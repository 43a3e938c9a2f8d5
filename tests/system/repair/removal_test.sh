#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A node is removed while a replica is catching up from it. The cases are in removal.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib:client/python exec python3 -uB tests/system/repair/removal.py
