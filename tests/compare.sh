#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# For `make compare`: shows whether the working tree's simulator behaves exactly like that of the
# commit BASE. Both run the seeds SEEDS (a count, or FIRST..LAST) and all scenarios. Equal results say
# nothing about code that did not run, so the changed C files count their executed lines.
# The status is 1 if a result differs, and 2 if the comparison could not be made.
set -u
shopt -s globstar
cd "$(dirname "$0")/.." || exit 2

fail() {
    echo "make compare: $*" >&2
    exit 2
}

base=$(git rev-parse --verify -q --short=12 "${BASE:-}^{commit}") || fail 'set BASE to a commit, such as BASE=main'
seeds=${SEEDS:-50}
[[ $seeds == *..* ]] || seeds=1..$seeds
[[ $seeds =~ ^[1-9][0-9]*\.\.[1-9][0-9]*$ && ${seeds%..*} -le ${seeds#*..} ]] ||
    fail "SEEDS=$SEEDS is neither a count nor FIRST..LAST"
old=build/compare/$base new=build/compare/tree jobs=${JOBS:-$(nproc)}

# A third of the seeds get knobs for the code that few seeds reach by themselves.
knobs=(moves-ms=1000 rolling=20 aside=2 'redis=4,moves-ms=1000' 'fighters=4,moves-ms=1000'
    'regions=2,local-default=1,redis=4')

# Prints the simulator's arguments for each run.
runs() {
    local seed
    for ((seed = ${seeds%..*}; seed <= ${seeds#*..}; seed++)); do
        printf 'check --no-trace --replay %s' "$seed"
        ((seed % 3)) || printf ' --set %s' "${knobs[seed / 3 % ${#knobs[@]}]}"
        echo
    done
    printf 'story %s\n' tests/scenario/**/*.txt sim/scenario/lessons/*.txt
}

# run_one PROGRAM FOLDER ARGUMENT...: saves the run's output and status. A seed's output ends with the
# hash of its trace, and is saved only once for a program that cannot change.
run_one() {
    local name=${*:3}
    local file=$2/${name//[ \/]/_}
    [[ $3 == check && -e $file ]] && return
    "$1" "${@:3}" >"$file.new" 2>&1
    echo "status $?" >>"$file.new"
    mv "$file.new" "$file"
}
export -f run_one

run_all() {
    mkdir -p "$2"
    runs | xargs -L 1 -P "$jobs" bash -c 'run_one "$@"' bash "$1" "$2"
}

# Prints FILE:LINE for each added or changed line of the C files that the simulator can contain.
changed_lines() {
    local sources=({base,net,gossip,node,client,sim}'/*.c')
    git diff -U0 -M --no-ext-diff --no-color --no-prefix "$base" -- "${sources[@]}" | awk '
        /^\+\+\+ / { file = $2 }
        /^@@ / { count = split($3, range, /[+,]/) > 2 ? range[3] : 1
                 for (i = 0; i < count; i++) print file ":" range[2] + i }'
    git ls-files -o --exclude-standard -- "${sources[@]}" | xargs -r grep -Hn '' | cut -d : -f 1,2
}

if [ ! -x "$old/build/release/bin/quorate-sim" ]; then
    echo "Building $base" >&2
    rm -rf "$old" && mkdir -p "$old/build" && git archive "$base" | tar -x -C "$old" || exit 2
    [ ! -d build/src ] || cp -R build/src "$old/build/"
    make -C "$old" CFG=release cfg-simulator >&2 || fail "$base cannot be built"
fi
rm -rf "$new" build/compare/obj/**/*.gcda && mkdir -p "$new" && changed_lines >"$new/changed" || exit 2
counted=$(cut -d : -f 1 "$new/changed" | uniq | xargs)
{ make CFG=release cfg-simulator && make CFG=compare COUNTED="$counted" cfg-simulator; } >&2 ||
    fail 'the working tree cannot be built'

echo "Running the seeds $seeds and the scenarios on both" >&2
run_all "$old/build/release/bin/quorate-sim" "$old/results"
run_all build/compare/bin/quorate-sim "$new/results"

total=0 differing=0 failing=0
while read -r name; do
    file=results/${name//[ \/]/_}
    total=$((total + 1))
    [ "$(tail -n 1 "$new/$file")" = 'status 0' ] || { failing=$((failing + 1)) && echo "fails: quorate-sim $name"; }
    cmp -s "$old/$file" "$new/$file" || { differing=$((differing + 1)) && echo "differs: quorate-sim $name"; }
done < <(runs)

# A file that the simulator does not link has no counters, and gcov then marks all its lines.
for source in $counted; do
    gcov --stdout --object-directory "build/compare/obj/${source%/*}" "$source" 2>/dev/null
done | awk -F : 'NR == FNR { changed[$0]; next }
    $3 == "Source" && $2 == 0 { file = $4 }
    $1 ~ /#####/ && (file ":" $2 + 0) in changed { print "not executed: " file ":" $2 + 0 }' \
    "$new/changed" - | tee "$new/missed"
echo "$differing of $total runs differ from $base, and $failing fail." \
    "Changed lines of .c files that no run executed: $(wc -l <"$new/missed")."
[ "$differing" = 0 ]
