#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Conditional Redis commands on a string that exceeds a program's usual size and a script's steps.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-cli
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

size=42000000
port=$("$QUORATE_BIN/../tests/system/free_port_main")

# expect REPLY COMMAND...: the argument VALUE stands for a string of that size.
expect() {
    local want=$1 got options=()
    shift
    [[ $* == *VALUE* ]] && options=(-X VALUE)
    got=$(head -c "$size" /dev/zero | redis-cli -h 127.0.0.1 -p "$port" "${options[@]}" "$@")
    [ "$got" = "$want" ] || fail "$*: $got"
}

node_start 1 "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:$port" --value-max 64M --buffers-max 1G
node_ready 1 || exit 1
soon 0 cluster init --nodes 1 --shards 1 --replicas 1 --if-absent
soon 0 verify --wait 1m

expect '' set k VALUE xx
expect OK set k VALUE keepttl
expect $((size + 1)) append k x
node_stop 1
[ "$failures" = 0 ]
