#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data, names and client programs of release 0.9 still work.
RELEASE=c6872007 WHOLE_COMMITS=yes SPOOLED=yes exec "$(dirname "$0")/../system/packaging/released_0_4_test.sh"
