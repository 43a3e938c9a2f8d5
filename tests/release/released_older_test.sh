#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The saved data of releases 0.4 to 1.1.1 still works.
set -eu
for release in 4:4ef94abf 5:c328ad15 6:63d01e6e 7:7001c635 8:1633c14e 9:c6872007 11:7def3bfb; do
    echo "note: $release"
    mkdir "${TMPDIR:?}/${release#*:}"
    TMPDIR=$TMPDIR/${release#*:} MINOR=${release%:*} RELEASE=${release#*:} \
        "$(dirname "$0")/../system/packaging/released_1_2_test.sh"
done
