#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# One node with one copy of 16 shards becomes nine with three copies of 1,024, and three again, while
# keys are written and read at quorum all the time. No request fails, no read is wrong, and nobody keeps
# what others own.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/changes.sh
. tests/lib/changes.sh

SAYS_SECONDS=300
started=$SECONDS
keys=5501 # 5,000 of a file, 500 of the traffic, and the plan that was staged last

step() {
    plan_done "$@"
    echo "$((SECONDS - started)) s: $*"
}

# have COPIES NAME...: these nodes hold so many copies of keys in all, soon: shards that have doubled are
# counted one after another.
have() {
    local wanted=$1 sum name
    shift
    for _ in $(seq 300); do
        sum=0
        for name in "$@"; do
            sum=$((sum + $(holds "$name")))
        done
        [ "$sum" = "$wanted" ] && return 0
        sleep 0.1
    done
    fail "$* hold $sum copies in place of $wanted"
}

begin 1
for i in {2..9}; do
    node_join "n$i"
done
traffic_begin
for i in {2..8}; do
    says 0 cluster plan join "n$i"
done
step join n9
step copies 3
for _ in 32 64 128 256 512 1024; do
    step double
done
soon 0 cluster status
has '1024 shards'
have $((3 * keys)) n{1..9}
for i in {4..8}; do
    says 0 cluster plan leave "n$i"
done
step leave n9
traffic_end 'from one to nine and back to three'

have $((3 * keys)) n1 n2 n3
have 0 n{4..9}
says 0 verify --wait 60s
has 'all equal'
all_end
[ "$failures" -eq 0 ] || exit 1
