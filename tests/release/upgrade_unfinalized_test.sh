#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Release 0.6 is refused as a peer if its cluster came from 0.5 and was never finalized.
RELEASE=c328ad15 UNFINALIZED=63d01e6e exec "$(dirname "$0")/upgrade_0_4_test.sh"
