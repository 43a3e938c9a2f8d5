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

# `make quick` limits the slow checks to the lines of CHECK_ONLY.
only_chosen() {
    if [ "${CHECK_ONLY+set}" ]; then grep -xF -e "$CHECK_ONLY"; else cat; fi
}

# The sources of earlier releases stay as they were.
c_files() {
    all_files | grep '\.[ch]$' | grep -v '^tests/released/'
}
