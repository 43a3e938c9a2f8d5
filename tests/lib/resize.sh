# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# A large cluster and one spare node, for scripts, to be sourced. SHAPE=6x16 gives the nodes and the
# processes of each, and SHARDS=1024 the shards.

# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
need curl

if [[ ! ${SHAPE:=6x16} =~ ^([3-9]|[1-9][0-9]+)x([1-9][0-9]*)$ ]]; then
    echo "SHAPE=$SHAPE: expected NODESxPROCESSES with at least three nodes, such as 6x16" >&2
    exit 2
fi
nodes=${BASH_REMATCH[1]} processes=${BASH_REMATCH[2]}
spare=$((nodes + 1))
SAYS_SECONDS=900

large_start() { start "$1" --processes "$processes" --memory $((32 * processes))M --gossip-profile lan; }

large_begin() {
    local n
    for ((n = 1; n <= nodes; n++)); do
        large_start "$n"
    done
    soon 0 cluster init --nodes "$nodes" --shards "${SHARDS:=1024}" --if-absent --timeout 20s
    soon 0 cluster status --timeout 20s
    large_start "$spare"
    QUORATE_ENDPOINTS=$(address 1 client)
    await 'n1 sees all processes' sees_all
}

status_json() { "$QUORATE_BIN/quorate" cluster status --format json --timeout 20s; }

sees_all() { [ "$(status_json | grep -o "\"name\":\"n${spare}[.\"][0-9]*" | sort -u | wc -l)" = "$processes" ]; }

# The oldest one among the processes of n1.
epoch() {
    curl -sS --max-time 60 "http://$(address 1 http)/metrics" |
        awk '/^quorate_epoch[{ ]/ { print $2 }' | sort -n | head -n 1
}

stage() { soon 0 cluster plan "$@" --timeout 20s; }

# On an overloaded machine, a commit can time out and still take effect.
is_committed() { "$QUORATE_BIN/quorate" cluster plan commit --timeout 20s || is_past "$1"; }

is_past() { [ "$(epoch)" -gt "$1" ]; }

# commit EPOCH: carries out the plan that was staged in this epoch, or ends the script.
commit() {
    await 'the plan is committed' is_committed "$1"
    await 'n1 has the plan' is_past "$1"
    says 0 cluster plan show --wait --timeout 20s
    [ "$failures" = 0 ] || exit 1
}
