# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Three nodes, each of a program of its own, for scripts, to be sourced after says.sh: they keep their
# ports and their data (folders n1 n2 n3 of TMPDIR) when another program takes over. They end with the
# script. node_count=4 reserves ports for a fourth. With node_secrets, a folder of `quorate secrets`, the
# nodes form a secure cluster by themselves.

node_pids=() node_clients=() node_peers=() node_gossips=()

# node_start NUMBER PROGRAM [SETTING...]
node_start() {
    local n=$1 program=$2 join=() other
    shift 2
    for other in 1 2 3; do
        [ "$other" = "$n" ] || join+=(--join "127.0.0.1:${node_gossips[other]}")
    done
    [ -z "${node_secrets:-}" ] || set -- --secrets "$node_secrets/n$n" --bootstrap n1,n2,n3 --bootstrap-shards 16 "$@"
    rm -f "$TMPDIR/ports$n"
    "$program" --data "$TMPDIR/n$n" --name "n$n" --listen "127.0.0.1:${node_clients[n]}" \
        --peer "127.0.0.1:${node_peers[n]}" --gossip "127.0.0.1:${node_gossips[n]}" "${join[@]}" \
        --gossip-profile local --port-file "$TMPDIR/ports$n" "$@" 2>>"$TMPDIR/n$n.log" &
    node_pids[n]=$!
}

# node_ready NUMBER...: they listen.
node_ready() {
    local n i
    for n in "$@"; do
        for ((i = 0; i < 600; i++)); do
            [ -s "$TMPDIR/ports$n" ] && continue 2
            kill -0 "${node_pids[n]}" 2>/dev/null || break
            sleep 0.05
        done
        fail "n$n does not start: $(tail -n 3 "$TMPDIR/n$n.log")"
        return 1
    done
}

# nodes_found SHARDS: the three, which were started, become a cluster; else that is the end of the script.
nodes_found() {
    local i
    node_ready 1 2 3 || exit 1
    for ((i = 0; i < 100; i++)); do
        timeout 20 "$QUORATE_BIN/quorate" cluster init --nodes 3 --shards "$1" >"$TMPDIR/init" 2>&1 &&
            return
        sleep 0.1
    done
    fail "cluster init: $(cat "$TMPDIR/init")"
    exit 1
}

# Waits until the nodes have raised the format of their topology. A healthy status means that every member has
# the new epoch.
nodes_finalized() {
    SOON_HAS='"finalized":true,"format":7' soon 0 cluster status --format json
}

# node_stop NUMBER...: SIGTERM; each must end with 0.
node_stop() {
    local n
    for n in "$@"; do
        kill "${node_pids[n]}"
    done
    for n in "$@"; do
        wait "${node_pids[n]}" || fail "n$n ends with $?: $(tail -n 3 "$TMPDIR/n$n.log")"
        node_pids[n]=
    done
}

# nodes_restart PROGRAM NUMBER...: stops all of these nodes, and then starts the program on their data.
nodes_restart() {
    local n
    node_stop "${@:2}"
    for n in "${@:2}"; do
        node_start "$n" "$1"
    done
    node_ready "${@:2}" || exit 1
}

nodes_end() {
    local pid
    for pid in "${node_pids[@]}"; do
        [ -z "$pid" ] || kill -KILL "$pid" 2>/dev/null
    done
    wait 2>/dev/null
}
trap nodes_end EXIT

for node_number in $(seq "${node_count:-3}"); do
    for node_kind in node_clients node_peers node_gossips; do
        node_port=$("${QUORATE_BIN:?}/../tests/system/free_port_main") || {
            echo 'there is no free port'
            exit 1
        }
        declare "$node_kind[$node_number]=$node_port"
    done
done
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]},127.0.0.1:${node_clients[2]},127.0.0.1:${node_clients[3]}
