# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Nodes with several processes, for scripts, to be sourced after says.sh. All ports are chosen by the
# nodes, and their data is in the folders n1, n2, ... of TMPDIR. They end with the script.

supervisors=()

# address NUMBER KIND: from the node's port file.
address() { sed -n "s/^$2=//p" "$TMPDIR/ports$1"; }

# await WHAT COMMAND...: repeats the command until it succeeds; ends the script after a minute.
await() {
    local deadline=$((SECONDS + 60))
    until "${@:2}" >/dev/null 2>&1; do
        if ((SECONDS > deadline)); then
            fail "never: $1"
            tail -n 15 "$TMPDIR"/n?.log
            exit 1
        fi
        sleep 0.1
    done
}

# launch NUMBER [SETTING...]: the node joins every other one that has a port file.
launch() {
    local n=$1 join=() other
    rm -f "$TMPDIR/ports$n"
    for other in "${!supervisors[@]}"; do
        [ ! -s "$TMPDIR/ports$other" ] || join+=(--join "$(address "$other" gossip)")
    done
    "${QUORATE_BIN:?}/quorate-node" --data "$TMPDIR/n$n" --name "n$n" --listen 127.0.0.1:0 \
        --gossip 127.0.0.1:0 --http 127.0.0.1:0 --redis 127.0.0.1:0 "${join[@]}" \
        --gossip-profile local --memory 32M --value-max 64K --log-segment 1M \
        --port-file "$TMPDIR/ports$n" "${@:2}" 2>>"$TMPDIR/n$n.log" &
    supervisors[n]=$!
}

# start NUMBER [SETTING...]: also waits until it is ready, and uses it as the endpoint.
start() {
    launch "$@"
    await "n$1 is ready" test -s "$TMPDIR/ports$1"
    QUORATE_ENDPOINTS=$(address "$1" client)
    export QUORATE_ENDPOINTS
}

has_started_or_ended() { [ -s "$TMPDIR/ports$1" ] || ! kill -0 "${supervisors[$1]}"; }

# tries NUMBER [SETTING...]: launches the node, and fails if it refuses to start.
tries() {
    launch "$@"
    await "n$1 starts or refuses" has_started_or_ended "$1"
    [ ! -s "$TMPDIR/ports$1" ] || return 0
    ends "$1" 8
    return 1
}

# ends NUMBER CODE: waits for the node to exit with that code.
ends() {
    local code
    wait "${supervisors[$1]}" 2>/dev/null
    code=$?
    [ "$code" = "$2" ] || fail "n$1 exits with $code instead of $2: $(tail -n 5 "$TMPDIR/n$1.log")"
    unset "supervisors[$1]"
}

stop() {
    kill "${supervisors[$1]}"
    ends "$1" 0
}

# pid_of NUMBER PROCESS: the process id in the lock file of that process's directory.
pid_of() {
    local folder=$TMPDIR/n$1
    [ "$2" = 1 ] || folder+=/$2
    head -n 1 "$folder/lock"
}

# rows COUNT PATTERN: so many rows of the status match.
rows() { [ "$("$QUORATE_BIN/quorate" cluster status | grep -cE "$2")" = "$1" ]; }

# logged NUMBER WORDS
logged() { grep -qF -- "$2" "$TMPDIR/n$1.log"; }

supervisors_end() {
    [ "${#supervisors[@]}" = 0 ] || kill -KILL "${supervisors[@]}" 2>/dev/null
    wait 2>/dev/null
}
trap supervisors_end EXIT
