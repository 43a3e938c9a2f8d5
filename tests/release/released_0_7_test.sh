#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data, names and client programs of release 0.7 still work.
RELEASE=7001c635 WHOLE_COMMITS=yes exec "$(dirname "$0")/../system/packaging/released_0_4_test.sh"
