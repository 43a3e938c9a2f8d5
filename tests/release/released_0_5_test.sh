#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data, names and client programs of release 0.5 still work.
RELEASE=c328ad15 exec "$(dirname "$0")/../system/packaging/released_0_4_test.sh"
