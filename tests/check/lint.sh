#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Runs clang-tidy (.clang-tidy) and shellcheck on every file that lint_exempt.txt does not name.
#   lint.sh [FILE...]    only these files
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
# shellcheck source=tests/check/files.sh
. tests/check/files.sh
need clang-tidy shellcheck

mapfile -t files < <(
    if [ $# = 0 ]; then all_files | only_chosen with_users; else printf '%s\n' "$@"; fi |
        grep -v '^tests/released/' | grep -vxFf tests/check/lint_exempt.txt
)
set -- "${files[@]}"

named() {
    printf '%s\n' "${@:2}" | grep "\.$1\$"
}

bad=0
headers=$(named h "$@" | paste -sd '|')
named sh "$@" | xargs -r shellcheck --external-sources --format gcc || bad=1
mapfile -t sources < <(named c "$@")
((${#sources[@]})) && clang-tidy --quiet --header-filter="/(${headers:-none})\$" "${sources[@]}" -- \
    -std=c17 -w -D_GNU_SOURCE -DQUORATE_VERSION='"0"' -I. -Iclient -Ibuild/gen \
    -isystem /usr/share/include/llhttp -isystem /usr/include/lua5.1 2>&1 |
    grep -v -e ' generated\.$' -e '^\[[0-9/]*\] Processing file ' && bad=1
exit $bad
