#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Planted bugs are found again by the seeds that tests/plants.txt has for them; with THOROUGH=yes, as in
# `make soak`, each seed must also be clean without the bug. Runs change with the code, so some seeds
# show their bug no more: `make plants T=name` searches for new ones. More than half must still do,
# else the list is out of date. A story that is named in place of a seed must go otherwise with the bug.
# One with neither is a hole that is known: nothing has found it yet.
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
program=$root/build/plant/bin/quorate-sim
file=$root/tests/plants.txt

# one NAME SEED: prints how it went; anything that begins with FAIL is bad.
one() {
    local knobs
    if grep -q "^$1 .* by the story " "$file"; then
        "$root/tests/plants.sh" --story "$1" || echo "FAIL its story does not show $1 any more"
        return
    elif [ "$2" = - ]; then
        echo "open $1"
        return
    fi
    knobs=$("$root/tests/plants.sh" --knobs "$1")
    QUORATE_PLANT=$1 "$program" check --seeds "$2..$2" --set "$knobs" --jobs 1 --no-shrink \
        --no-progress >/dev/null
    case $? in
    8) echo "ok $1" ;;
    0) echo "stale $1" ;;
    *) echo "FAIL $1: the check cannot be run" ;;
    esac
    [ "${THOROUGH:-}" = yes ] || return
    "$program" check --seeds "$2..$2" --set "$knobs" --jobs 1 --no-shrink --no-progress \
        >"clean.$1" ||
        echo "FAIL seed $2 ($1) without the plant: $(head -n 3 "clean.$1")"
}

if [ "${1:-}" = --one ]; then
    unset QUORATE_PLANT
    one "$2" "$3"
    exit 0
fi

cd "${TMPDIR:?}" || exit 1
[ -x "$program" ] || { echo "there is no $program" && exit 1; }
"$root/tests/plants.sh" --names >planted
grep -v '^#' "$file" | awk '{ print $1, $2 }' | sort >recorded
if ! awk '{ print $1 }' recorded | cmp - planted; then
    awk '{ print $1 }' recorded | diff - planted
    echo 'FAIL tests/plants.txt has not all planted bugs, or others: make plants T=name'
    exit 1
fi
xargs -n 2 -P 2 "$root/tests/campaign/plants_test.sh" --one <recorded >results
sed -n 's/^stale \(.*\)/note: its seed does not show \1 any more: make plants T=\1/p' results
sed -n 's/^open /note: not found yet: /p' results
found=$(grep -c '^ok' results) stale=$(grep -c '^stale' results)
echo "note: $(wc -l <planted) planted bugs, $found of $((found + stale)) found by their seeds"
[ "$found" -gt "$stale" ] || echo 'FAIL tests/plants.txt is out of date: make plants' >>results
! grep '^FAIL' results
