#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A rolling upgrade from release 0.1, and the downgrade back to it.
RELEASE=df4d13c exec "$(dirname "$0")/../campaign/upgrade_test.sh"
