#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `make demo` and `make test` pass on Debian 13.
exec "$(dirname "$0")/../other_system.sh" trixie sh -c 'make demo && make test'
