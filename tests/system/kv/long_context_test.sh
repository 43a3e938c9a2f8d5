#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Two writers take turns on one key, and each reuses the context of its previous put 4,500 times.
# The contexts stay short, and the writers' newest values are the only siblings.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
PYTHONPATH=tests/lib:client/python exec python3 -uB tests/system/kv/long_context.py
