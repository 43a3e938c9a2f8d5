#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Python and Node.js clients meet fake nodes that refuse, stay silent, answer late or disconnect.
# Many cases depend on deadlines of a fraction of a second.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
ln -s "$PWD" "${TMPDIR:?}/quorate"
PYTHONPATH=client/python python3 -B tests/system/client/client_python_trouble.py || exit 1
PYTHONPATH=client/python python3 -B tests/system/client/client_python_paths.py || exit 1
need node
out=$(NODE_PATH=$TMPDIR node tests/system/client/client_node_trouble.js 2>&1) ||
    fail "Node.js: $(grep -A 20 '^not ok' <<<"$out")"
[ "$failures" = 0 ]
