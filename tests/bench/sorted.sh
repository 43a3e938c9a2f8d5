#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The processor time of three nodes for a page of ten members, from a sorted set of a thousand and
# from one of LARGE (1000000), before and after POPS (100000) single pops. Each page is measured
# after an idle period, and again after the data files have been read into the page cache.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

sets=()
for name in small large; do
    cluster_start "sorted-$name" 3 --redis 127.0.0.1:0 --durability interval=1000
    sets+=("$(sed -n 's/^redis=.*://p' "$cluster_dir/n1.ports") ${cluster_pids[*]}")
done
bench_machine
python3 tests/bench/sorted.py "${LARGE:-1000000}" "${POPS:-100000}" "${sets[@]}"
