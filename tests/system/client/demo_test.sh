#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `quorate demo` as scripts use it. A node that is cut off refuses what needs a quorum, the others go
# on, and afterwards what both sides wrote stands side by side. Nodes die, stop, come back and are
# slow. A script ends at its first error, and whatever way a demo ends, nothing of it is left.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1

# plays CODE OPTION...: runs the script on standard input; what it shows is in $out.
plays() {
    local wanted=$1 code
    shift
    out=$(timeout 200 "${QUORATE_BIN:?}/quorate" demo "$@" 2>&1)
    code=$?
    [ "$code" = "$wanted" ] || fail "the script ends with $code instead of $wanted: $out"
}

plays 0 <<'END'
put colour red
\cut n1
\wait
\on n1
! put colour blue
! put colour blue --strict
! get colour
put colour blue --w 1
\on n2
put colour green --strict
\heal
\wait
verify --wait 60s
get colour --r all
END
has 'n1 | n2 n3 n4 n5: partitioned'
has 'put colour: too few replicas: 1 reachable, 2 needed'
has 'get colour: too few replicas: 1 reachable, 2 needed'
has 'all equal'
has '3 siblings'

# Commands that reach both sides of a partition stay with the owners, and replies name fallback nodes.
plays 0 < <(
    printf '%s --timeout 20s\n' 'bucket set default --conflict lww' 'put cart book --w all' \
        'counter add visits --w all'
    printf '%s\n' '\cut n1,n2' '\wait' "put cart 'book and pen' --timeout 20s"
    for _ in {1..9}; do
        printf '%s --timeout 20s\n' 'get cart' 'get cart --r 1' 'counter add visits --w 1'
    done
    printf '%s --timeout 20s\n' 'set add tags pen' 'set members tags'{,,,}
    printf '%s\n' '\on n3' 'put key'{1..8}' value --w all --timeout 20s'
)
[ "$(grep -c '^value.* book and pen' <<<"$out")" = 18 ] || fail "a read has missed the write: $out"
[ "$(grep -cx pen <<<"$out")" = 4 ] || fail "a set lacks its member: $out"
[ "$(grep -x '[0-9]\+' <<<"$out" | head -n 10)" = "$(seq 10)" ] || fail "the counter has changed sides: $out"
[[ $out == *'3 acknowledgements ('@('2 owners, 1 fallback node'|'1 owner, 2 fallback nodes')'), w 3'* ]] ||
    fail "no reply names a fallback node: $out"

plays 0 --nodes 3 <<'END'
put colour red --w 3   # a comment
members --wait 3 --timeout 1m
\kill n2
put colour 'dark red' --w 2 --blind overwrite
! put colour blue --w 3 --strict
\start n2
\stop n3
\start n3
\wait
verify --wait 60s
\slow n3 200ms
\on n3
get colour --r all --explain
\heal
\load on
\kill n1
get colour
\load off
END
has 'n2 was killed'
has 'n3 has stopped'
has 'all equal'
has 'dark red'
has 'load     in total: '
late=$(sed -n 's/^n[12] .* \([0-9]*\)\.[0-9]* ms .*/\1/p' <<<"$out" | sort -n | head -n 1)
[ "${late:-0}" -ge 400 ] || fail "a slow node hears the others after ${late:-no} ms: $out"

# mistakes: what is wrong, what to type, and nothing more is done
while IFS='|' read -r code line said; do
    plays "$code" --nodes 1 <<<"$line"$'\n''put never written'
    has "$said"
    [[ $out != *acknowledgement* ]] || fail "it goes on after $line: $out"
done <<'END'
1|get nothing|value    none
2|\kill n2|name one of n1 to n1
2|\start n1|n1 is already running
2|kill n1|type \kill
2|\nonsense|\help lists the commands
2|\slow n1 soon|such as 200ms
2|get "nothing|unterminated quote
7|! ping|was expected to fail
END

# the data stays where it is asked for, and a second demo beside the first one goes on with its own
plays 0 --nodes 1 --keep kept <<<'put colour red'
mkfifo words
"$QUORATE_BIN/quorate" demo --nodes 1 <words >said 2>&1 &
beside=$!
exec 9>words
plays 0 --keep kept <<<'get colour'
has '1 node is running'
has 'value    red'
echo 'get colour' >&9
exec 9>&-
wait "$beside"
code=$?
[ "$code" = 1 ] || fail "the demo beside ends with $code: $(cat said)"

# nothing_left SIGNAL: however it ends, its nodes and its folder go.
nothing_left() {
    local demo nodes i
    rm -f said
    "$QUORATE_BIN/quorate" demo --nodes 2 <words >said 2>&1 &
    demo=$!
    exec 9>words
    for ((i = 0; i < 600; i++)); do
        grep -sq '2 nodes' said && break
        sleep 0.1
    done
    nodes=$(pgrep -P "$demo" quorate-node)
    [ "$(wc -w <<<"$nodes")" = 2 ] || fail "there are not two nodes but: $nodes"
    kill "-$1" "$demo"
    wait "$demo"
    exec 9>&-
    for ((i = 0; i < 600; i++)); do
        # shellcheck disable=SC2086
        ls -d quorate-demo.* >/dev/null 2>&1 || kill -0 $nodes 2>/dev/null || return 0
        sleep 0.1
    done
    fail "SIG$1 leaves something: $(ls -d quorate-demo.*) $nodes"
}
nothing_left TERM
nothing_left HUP
nothing_left KILL
[ "$failures" = 0 ]
