#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A rolling upgrade from release 0.3, and the downgrade back to it.
RELEASE=7f95ae4d exec "$(dirname "$0")/../campaign/upgrade_test.sh"
