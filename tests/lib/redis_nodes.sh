# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Starts a cluster of three nodes that serve Redis clients at redis_urls, and waits until each runs
# scripts. To be sourced after says.sh. They read the settings in $TMPDIR/node.conf.

# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh

redis_urls=()
touch "$TMPDIR/node.conf"
for n in 1 2 3; do
    port=$("$QUORATE_BIN/../tests/system/free_port_main")
    redis_urls[n]=redis://127.0.0.1:$port
    node_start $n "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:$port" --config "$TMPDIR/node.conf"
done
nodes_found 16
soon 0 verify --wait 1m
for url in "${redis_urls[@]}"; do
    deadline=$((SECONDS + 60))
    while [ -n "$(redis_says "${url##*:}" 'EVAL "return 1" 1 k' 1)" ] && ((SECONDS < deadline)); do
        sleep 0.1
    done
done
