#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Drives the page of quorate-sim explore in Chromium; see explore_look.js.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need chromium node
exec node tests/system/sim/explore_look.js "${QUORATE_BIN:?}/quorate-sim" "${TMPDIR:?}"
