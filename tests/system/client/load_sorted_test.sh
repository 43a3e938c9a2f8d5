#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A large file is sorted before it is loaded, and an empty bucket is written without reads. The
# result is the same as that of a load in the order of the file.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
cd "${TMPDIR:?}" || exit 1

solo_start alone
export QUORATE_ENDPOINTS=$solo

# records VERSION: 5 MB, in which each key has two lines.
records() {
    awk -v version="$1" 'BEGIN {
        for (i = 0; i < 6000; i++)
            printf "{\"key\":\"k%d\",\"value\":\"%s%0800d\"}\n", i % 3000, version, i
        for (i = 0; i < 600; i++)
            printf "{\"bucket\":\"$redis.0\",\"hash\":\"h\",\"field\":\"f%d\",\"value\":\"%s%d\"}\n",
                i % 300, version, i
    }'
}

contents() {
    "$QUORATE_BIN/quorate" dump --no-marks 2>/dev/null | sed 's/"bucket":"default",//' | sort
}

for version in a b; do
    records $version >file.json
    says 0 load file.json
    has '6600 written, 0 failed'
    contents | cmp -s - <(sed -n '3001,6000p; 6301,$p' file.json | sort) ||
        fail "version $version: the last line of each key must be its only value"
done

# The lines before a bad one are loaded, and those after it are not.
records c | sed '5999s/.*/{}/' >file.json
says 2 load file.json
has '5998 written, 1 failed'
has 'line 5999, and the rest of the file'

# Without a temporary directory, the file is loaded in its own order.
records d >file.json
TMPDIR=$PWD/none says 0 load file.json
has 'set TMPDIR'
has '6600 written, 0 failed'
[ "$failures" = 0 ]
