#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The end-to-end campaign with all its rules: beside the previous release, through upgrades and
# downgrades, and through maintenance alone. Takes about 35 minutes, and needs a quiet machine.
set -u
cd "$(dirname "$0")/../.." || exit 1
release=${RELEASE:-989d423a} previous=${TMPDIR:?}/previous bad=0
git cat-file -e "$release^{commit}" || exit 77
mkdir "$previous" && git archive "$release" | tar x -C "$previous" &&
    make -C "$previous" -j"$(nproc)" LTO= WERROR= || exit 1

# Each range of seeds has regions and several processes. The first has three nodes, and the second TLS.
tests/e2e/run.sh --seed 12 --seconds 900 --beside "$previous" || bad=$?
[ $bad != 77 ] || exit 77
tests/e2e/run.sh --seed 2 --seconds 270 --upgrade-from "$previous/build/release/bin" || bad=1
tests/e2e/run.sh --seed 20 --seconds 180 --faults restart move --think 0.3 || bad=1
exit $bad
