#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The manual's blocks delete or overwrite nothing after a step has failed. The nodes are real, and
# a stand-in for kubectl runs their commands.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need jq
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}

quorate() {
    echo "ran quorate $*" >&2
    [[ $* != *"$failing"* ]] || return 1
    # An aborted leave ends with exit code 0, and the node is still a member.
    [[ $failing != abort || $* != *commit* ]] || set -- cluster plan abort
    "$QUORATE_BIN/quorate" "$@"
}

kubectl() {
    echo "ran kubectl $*" >&2
    if [ "$1" = exec ]; then quorate "${@:5}"; else [ "$1" != "$failing" ]; fi
}

# guarded PAGE STEP FAILURE...: the block reaches its STEP only without these failures.
guarded() {
    local block failing work pod
    block=$(awk -v RS='```[a-z]*' -v step="$2" 'NR % 2 == 0 && index($0, step)' "$1" | sed 's/^\$ //; /^cd /d')
    for pod in 0 1 2 3; do block=${block//quorate-$pod/n$((pod + 1))}; done
    for failing in "${@:3}" nothing; do
        soon 0 cluster status
        work=$(mktemp -d)
        out=$(cd "$work" && eval "$block" 2>&1)
        if [ "$failing" = nothing ]; then
            has "ran $2"
        elif [[ $out = *"ran $2"* ]]; then
            fail "$1: '$2' runs despite '$failing': $out"
        fi
        # The node has left, although the block could not confirm it.
        [ "$failing" != json ] || { soon 0 cluster plan join n4 && says 0 cluster plan commit --wait; }
    done
}

for node in 1 2 3 4; do node_start "$node" "$QUORATE_BIN/quorate-node" --memory 32M --log-segment 256K; done
soon 0 cluster init --nodes 4 --shards 8
guarded docs/guide/backup.md 'quorate load' dump
guarded deploy/README.md 'kubectl delete -f' config wait status
guarded deploy/README.md 'kubectl delete pvc' leave abort json
SOON_HAS="n4 *(not in the topology)" soon 0 cluster status
[ "$failures" = 0 ]
