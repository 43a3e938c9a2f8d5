#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# needs.sh SOURCE...: prints make patterns for the folders, and the files of tests/lib, that these
# programs need. It follows the includes, and takes a header for all sources of its folder or prefix.
cd "$(dirname "$0")/.." || exit 1
grep -rH --include='*.[ch]' '^#include ".*/' base net gossip node client sim tests/lib "$@" |
    awk -F ':#include "|"' -v roots="$*" '
    function unit(path) {
        if (path ~ /^client\/quorate.*\.h$/)
            return "client/lib%"
        if (path ~ /^tests\/lib\//)
            sub(/[_.].*/, "%", path)
        else if (match(path, /^(node\/(core|data|store)|client\/(cli|lib))\//)) # with their subfolders
            return substr(path, 1, RLENGTH - 1) "%"
        else if (path !~ /^tests\/|_main\.c$/)
            sub(/\/[^\/]*$/, "", path)
        return path
    }
    function visit(name,    others, i) {
        if (seen[name]++)
            return
        print name
        for (i = split(uses[name], others, " "); i > 0; i--)
            visit(others[i])
    }
    { uses[unit($1)] = uses[unit($1)] " " unit($2) }
    END {
        for (n = split(roots, sources, " "); n > 0; n--)
            visit(sources[n])
    }'
