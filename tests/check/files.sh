# shellcheck shell=sh
# SPDX-License-Identifier: Apache-2.0
#
# The files that the checks look at: what git tracks or would add; without git, all but build/.

all_files() {
    { git ls-files -co --exclude-standard 2>/dev/null ||
        find . -type f ! -path './build/*' ! -path './.git/*' | sed 's|^\./||'; } |
        while IFS= read -r file; do
            [ -f "$file" ] && echo "$file"
        done
}

# Prints the files that differ from the commit $1. Fails if it is missing or the linters' rules have changed.
changed_since() {
    changed=$(git diff --name-only --no-renames "$1" -- 2>/dev/null && git ls-files -o --exclude-standard) &&
        [ -e .git ] && ! echo "$changed" |
        grep -qE '\.clang-|^tests/check/(.*\.(txt|json|xml)|(files|format|lint|scripts)\.sh)$' && echo "$changed"
}

# Adds to a list of files those that include or source them, even indirectly.
with_users() {
    { cat && git grep -E '^ *(#include "|# shellcheck source=|\. )' -- '*.[ch]' '*.sh'; } | awk -F '[:"= ]+' '
        function add(file,    list, i) {
            if (seen[file]++) return
            print file
            for (i = split(users[file], list, " "); i > 0; i--) add(list[i])
        }
        !/:/ { given[$0]; next }
        { for (i = 2; i <= NF; i++) if ($i ~ /\.s?h$/) users[$i] = users[$i] " " $1 }
        END { for (name in given) add(name) }'
}

# only_chosen [with_users]: `make quick` limits the slow checks to the lines of CHECK_ONLY, and CI to the
# changes since the commit CHECK_SINCE.
# shellcheck disable=SC2120
only_chosen() {
    if [ "${CHECK_ONLY+set}" ]; then
        grep -xF -e "$CHECK_ONLY"
    elif [ -n "${CHECK_SINCE:-}" ] && changed=$(changed_since "$CHECK_SINCE"); then
        { echo "$changed" | "${1:-cat}" && cat; } | sort | uniq -d
    else
        cat
    fi
}

# The sources of earlier releases stay as they were.
c_files() {
    all_files | grep '\.[ch]$' | grep -v '^tests/released/'
}
