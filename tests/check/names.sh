#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# No name stands for two things: all folders are linked from archives, and the linker takes the first
# function of a name that it meets, whoever asks. That holds for the libraries that are used, too.
set -u
cd "$(dirname "$0")/../.." || exit 1

# An archive that is older than the list of sources may belong to a folder that no longer exists.
archives=$(find build/release/lib -name '*.a' ! -name libquorate.a \
    \( -newer build/release/sources -o -name llhttp.a \) 2>/dev/null)
[ -n "$archives" ] || { echo 'no archives in build/release/lib; run make CFG=release cfg-everything' && exit 1; }

libraries=$(ldd build/release/bin/quorate-node build/release/bin/quorate |
    awk '$2 == "=>" && $3 !~ /libc\.so|libm\.so/ { print $3 }' | sort -u)
[ -n "$libraries" ] || { echo 'no programs in build/release/bin' && exit 1; }

# shellcheck disable=SC2086
readelf -sW $archives $libraries | awk '
    function is_ours(where) { return where ~ /^build\// }

    $1 == "File:" { object = $2; sub(/.*\(/, "", object); sub(/\)$/, "", object); archive = $2; next }
    $5 != "GLOBAL" || $7 == "UND" || $8 ~ /^__gnu_lto/ { next }
    { sub(/@.*/, "", $8) }
    $8 in place && place[$8] != archive && (is_ours(archive) || is_ours(place[$8])) {
        printf "%s: defined in %s and in %s\n", $8, place[$8], archive
        bad = 1
    }
    { place[$8] = archive; seen = 1 }
    END {
        if (bad)
            print "fix: give one of them the name of what it belongs to"
        exit bad || !seen
    }'
