# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Clusters of one node beside that of nodes.sh, which must be sourced first and also ends them.

# solo_start NAME [SETTING...]: sets `solo` to the endpoint of a new, empty cluster.
solo_start() {
    local name=$1
    shift
    rm -f "$TMPDIR/$name.ports"
    "$QUORATE_BIN/quorate-node" --data "$TMPDIR/$name" --name "$name" --listen 127.0.0.1:0 \
        --peer 127.0.0.1:0 --gossip 127.0.0.1:0 --gossip-profile local --memory 32M \
        --log-segment 256K --port-file "$TMPDIR/$name.ports" "$@" 2>>"$TMPDIR/$name.log" &
    node_pids[10 + ${#node_pids[@]}]=$!
    await_ports "$TMPDIR/$name" $!
    solo=$(sed -n 's/^client=//p' "$TMPDIR/$name.ports")
    soon 0 -e "$solo" cluster init --nodes 1 --replicas 1 --shards 4 --if-absent
}
