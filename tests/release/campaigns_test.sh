#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The campaigns of `make soak` with fresh seeds, at a size that takes about half an hour.
export QUORATE_SOAK_SEEDS=${QUORATE_SOAK_SEEDS:-5000} ROUNDS=${ROUNDS:-300}
exec "$(dirname "$0")/../soak.sh"
