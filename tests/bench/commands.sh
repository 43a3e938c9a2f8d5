#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The processor time of three nodes for Redis commands on large keys. Each part has a new cluster:
#
#   table     every command on a key of SIZE (2000) entries, and on one ten times as large
#   small     small answers from sets of a thousand members and of LARGE (100000)
#   delete    DEL of LARGE members, with the background work that follows
#   listing   SCAN, KEYS and DBSIZE, beside fields and beside another database
#   expired   a key that is used again after 30,000 members have expired, with one node down
#   pipelines 2, 20 and 1,000 keys with and without MULTI, in wall-clock time
#
#   PARTS='small delete' LARGE=1000000 tests/bench/commands.sh
#
# QUORATE_BIN can name the programs of release 0.5. QUIET (35) is the number of idle seconds after
# which the nodes' checkpoints count as finished.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

bench_machine
cluster_init=(--shards 64)
for part in ${PARTS:-table small delete listing expired pipelines}; do
    cluster_start "$part" 3 --redis 127.0.0.1:0 --memory 128M
    ports=$(sed -n 's/^redis=.*://p' "$cluster_dir"/n?.ports)
    python3 tests/bench/commands.py "$part" "$ports" "${cluster_pids[*]}" || exit 1
    cluster_stop
done
