#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A secure cluster upgrades under writes, returns, upgrades again and is finalized, from 0.9, 1.0.1 and 1.1.1.
set -eu
cd "$(dirname "$0")/../.."
for release in c6872007 08df5be9 7def3bfb; do
    echo "note: from $release"
    mkdir "${TMPDIR:?}/$release"
    TMPDIR=$TMPDIR/$release RELEASE=$release SECURE=yes tests/campaign/upgrade_test.sh
done
