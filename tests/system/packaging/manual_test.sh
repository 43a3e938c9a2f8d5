#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Runs the commands of the README and the guides. Each page gets its own shell,
# directory, network namespace and process namespace, so it can use fixed ports.
#
# In a ```console block, a line that starts with "$ " is a command. It must exit with 0, or with N if it
# ends in "# exit code N". The lines below it must appear in its output; order, numbers, units, IDs
# and spacing may differ, and "..." stands for omitted lines or columns. A comment <!-- test: COMMAND --> prepares
# what the page assumes. A ```demo block is a script for `quorate demo`, and a ```quorate block for `quorate shell`.
#
#     manual_test.sh [PAGE...]
set -u
self=$(realpath "$0")
cd "$(dirname "$0")/../../.." || exit 1
isolate=(unshare --map-root-user --net --pid --fork --kill-child --mount-proc)

# ---- for the pages ---------------------------------------------------------------------------------

eventually() {
    local deadline=$((SECONDS + 90))
    until eval "$*"; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.2
    done
}

# Until nodes 1 to 3 see node 4.
until_joined() {
    quorate-members --wait 4 --timeout 1m 127.0.0.1:742{1,2,3}
}

until_dead() {
    eventually "quorate-members --all 127.0.0.1:7421 | grep -E '^$1 +[^ ]+ +dead '"
}

node_start() {
    quorate-node --data "n$1" --name "n$1" --listen "127.0.0.1:741$1" --gossip "127.0.0.1:742$1" \
        --join 127.0.0.1:7421 "${@:2}" 2>>"n$1.log" &
}

# The cluster of the tutorial, as jobs 1 to 3.
cluster_start() {
    node_start 1
    node_start 2
    node_start 3
    export QUORATE_ENDPOINTS=127.0.0.1:7411,127.0.0.1:7412,127.0.0.1:7413
    quorate-members --wait 3 --timeout 1m 127.0.0.1:742{1,2,3} &&
        quorate cluster init --nodes 3 && eventually quorate cluster status
}

# Leaves one replica of each shard, backs up some keys, and replaces n4, which was started last.
shards_lose() {
    quorate cluster plan remove n3 --dead && quorate cluster plan copies 1 &&
        quorate cluster plan commit --wait && seq -f $'%g\tvalue' 99 | quorate load - &&
        quorate backup backups || return
    kill -KILL $!
    wait $!
    rm -r n4 && until_dead n4 || return
    node_start 4 --replace n4
    eventually "quorate cluster status | grep 'lost:'"
}

# ---- one page --------------------------------------------------------------------------------------

# Prints the steps of a page, each as its kind (setup, command, output or demo) and its text.
steps_of() {
    awk '{ sub(/^ +/, "") }
         /^```/ && demo { print "command quorate " demo " <demo.txt && rm demo.txt" }
         /^```/ { console = $0 == "```console"; demo = $0 == "```demo" ? "demo" : $0 == "```quorate" ? "shell" : ""; next }
         demo { print "demo", $0 }
         sub(/^<!-- test: /, "") { sub(/ -->$/, ""); print "setup", $0; next }
         console && sub(/^\$ /, "") { print "command", $0; next }
         console && NF && $0 != "..." { print "output", $0 }' "$1"
}

# Removes from each line what differs between two runs.
shape() {
    tr -d '\r' | sed -E 's/[A-Za-z0-9_-]{20,}/0/g; s/[[:alnum:].:-]*[0-9][[:alnum:].:-]*/0/g
                         s/0 ([KMG]?i?B|[mu]?s)\b/0/g; s/ +/ /g; s/^ | $//g'
}

has_line() {
    if [[ $1 == *'  ...' ]]; then
        shape <output | grep -qFe "$(shape <<<"${1%...}")"
    else
        shape <output | grep -qxFe "$(shape <<<"$1")"
    fi
}

stop() {
    echo "$page: $1"
    exit 1
}

# The tools print more on a terminal than in a pipe, so they get one. A token that the page quotes
# stands for the one that the last get printed, and the options of a recovery for those that
# accept-loss printed.
command_run() {
    local command=$1 wanted=0 code
    [[ $command =~ \#\ exit\ code\ ([0-9]+)$ ]] && wanted=${BASH_REMATCH[1]}
    [[ $command =~ --(context|if)\ ([A-Za-z0-9_-]+) ]] && command=${command/"${BASH_REMATCH[2]}"/$token}
    [[ $command =~ --(confirm|shards\ [-,0-9]+\ --at)\ .* ]] &&
        command=${command/"${BASH_REMATCH[0]}"/$(tr -d '\r' <recovery | grep -oEe "${BASH_REMATCH[0]%% *} .*")}
    if [[ $command == quorate* && $command != *'&' ]]; then
        script --quiet --return --command "$command" /dev/null >output 2>&1
    else
        eval "$command" >output 2>&1
    fi
    code=$?
    [ "$code" = "$wanted" ] || stop "exit code $code, expected $wanted"
    [[ $command != *accept-loss* ]] || cp output recovery
    [[ $command != 'quorate get'* ]] || token=$(tr -d '\r' <output | awk '$1 == "token" { print $2 }')
}

page_run() {
    local page=$1 steps step kind text token=''
    mapfile -t steps < <(steps_of "$page")
    # A busy machine must not add a slow-node warning to a quoted status line.
    [[ ! ${steps[*]} =~ output\ (healthy|degraded): ]] || export QUORATE_NODE_STEP_ASIDE=no
    mkdir "${TMPDIR:?}/${page##*/}" && cd "$TMPDIR/${page##*/}" && ip link set lo up || exit 1
    export PATH=$TMPDIR/bin:${QUORATE_BIN:?}:$PATH NO_COLOR=1 SHELL=$BASH
    for step in "${steps[@]}"; do
        kind=${step%% *} text=${step#* }
        [ "$kind" = output ] || echo "$text" >>commands
        case $kind in
        setup) eval "$text" >output 2>&1 || stop 'failed' ;;
        command) command_run "$text" ;;
        demo) printf '%s\n' "$text" >>demo.txt ;;
        output) has_line "$text" || stop "no line: $text" ;;
        esac
    done
}

if [ "${1:-}" = --isolated ]; then
    page_run "$2" </dev/null
    exit
fi

# ---- all pages -------------------------------------------------------------------------------------

# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need ip script unshare
"${isolate[@]}" true || {
    echo 'namespaces cannot be created here'
    exit 77
}
# Some thirty nodes start at once, so they get small files.
mkdir "${TMPDIR:?}/bin"
printf '#!/bin/sh\nexec "%s" --memory 32M --log-segment 256K "$@"\n' "${QUORATE_BIN:?}/quorate-node" \
    >"$TMPDIR/bin/quorate-node"
chmod +x "$TMPDIR/bin/quorate-node"
pages=("$@")
[ $# -gt 0 ] || pages=(README.md docs/guide/*.md docs/reference/study.md)
[ -z "${PLAIN:-}" ] || pages=(README.md docs/guide/{start,concepts}.md)
pids=()
for page in "${pages[@]}"; do
    timeout --signal KILL 600 "${isolate[@]}" "$self" --isolated "$page" &
    pids+=($!)
done
failures=0
for i in "${!pids[@]}"; do
    wait "${pids[i]}" && continue
    echo "FAIL: ${pages[i]}: $(tail -n 1 "$TMPDIR/${pages[i]##*/}/commands")"
    tail -n 12 "$TMPDIR/${pages[i]##*/}"/{output,*.log}
    failures=$((failures + 1))
done
[ "$failures" = 0 ]
