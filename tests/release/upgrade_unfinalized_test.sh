#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A 0.6 cluster that came from 0.5 and was never finalized is upgraded by stopping all nodes.
RELEASE=c328ad15 UNFINALIZED=63d01e6e exec "$(dirname "$0")/upgrade_0_4_test.sh"
