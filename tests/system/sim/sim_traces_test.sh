#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Checks the placement study on traces, and the tables that it prints; see sim_traces.py.
set -u
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need python3
exec python3 tests/system/sim/sim_traces.py
