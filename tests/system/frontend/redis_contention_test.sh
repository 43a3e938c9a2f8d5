#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# 64 clients with blocks on the same few keys all make progress, also through a pause and a kill.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

python3 -B tests/system/frontend/redis_contention.py "${node_pids[3]}" "${redis_urls[@]}" || fail 'see above'
kill -KILL "${node_pids[3]}" 2>/dev/null
wait "${node_pids[3]}" 2>/dev/null
node_pids[3]=
node_stop 1 2
[ "$failures" = 0 ]
