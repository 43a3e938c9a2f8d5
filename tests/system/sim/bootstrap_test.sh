#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Unattended bootstrap in simulated clusters: no second cluster forms, one does form, and its
# removed users stay removed.
set -u
for pair in 1:10 2:20 3:120 5:20; do
    output=$("${QUORATE_BIN:?}/quorate-sim" check --set "bootstrap=${pair%:*}" --seeds "${pair#*:}" \
        --no-shrink --no-progress) || {
        head -n 40 <<<"$output"
        exit 1
    }
done
