#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The deterministic folders, and some files of client/bench, reach nothing outside themselves but
# what purity.allow lists: no clock, no random source, no socket, no file, no lock. Asks the release
# objects, so that a call hidden in a macro or an inline function is seen as well. Programs are
# exempt, and so are the modules of base that access files, which the others therefore cannot call.
set -u
cd "$(dirname "$0")/../.." || exit 1

objects=build/release/obj
sources=$(find base gossip/*.c node/data node/wire node/http node/dynamo node/core node/observe node/report \
    sim/common/number sim/common/workload sim/study/scheme sim/study/question sim/common/output \
    sim/faults/checker client/bench/latency.c client/bench/mix.c client/bench/schedule.c \
    client/bench/speak_*.c client/bench/tally.c client/bench/value.c client/lib/machine -name '*.c' |
    grep -v -e '_main\.c$' -e '^base/.*file\.c$')
[ -n "$sources" ] || exit 0
files=
for source in $sources; do
    file=$objects/${source%.c}.o
    if [ ! -f "$file" ]; then
        echo "$source:1: no object in $objects; run make CFG=release cfg-everything"
        exit 1
    fi
    files="$files $file"
done

# Lines for the judge: "defined SYMBOL", then "wants OBJECT SYMBOL". Not by nm, which shows the symbols
# that link-time optimization sees, and those lack memcpy, puts and whatever else gcc knows itself.
list_symbols() {
    # shellcheck disable=SC2086
    readelf -sW $files | awk -v from=$((${#objects} + 2)) '
        $1 == "File:" { object = substr($2, from); next }
        $5 != "GLOBAL" && $5 != "WEAK" { next }
        $7 != "UND" { print "defined", $8; next }
        { wants[++count] = "wants " object " " $8 }
        END { for (i = 1; i <= count; i++) print wants[i] }'
}

list_symbols | awk '
    # purity.allow: SYMBOL [OBJECT-PREFIX]; a symbol may end in *.
    FILENAME == "tests/check/purity.allow" {
        sub(/#.*/, "")
        if (NF > 0) {
            pattern[++rules] = $1
            where[rules] = $2
        }
        next
    }
    $1 == "defined" { defined[$2] = 1; seen = 1; next }
    function matches(symbol, rule) {
        if (rule ~ /\*$/)
            return index(symbol, substr(rule, 1, length(rule) - 1)) == 1
        return symbol == rule
    }
    function is_allowed(symbol, object,    i) {
        for (i = 1; i <= rules; i++)
            if (matches(symbol, pattern[i]) && index(object, where[i]) == 1)
                return 1
        return 0
    }
    !($3 in defined) && !is_allowed($3, $2) {
        source = $2
        sub(/\.o$/, ".c", source)
        name = $3
        gsub(/^_*|_chk$/, "", name) # fortified: __printf_chk stands as printf
        command = "grep -nw -m 1 " name " " source " | cut -d : -f 1"
        line = 1
        command | getline line
        close(command)
        printf "%s:%d: uses %s, which the deterministic folders may not\n", source, line, $3
        bad = 1
    }
    END {
        if (!seen)
            print "readelf shows no symbols in the objects of the release build"
        if (bad)
            print "fix: let the driver do it and hand the result in as an event; only a pure " \
                  "function belongs in tests/check/purity.allow"
        exit bad || !seen
    }' tests/check/purity.allow -
