#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Every .c and .h stands as clang-format with .clang-format would write it: version 14, that of
# Debian 12, since others break lines differently. Skipped (77) where there is none.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/check/files.sh

# Prints the name of the program that counts.
formatter() {
    for name in clang-format-14 clang-format; do
        case $($name --version 2>/dev/null) in
        *' version 14.'*) echo $name && return ;;
        esac
    done
    return 1
}

format=$(formatter) || {
    echo 'clang-format 14 is not installed'
    exit 77
}

files=$(c_files | only_chosen)
[ -n "$files" ] || exit 0
# shellcheck disable=SC2086
out=$($format --dry-run -Werror $files 2>&1) && exit 0
echo "$out" | sed -n 's/^\([^ :]*:[0-9]*\):[0-9]*: error: .*/\1: not as clang-format writes it/p' |
    sort -u -t : -k 1,1 -k 2,2n
echo "fix: $format -i FILE..."
exit 1
