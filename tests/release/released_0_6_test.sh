#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data, names and client programs of release 0.6 still work.
RELEASE=63d01e6e exec "$(dirname "$0")/../system/packaging/released_0_4_test.sh"
