#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A line of `quorate shell` does what it shows or is refused, and a script shares its connections:
# see shell_input.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1
export PATH=$QUORATE_BIN:$PATH QUORATE_HISTORY=/dev/null QUORATE_NODE_STEP_ASIDE=no \
    QUORATE_CLI_TIMEOUT=${QUORATE_CLI_TIMEOUT:-30s}

start() { node_start "$1" quorate-node --secrets "s/n$1" --bootstrap n1,n2,n3 8>&- 9<&-; }

script_start() {
    quorate shell "$@" <lines >replies 2>errors &
    node_pids[9]=$!
    exec 8>lines 9<replies
}

script_end() {
    exec 8>&-
    wait "${node_pids[9]}" || fail "the script exits with $?: $(cat errors)"
    node_pids[9]=
    exec 9<&-
}

# feeds LINE...: waits until the script has run them.
feeds() {
    local line
    printf '%s\n' "$@" '\help' >&8
    while read -r line <&9; do
        [[ $line != '\quit'* ]] || return 0
    done
    fail "the script has ended at or after '$1': $(cat errors)"
    exit 1
}

says 0 secrets s n{1,2,3}=127.0.0.1
start 1 && start 2 && start 3
export QUORATE_SECRETS=s/admin
soon 0 cluster status
quorate user add ann <<<secret || exit 1
soon 0 user grant ann admin --all
QUORATE_SECRETS=s/n1 says 7 shell
has 'quorate: shell: authentication required'
export QUORATE_SECRETS=s/n1 QUORATE_USER=ann QUORATE_PASSWORD=secret
soon 0 put ready 1 -w all
python3 "$root/tests/system/client/shell_input.py" || fail shell_input.py

# ---- a script with one endpoint outlives every node

mkfifo lines replies
script_start -e "127.0.0.1:${node_clients[1]}"
feeds '# nothing'
for n in 1 2 3; do
    kill -KILL "${node_pids[n]}"
    wait "${node_pids[n]}" 2>/dev/null
    feeds 'get ready' "put crash$n-"{1..10}' v' "get crash$n-"{1..10}
    start "$n"
    soon 0 cluster status
done
feeds 'put before'{1..20}' v'
node_stop 1 2 3
start 1 && start 2 && start 3
soon 0 cluster status
feeds 'put after'{1..20}' v -w all'
kill -STOP "${node_pids[1]}"
feeds 'get after'{1..20}
kill -CONT "${node_pids[1]}"
script_end

# ---- writes outlive the stall of another node, and one of the endpoint while the script waits

for n in 3 1; do
    soon 0 cluster status
    script_start -e "127.0.0.1:${node_clients[1]}"
    feeds "put calm$n-"{1..20}' v'
    kill -STOP "${node_pids[n]}"
    sleep 0.1
    feeds "put stall$n-"{1..20}' v'
    kill -CONT "${node_pids[n]}"
    script_end
done

# ---- Ctrl-C ends a command that waits

soon 0 cluster status
script_start
feeds 'get ready'
mkfifo value
echo 'put waiting @value' >&8
exec 7>value # returns once the command has opened it
kill -INT "${node_pids[9]}"
wait "${node_pids[9]}"
[ $? = 130 ] || fail "the exit code after Ctrl-C is not 130: $(cat errors)"
out=$(cat errors)
has 'line 3: interrupted; any write'
node_pids[9]=
exec 7>&- 8>&- 9<&-

# ---- the endpoint returns with a new cluster, as a development node does

node_stop 1 2 3
unset QUORATE_SECRETS QUORATE_USER
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
for round in 1 2; do
    node_start 1 quorate-node --data "dev$round" --bootstrap n1 --bootstrap-replicas 1 8>&- 9<&-
    soon 0 put ready 1
    [ "$round" = 2 ] || script_start
    feeds 'put a 1' 'get a'
    node_stop 1
done
script_end
[ "$failures" = 0 ]
