#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The processor time of three nodes for a page of ten members, from a sorted set of a thousand and
# from one of LARGE (1000000), before and after POPS (100000) single pops. Each page is measured
# after an idle period, and again after the data files have been read into the page cache.
#
# Ranks are measured in the same way, and POPS=0 measures only them. Sixteen clients also use the
# large set as a leaderboard, before and after its leader is killed. Any failure fails the script.
#
# If PREVIOUS names the folder with the programs of release 0.6, it only compares ZRANK to ZSCORE
# within a script, in both releases, among LARGE (100000) members. A ratio above 2 fails the script.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

sets=()
for folder in "${PREVIOUS:-$bench_bin}" "$bench_bin"; do
    bench_bin=$folder cluster_start "sorted-${#sets[@]}" 3 --redis 127.0.0.1:0 --durability interval=1000 \
        --memory "${MEMORY:-1G}"
    sets+=("$(sed -n 's/^redis=.*://p' "$cluster_dir"/n?.ports | paste -sd,) ${cluster_pids[*]}")
done
bench_machine
if [ "${PREVIOUS:-}" ]; then
    python3 tests/bench/sorted.py "${LARGE:-100000}" scripts "${sets[@]}"
else
    python3 tests/bench/sorted.py "${LARGE:-1000000}" "${POPS:-100000}" "${sets[@]}"
fi
