#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A rolling upgrade from release 0.2, and the downgrade back to it.
RELEASE=b1c87e17 exec "$(dirname "$0")/../campaign/upgrade_test.sh"
