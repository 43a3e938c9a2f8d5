#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster that is reachable through one endpoint only, as through a tunnel: at the address that
# its members advertise, a node of another cluster answers. Commands that need every member give the
# right result, and a user without the permission is told so.
set -u
if [ -z "${ONE_ENDPOINT_INSIDE:-}" ]; then
    unshare -n ip link set lo up 2>/dev/null || {
        echo 'ip is not installed, or no network namespace can be made here'
        exit 77
    }
    ONE_ENDPOINT_INSIDE=1 exec unshare -n "$0"
fi
ip link set lo up
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/agents.sh
. tests/lib/agents.sh
clients=$PWD/client
cd "${TMPDIR:?}" || exit 1

# libraries_list WANTED: what the Python and Node.js clients list, or the code of their error.
libraries_list() {
    if python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
        out=$(PYTHONPATH=$clients/python python3 -B -c 'import quorate
try:
    print(*(key.decode() for key in quorate.Client(timeout=30).keys()), sep="\n")
except quorate.Error as error:
    print(error.code)')
        [ "$out" = "$1" ] || fail "Python lists: $out"
    fi
    command -v node >/dev/null || return 0
    out=$(NODE_PATH=$clients node -e '(async () => {
        for await (const key of new (require("node").Client)().keys({ timeout: 30000 }))
            console.log(key);
    })().catch((error) => console.log(error.code));')
    [ "$out" = "$1" ] || fail "Node.js lists: $out"
}

"$QUORATE_BIN/quorate-node" --data n4 --name stranger --listen 127.0.0.1:7400 --gossip 127.0.0.1:0 \
    --peer 127.0.0.1:0 --port-file ports4 2>n4.log &
node_pids[4]=$!
for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node" --advertise 127.0.0.1:7400 \
        --advertise-peer "127.0.0.1:${node_peers[n]}"
done
node_ready 4 || exit 1
says 0 -e 127.0.0.1:7400 cluster init --nodes 1 --replicas 1 --shards 16
says 0 -e 127.0.0.1:7400 put of-the-stranger x
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
nodes_found 16
soon 0 cluster status
[ "$(grep -c 'alive .* 127.0.0.1:7400 ' <<<"$out")" = 3 ] || fail "not the advertised port: $out"

seq -f 'item:%03g	value' 200 >records
says 0 load records
says 0 keys
[ "$out" = "$(cut -f 1 records)" ] || fail "keys: $out"
libraries_list "$(cut -f 1 records)"
"$QUORATE_BIN/quorate" dump --format tsv 2>/dev/null | sort | cmp - records || fail 'dump differs'
says 0 verify --wait 30s
has '16 shards, 3 replicas of each: all equal (200 keys'
says 8 bench write --duration 1s
has 'another node answers at 127.0.0.1:7400'
agents_start "$QUORATE_ENDPOINTS"
for language in "${languages[@]}"; do
    agent_says "$language" ok use routed 20
done
agents_stop
says 0 -e 127.0.0.1:7400 keys -b routed
[ -z "$out" ] || fail "a library wrote to the other cluster: $out"
says 0 -e 127.0.0.1:7400 keys
[ "$out" = of-the-stranger ] || fail "the other cluster was written to: $out"

echo 'long enough' >password
"$QUORATE_BIN/quorate" user add root <password >/dev/null || fail 'user add'
"$QUORATE_BIN/quorate" user add app <password >/dev/null || fail 'user add'
says 0 user grant root admin,read --all
says 0 user grant app read own
says 0 access on
export QUORATE_USER=app QUORATE_PASSWORD_FILE=password
for command in keys dump 'dump -b own' verify; do
    # shellcheck disable=SC2086
    says 7 $command --timeout 30s
    has "${command%% *}: app lacks "
done
libraries_list DENIED
says 0 keys -b own --timeout 30s

export QUORATE_USER=root
node_stop 3
says 3 cluster status --timeout 30s
[ "$(grep ' unreachable$' <<<"$out" | cut -d ' ' -f 1)" = n3 ] || fail "not n3 alone: $out"
says 0 keys --timeout 30s
[ "$out" = "$(cut -f 1 records)" ] || fail "keys without n3: $out"
libraries_list "$(cut -f 1 records)"
[ "$failures" -eq 0 ] || exit 1
