#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `quorate shell` on an 80-column pseudo-terminal and in scripts, against three nodes with TLS and users.
# shellcheck disable=SC2016
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need script
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1
export PATH=$QUORATE_BIN:$PATH QUORATE_HISTORY=$PWD/history TERM=vt100 SHELL=$BASH NO_COLOR=1 \
    QUORATE_NODE_STEP_ASIDE=no
ldd "$QUORATE_BIN/quorate" | grep -q libedit || {
    echo 'quorate was built without libedit'
    exit 77
}

lacks() { [[ $out != *"$1"* ]] || fail "'$1' in: $out"; }

# runs CODE LINE...: a script, as the admin.
runs() {
    out=$(printf '%b\n' "${@:2}" | quorate shell --timeout 30s 2>&1)
    [ $? = "$1" ] || fail "${*:2}: the exit code is not $1: $out"
}

# presses KEYS PATTERN: waits until the new output, which is then in $out, matches the pattern.
presses() {
    local deadline=$((SECONDS + 90))
    printf '%s' "$1" >&8
    out=
    # shellcheck disable=SC2053
    until [[ $out == *$2 ]]; do
        ((SECONDS < deadline)) || { fail "$1: no '$2' in: $out" && exit 1; }
        IFS= read -r -N 1 -t 1 -u 9 && out+=${REPLY/$'\r'/}
    done
}

enters() { presses "$1"$'\r' $'\nquorate*> '; }

# completes KEYS TEXT: Tab adds the text. It completes only if no further key follows at once.
completes() { presses "$1"$'\t' "$2"; }

# The shell gets one endpoint, and a directory without a client certificate.
shell_open() {
    env -u QUORATE_SECRETS script -qec "stty cols 80 rows 24; exec quorate shell --secrets s/n1 \
        --user ann --timeout 30s -e 127.0.0.1:${node_clients[1]}" /dev/null <keyboard >screen &
    node_pids[9]=$!
    exec 8>keyboard 9<screen
    presses '' 'Password for ann: '
    enters "$1"
}

shell_close() {
    printf '\4' >&8
    wait "${node_pids[9]}" || fail "the shell exits with $?"
    node_pids[9]=
    exec 8>&- 9<&-
}

start() { node_start "$1" quorate-node --secrets "s/n$1" --bootstrap n1,n2,n3 8>&- 9<&-; }

says 0 secrets s n{1,2,3}=127.0.0.1
start 1 && start 2 && start 3
export QUORATE_SECRETS=s/admin
soon 0 cluster status
lacks RELEASE
quorate user add ann --timeout 30s <<<first-secret || exit 1
soon 0 user grant ann admin --all

# ---- scripts

runs 1 'put a 1' 'get missing' 'put never 1'
runs 0 '! get never' '! put a 2 --context last' 'get a' '! put a 2 -b other --context last'
has 'no context is remembered'
says 2 put a 2 --context last
# A blind put leaves the remembered context alone, and a put with it replaces it.
runs 0 '\\set w all' 'get a' 'put a blind' 'put a 2 --context last' 'put a 3 --context last' \
    'del a --context last' 'get a'
has 'value    blind'
runs 0 'put lock 1 --if-absent' 'get lock --latest' 'put lock 2 --if last' 'del lock --if last'
runs 0 '\\set bucket "my carts" w=1 r all' 'put k v -w 3' 'counter add visits' 'get k' \
    'bucket set empty --strict yes --ttl 1h --max-rate 9' 'dump' '\\unset bucket' '! get k'
has 'w 3, dot'
has 'r 3 (all)'
has '{"bucket":"default","key":"a"'
runs 0 '! \\set r all w wrong' '! \\set node n9' '! \\set r' '\\set node n3' '\\trace on' 'get a'
has 'r 2 (default)'
has 'coordinated by n3'
has ' ms, including the connection'
quorate-node --data other --name n1 --secrets s/n1 --bootstrap n1 --listen 127.0.0.1:0 --peer 127.0.0.1:0 \
    --bootstrap-replicas 1 --gossip 127.0.0.1:0 --port-file other.ports 2>other.log &
node_pids[4]=$!
await_ports other $!
other=$(sed -n s/^client=//p other.ports)
soon 0 put a foreign -e "$other"
runs 0 "get a -e $other" '! put a 4 --context last' 'get a'
has 'belongs to cluster'
has 'value    blind'
node_stop 4
runs 2 'put a -'
runs 2 'put a b\0c'
runs 0 'put "$(touch made) \\"q\\"" "\033[2J\t`x`; '\''"'
says 0 get '$(touch made) "q"' --timeout 30s
[[ $out = $'\033[2J\t`x`; \'' && ! -e made ]] || fail "text has changed: $out"
runs 0 'bucket set gone --ttl 1h' 'bucket set gone --reset' 'bucket list --properties --wait 1m'
out=$(tr -s ' ' <<<"$out")
has $'\nempty 0 0 B siblings - - - - yes 1h 9/s\nmy carts 1'
lacks $'\ngone'
[ ! -e history ] || fail 'a script has a history'

# ---- a terminal

mkfifo keyboard screen
shell_open first-secret
presses $'c\t' 'cert  cluster  compact  counter*> c'
completes l 'uster '
completes st 'atus '
enters ''
has 'FREE  RELEASE'
enters 'members -t 30s'
has "127.0.0.1:${node_gossips[3]}"
completes ge 't '
completes 'k --buc' 'ket '
completes my '? carts '
enters ''
has 'value    v'
presses "\\" '?'
completes se 't '
completes 'r a' 'll '
enters 'w all'
has 'quorate r=all w=all> '
enters 'put cart book'
enters 'put cart lamp'
enters 'get cart'
has '2 siblings: resolve them with  put KEY VALUE --context last'
enters "put cart 'book, lamp' --context last"
enters 'get cart'
has 'value    book, lamp'
has 'r 3 (all)'
enters $'get \'$(touch made) "q"\''
lacks $'\033[2J'
enters 'bucket set $redis.0 --ttl 1h'
has 'expires as a whole'
lacks conflict

presses $'watch cart --from snapshot\r' 'book, lamp'
presses $'\3' 'interrupted*> '
lacks 'any write'
presses 'del cart' 'del cart'
presses $'\3' '> '
presses $'user password ann\r' 'for ann: '
presses $'\3' 'interrupted*> '
presses $'user password ann\r' 'for ann: '
presses $'second-secret\r' 'for ann: '
enters second-secret
for line in first-secret 'user add bob my-secret' 'ping --password my-secret' 'members --key=my-secret' \
    ' put token my-secret'; do
    enters "$line"
done

kill -KILL "${node_pids[1]}"
wait "${node_pids[1]}" 2>/dev/null
enters 'get cart'
has 'exit code'
enters '\unset'
enters 'put cart pen --context last'
has '2 acknowledgements'
enters ping
has 'exit code 5'
start 1
soon 0 cluster status
enters 'get cart -r all'
has 'value    pen'
shell_close

! grep secret history || fail 'the history has a secret'
[ "$(stat -c %a history)" = 600 ] || fail 'others can read the history'
shell_open second-secret
enters $'\033[A'
has 'value    pen'
shell_close
[ "$failures" = 0 ]
