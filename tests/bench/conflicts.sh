#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Repeats the default `quorate-sim conflicts`, and the stale reads of `cluster --route client`, with
# Python clients on five real nodes. Needs root, and takes about six minutes. The machine must be
# idle, because latency adds to the think time.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
export QUORATE_BIN=${QUORATE_BIN:-build/release/bin} PYTHONPATH=client/python
export QUORATE_ENDPOINTS=10.77.0.1,10.77.0.2,10.77.0.3,10.77.0.4,10.77.0.5
TMPDIR=$(mktemp -d)
trap 'set +e; net_end; rm -r "$TMPDIR"' EXIT

# measure MODE STRATEGY: the clients print "cut" and "heal" when the network must change.
measure() {
    net_wait 'a healthy cluster' 120 net_in b "$QUORATE_BIN/quorate" cluster status
    net_in b setsid -w python3 -u tests/bench/conflicts.py "$@" "/run/netns/${net_prefix}a" |
        while IFS= read -r line; do
            case $1/$line in
            partitioned/cut) net_move b1 1 2 a ;;
            partitioned/heal) net_move b0 1 2 a ;;
            stale/cut)
                for pair in {1,2}{3,4,5} {3,4,5}{1,2}; do net_drop "${pair:0:1}" to "10.77.0.${pair:1}"; done
                ;;
            */cut | */heal) ;;
            *) echo "$1 $line" ;;
            esac
        done
}

set -o pipefail
net_begin 5 a b
for node in 1 2 3 4 5; do net_node "$node"; done
net_wait 'the cluster' 120 net_in b "$QUORATE_BIN/quorate" cluster init --nodes 5 --shards 64
for strategy in lww union set cas; do
    measure healthy $strategy
    measure partitioned $strategy
done
measure stale none
