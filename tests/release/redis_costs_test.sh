#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The syncs and CPU time of Redis scripts and blocks, and plain writes without a majority, on three
# and on five real nodes. Prints each figure beside its limit. Needs root.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
/usr/bin/python3 -c 'import redis' 2>/dev/null ||
    net_skip 'needs python3-redis (make release-check installs it)'
net_begin 5 c
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$TMPDIR/slow_disk.so" tests/bench/slow_disk.c || exit 1
bad=0
for nodes in ${NODES:-3 5}; do
    net_in c /usr/bin/python3 -B tests/release/redis_costs.py "$net_prefix" "$nodes" || bad=1
done
[ $bad = 0 ]
