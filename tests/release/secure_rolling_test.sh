#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A secure cluster upgrades under writes from the previous release, finalized and not.
set -eu
cd "$(dirname "$0")/../.."
for finalized in yes no; do
    mkdir "${TMPDIR:?}/$finalized"
    TMPDIR=$TMPDIR/$finalized FINALIZED=$finalized SECURE=yes tests/campaign/upgrade_test.sh
done
