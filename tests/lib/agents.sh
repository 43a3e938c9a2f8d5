# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Long-lived programs that use the C, Python and Node.js clients. Source this after says.sh, at the top
# of the repository. An agent answers each command with one line: "ok", a result, or an error.
#
#   use BUCKET N       writes N keys of many lengths and reads them back
#   routes             ADDRESS=COORDINATOR for each request of the last `use`
#   where KEY          the coordinator of a read at the level local
#   lock KEY TTL WAIT  the fencing token. The lease is renewed in the background. Times are in ms.
#   lease              held, lost (the client has reported that) or ended
#   release
#   shards BUCKET      not in C: compares the client's shard for many keys with the node's
#   watch BUCKET       not in C: reads one page of the change feed
#
# With AGENT_PINNED set, an agent uses only its endpoints.

agent_root=$PWD
declare -A agent_inputs agent_outputs agent_pids
languages=(c)
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null && languages+=(python)
command -v node >/dev/null && languages+=(node)
[ "${#languages[@]}" = 3 ] || echo "skipped: all clients except ${languages[*]}"

# eventually COMMAND...
eventually() {
    local deadline=$((SECONDS + 60))
    until "$@"; do
        ((SECONDS < deadline)) || { fail "never true: $*" && exit 1; }
        sleep 0.02
    done
}

# each_language COMMAND...: runs COMMAND... LANGUAGE for all languages at the same time.
each_language() {
    local language pid pids=() before=${failures:?}
    for language in "${languages[@]}"; do
        { "$@" "$language"; [ "$failures" = "$before" ]; } &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do
        wait "$pid" || fail "$*"
    done
}

# agents_start ENDPOINTS: starts an agent for each language, in place of the running ones.
agents_start() {
    local language program pipe input output folder=$agent_root/tests/system/client
    agents_stop
    for language in "${languages[@]}"; do
        case $language in
        c) program=("$QUORATE_BIN/../tests/system/agent_main") ;;
        python) program=(python3 -B "$folder/agent.py") ;;
        node) program=(node "$folder/agent.js") ;;
        esac
        pipe=$(mktemp -d)
        mkfifo "$pipe/in" "$pipe/out"
        PYTHONPATH=$agent_root/client/python "${program[@]}" "$1" <"$pipe/in" >"$pipe/out" &
        agent_pids[$language]=$!
        disown
        exec {input}>"$pipe/in" {output}<"$pipe/out"
        agent_inputs[$language]=$input agent_outputs[$language]=$output
    done
}

agents_stop() {
    kill "${agent_pids[@]}" 2>/dev/null
    agent_pids=()
}

# agent LANGUAGE COMMAND...: the answer is in $out.
agent() {
    echo "${*:2}" >&"${agent_inputs[$1]}"
    read -r -t 120 -u "${agent_outputs[$1]}" out || out='no answer'
}

# agent_says LANGUAGE PATTERN COMMAND...
agent_says() {
    agent "$1" "${@:3}"
    # shellcheck disable=SC2053
    [[ $out == $2 ]] && return
    fail "$1: ${*:3}: '$out' instead of '$2'"
    return 1
}
