#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# SIGHUP ends no node, whatever stage it is at: without keys of gossip it does nothing, with them it
# reads them again, and the log says which. What rotates logs sends it to each daemon.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1

# until_logged WORDS: the node's log says them, within ten seconds.
until_logged() {
    for _ in $(seq 200); do
        grep -sqF -- "$1" node.log && return 0
        sleep 0.05
    done
    fail "no '$1' in the log: $(cat node.log)"
}

# hung_up NAME SAID [SETTING...]
hung_up() {
    local name=$1 said=$2 node
    shift 2
    rm -f node.ports
    "$QUORATE_BIN/quorate-node" --data "$name" --listen 127.0.0.1:0 --gossip 127.0.0.1:0 \
        --port-file node.ports "$@" 2>node.log &
    node=$!
    await_ports node "$node"
    until_logged 'no cluster yet'
    kill -HUP "$node"
    until_logged "$said"
    kill -HUP "$node"
    says 0 ping -e "$(sed -n 's/^client=//p' node.ports)"
    kill -TERM "$node"
    wait "$node" || fail "$name ends with $?: $(tail -n 3 node.log)"
}

hung_up plain 'SIGHUP: no keys or certificates to reload'
head -c 32 /dev/urandom | base64 >keys
chmod 600 keys
hung_up sealed 'SIGHUP: loaded 1 gossip keys' --gossip-key keys
[ "$failures" = 0 ]
