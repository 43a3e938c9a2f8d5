#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Consumers of the change feed leave a node that clients reach but its peers do not. A gossip key
# that only n1 has stands in for the partition.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl python3 node
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1

http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
n1=127.0.0.1:${node_clients[1]} n2=127.0.0.1:${node_clients[2]}

# all_print PATTERN: waits until every consumer has.
all_print() {
    local file deadline=$((SECONDS + 60))
    for file in c.out python.out node.out; do
        until grep -qs "$1" $file; do
            ((SECONDS < deadline)) || {
                fail "no '$1' in $file: $(tail -n 5 $file)"
                exit 1
            }
            sleep 0.1
        done
    done
}

for n in 1 2 3; do
    node_start $n "$QUORATE_BIN/quorate-node"
done
nodes_found 4
soon 0 cluster status
node_stop 1
(umask 077 && head -c 32 /dev/urandom | base64 >gossip.key)
node_start 1 "$QUORATE_BIN/quorate-node" --gossip-key gossip.key --http "$http"
node_ready 1
until curl -fs "http://$http/kv/default/k?r=1" -w '%{http_code}' | grep -q 404; do
    sleep 0.2
done

# The consumers know only n1, which can start a feed but never has the next write.
export QUORATE_ENDPOINTS=$n1
"$QUORATE_BIN/quorate" watch --resync --emit-cursors >c.out 2>&1 &
node_pids+=($!)
PYTHONPATH=$root/client/python python3 -Buc '
import quorate
for event in quorate.Client().watch(resync=True):
    print(event.kind, event.key)' >python.out 2>&1 &
node_pids+=($!)
node -e '(async () => {
    const { Client } = require(process.argv[1]);
    for await (const event of new Client().bucket("default").watch({ resync: true }))
        console.log(event.kind, event.key);
})()' "$root" >node.out 2>&1 &
node_pids+=($!)
all_print cursor
for key in first-key second-key; do
    says 0 -e "$n2" put $key v
    all_print $key
done
grep 'reset\|sweep' ./*.out && fail 'a consumer has resynced'

says 0 -e "$n2" watch --once --cursor cursor
out=$(curl -sN --max-time 20 --data-binary @cursor "http://$http/watch/default?resync=true")
has 'cannot reach a majority'
[ "$failures" = 0 ]
