#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `make demo`, `make test` and all system tests pass on Debian 13.
exec "$(dirname "$0")/../other_system.sh" trixie sh -c 'make demo && make test && make test-system'
