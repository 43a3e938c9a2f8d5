#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The examples of every --help, including the benchmarks and simulations.
QUORATE_SCALE=full exec "$(dirname "$0")/../system/admin/help_test.sh"
