# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# What the command line says, for scripts, to be sourced: says runs it, has looks at what it said,
# and failures counts what was otherwise.

# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
failures=0

fail() {
    echo "FAIL: $*"
    failures=$((failures + 1))
}

# says CODE ARGUMENT...: runs quorate, SAYS_SECONDS at most; its output is in $out, its exit code must
# be CODE.
says() {
    local wanted=$1 code
    shift
    # These commands give each member only a second to answer, whatever the default timeout is.
    [[ -z ${QUORATE_CLI_TIMEOUT:-} || ${FUNCNAME[1]} = soon || "$wanted $*" != @(0 cluster status|[07] access)* ]] ||
        set -- --timeout "$QUORATE_CLI_TIMEOUT" "$@"
    out=$(timeout "${SAYS_SECONDS:-60}" "${QUORATE_BIN:?}/quorate" "$@" 2>&1 </dev/null)
    code=$?
    [ "$code" = "$wanted" ] || fail "quorate $*: exit code $code instead of $wanted: $out"
}

# has WORDS: they stand in $out.
has() {
    case $out in
    *"$1"*) ;;
    *) fail "no '$1' in: $out" ;;
    esac
}

# soon CODE ARGUMENT...: repeats says until the exit code is CODE and the output matches the pattern
# SOON_HAS, if that is set; ends the script after a minute.
soon() {
    local before=$failures deadline=$((SECONDS + 60))
    while ((SECONDS < deadline)); do
        says "$@" >/dev/null
        # shellcheck disable=SC2053
        [[ $failures = "$before" && $out == *${SOON_HAS:-}* ]] && return
        failures=$before
        sleep 0.2
    done
    fail "quorate ${*:2}: never exit code $1 with '${SOON_HAS:-}': $out"
    exit 1
}

# await_ports NAME PID: waits for the node's port file NAME.ports, which appears after the startup
# messages in NAME.log. If it does not appear, the script ends, because a client with an empty
# endpoint would use the default port.
await_ports() {
    local deadline=$((SECONDS + 60))
    until [ -s "$1.ports" ]; do
        if ((SECONDS > deadline)) || ! kill -0 "$2" 2>/dev/null; then
            fail "$1 does not start: $(tail -n 3 "$1.log")"
            exit 1
        fi
        sleep 0.05
    done
}
