#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Release 0.5 is refused as a peer, and its cluster is upgraded by stopping all nodes.
RELEASE=c328ad15 exec "$(dirname "$0")/upgrade_0_4_test.sh"
