#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Options as people type them. A unique beginning of a name stands for its option, and the whole
# name is said; formats that a command does not have are refused, and
# so is --port. A repeated option drops no value silently unless it is a setting. No node is
# asked anything.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

says 2 load --s 1 --help
has ambiguous
says 0 get --tim 5s --help
has '--tim is read as --timeout: write it in full'
says 0 get --timeout 5s --help
[[ $out != *taken* ]] || fail "a whole name is no beginning: $out"

out=$(cd "${TMPDIR:?}" && timeout 10 "$QUORATE_BIN/quorate-node" --data x --port 9000 2>&1)
[ $? = 2 ] || fail "--port is not refused: $out"
has 'did you mean listen?'
[ -z "$(ls "$TMPDIR")" ] || fail "--port leaves $(ls "$TMPDIR")"

# formats COMMAND FORMAT...: these, and no others.
formats() {
    local command=$1 format wanted
    shift
    for format in text json raw tsv csv; do
        wanted=2
        [[ " $* " != *" $format "* ]] || wanted=0
        # shellcheck disable=SC2086
        says $wanted $command --format $format --help
        [ $wanted = 0 ] || has ' json'
    done
}

formats get text json raw tsv csv
formats put text json raw
formats del text json raw
for command in 'bucket set' 'bucket show' 'cluster init' 'cluster status' 'cluster plan' verify \
    compact ping; do
    formats "$command" text json
done
formats dump text json tsv
formats load text json tsv csv
formats bench text json csv

# run CODE PROGRAM ARGUMENT...
run() {
    out=$(timeout 60 "$QUORATE_BIN/$2" "${@:3}" 2>&1)
    [ $? = "$1" ] || fail "${*:2}: the exit code is not $1: ${out:0:300}"
}

# Before it prints its help, a command walks its option tables, and aborts at an option that does not
# declare how it repeats.
mapfile -t commands < <(
    sed -n '/ commands\[\] = {/,/^};/s/^    {"\([a-z -]*\)",.*/quorate \1/p' client/quorate_main.c
    "$QUORATE_BIN/quorate-sim" --help | sed -n 's/^  \([a-z]\+\) .*/quorate-sim \1/p'
)
[[ ${commands[*]} == *'quorate cluster can-stop'*'quorate-sim check'* ]] || fail "commands: ${commands[*]}"
for command in "${commands[@]}" quorate-node quorate-members; do
    # shellcheck disable=SC2086
    run 0 $command --help
done

# once OPTION FIRST SECOND COMMAND...: a second value is refused, unless it is the same.
once() {
    run 2 "${@:4}" "--$1" "$2" "--$1=$3" --help
    has "--$1 can be given only once, but got '$2' and '$3'"
    run 0 "${@:4}" "--$1" "$2" "--$1=$2" --help
}

once bucket orders users quorate restore saved
once table orders users quorate restore saved
once from-redis 127.0.0.1:7001 127.0.0.1:7002 quorate load
once before 7d 1d quorate backup prune saved
once zone z1 z2 quorate-members
run 2 quorate dump -b orders --bucket users --help
for command in get put del keys load 'counter add'; do
    # shellcheck disable=SC2086
    once bucket a b quorate $command
done
once key shop item quorate load
once config one.conf two.conf quorate-node
once trace monday.csv tuesday.csv quorate-sim placement
run 0 quorate-sim check --faults kill --faults pause --help
run 0 quorate-sim placement balance -s static --keys 100 --theta 0 -n 3 -n 7 --format json --format csv
has ',7,'

for pair in 'status:cluster status' 'nodes:cluster status' 'delete:del'; do
    says 2 "${pair%:*}"
    has "did you mean quorate ${pair#*:}"
done
for command in put cluster 'cluster status'; do
    # shellcheck disable=SC2086
    says 0 help $command
    has "Usage: quorate $command "
done

# Each line has a command that is refused before it reads its endpoint, and the words of the refusal.
while IFS='|' read -r command words; do
    # shellcheck disable=SC2086
    says 2 $command -e '[no address'
    has "$words"
done <<'END'
put k v --ttl 600|give a unit, as in 600s or 600ms
bucket set b --ttl 600|600s or 600ms
get k --timeout 5|5s or 5ms
cluster can-stop n1 --wait 600|600s or 600ms
verify --wait 30|30s or 30ms
backup saved --follow --interval 300|300s or 300ms
backup saved --interval 5m|--interval needs --follow
backup saved --file-size 256|256M or 256B
bucket set b --max-bytes 500|500M or 500B
backup prune saved --before 6m|write 6min for minutes, or 6mo for months
restore saved --at 6m|6min for minutes
cluster plan leave n2 --wait|then run commit --wait
cluster plan abort n2|take no arguments
cluster plan commit --dead|--dead applies only to remove
bench a --hot-keys 0.01|need --distribution hotspot
bench a --distribution uniform --theta 1.2|--theta needs
END
[ "$failures" = 0 ]
