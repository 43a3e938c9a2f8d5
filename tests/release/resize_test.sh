#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Six nodes with 16 processes each gain a node and lose one, while four clients keep writing new keys.
# Afterwards the remaining nodes have all earlier keys and every acknowledged write. A small machine is
# overloaded by so many processes, so a write may time out.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/resize.sh
. tests/lib/resize.sh
cd "${TMPDIR:?}" || exit 1
export LC_ALL=C

write_until_stopped() {
    local i
    for ((i = 0; ; i++)); do
        [ -e writing ] && kill -0 $$ || return 0
        "$QUORATE_BIN/quorate" put --timeout 20s "w$1-$i" "value $i" >/dev/null 2>>errors &&
            printf 'w%s-%s\tvalue %s\n' "$1" "$i" "$i"
        sleep 0.1
    done >>acknowledged
}

resize() {
    local first writes
    stage "$@"
    first=$(epoch) writes=$(wc -l <acknowledged)
    commit "$first"
    writes=$(($(wc -l <acknowledged) - writes))
    echo "note: $*: $(($(epoch) - first)) epochs, $writes writes, $(wc -l <errors) errors so far"
    [ "$writes" -gt 0 ] || fail "$*: no write was acknowledged: $(tail -n 3 errors)"
}

trap 'rm -f writing; supervisors_end' EXIT
large_begin
seq 20000 | sed 's/.*/k&\tvalue &/' >loaded
says 0 load loaded --timeout 20s

touch writing acknowledged errors
writers=()
for writer in 1 2 3 4; do
    write_until_stopped "$writer" &
    writers+=($!)
done
resize join "n$spare"
resize leave n2
rm writing
wait "${writers[@]}"
stop 2
says 0 cluster export --timeout 20s
has "\"n$spare\""
[[ $out != *\"n2\"* ]] || fail 'n2 is still a member'

says 0 verify --wait 120s --timeout 20s
has 'all equal'
"$QUORATE_BIN/quorate" dump -b default --format tsv --timeout 20s >dumped || fail 'dump'
sort loaded acknowledged | comm -23 - <(sort dumped) >lost
[ ! -s lost ] || fail "$(wc -l <lost) writes are lost or changed, such as: $(head -n 3 lost)"
[ "$failures" -eq 0 ]
