#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data, names and client programs of release 0.5 still work.
RELEASE=d511d1c9 exec "$(dirname "$0")/../system/packaging/released_0_4_test.sh"
