#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Simulated clusters whose nodes run several processes, with and without topology changes.
set -u
for pair in 2:16 3:6; do
    output=$("${QUORATE_BIN:?}/quorate-sim" check --set "mix=0,processes=${pair%:*}" --seeds "${pair#*:}" \
        --no-shrink --no-progress) || {
        head -n 40 <<<"$output"
        exit 1
    }
done
