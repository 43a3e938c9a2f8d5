#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What still works in a region that has lost the majority of the cluster, and what says that it does
# not. n1 and n2 are in eu, and the three others in us.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
node_count=5
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")

start_eu() {
    node_start 1 "$QUORATE_BIN/quorate-node" --region eu --http "$http"
    node_start 2 "$QUORATE_BIN/quorate-node" --region eu
    node_ready 1 2
}

# responds PATH STATUS: waits until n1 does.
responds() {
    local deadline=$((SECONDS + 30))
    until [ "$(curl -s -o body -w '%{http_code}' "http://$http$1")" = "$2" ]; do
        ((SECONDS < deadline)) || {
            fail "$1 never responds with $2: $(cat body)"
            return
        }
        sleep 0.2
    done
}

start_eu
for n in 3 4 5; do
    node_start $n "$QUORATE_BIN/quorate-node" --region us
done
soon 0 cluster init --nodes 5 --shards 4 --replicas us=3,eu=2
soon 0 cluster status
says 0 bucket set near -c local
says 0 put -b near k kept --w all
says 0 put -b far k v --w all
says 0 bucket drop empty --yes
soon 0 verify

node_stop 1 2
SOON_HAS='region eu is unreachable' soon 3 bucket drop empty --yes
says 5 watch -b near --once --region eu

node_stop 3 4 5
start_eu
responds /readyz 200
soon 0 put -b near brief v --ttl 1s
responds /kv/near/brief 404
timeout 30 grep -q kept <(curl -sN "http://$http/watch/near?from=snapshot") ||
    fail 'no snapshot of a local bucket'
SOON_HAS='cannot reach a majority' soon 3 watch -b far --from snapshot --once

node_stop 2
responds /readyz 503
[ "$failures" = 0 ]
