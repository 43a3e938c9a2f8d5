#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A write that waits in a front end does not run after its timeout or after its client has gone.
# node/io/frontend/README.md lists the places where it can wait.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3 openssl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

pem=$TMPDIR/node.pem
openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$pem" -out "$pem" 2>/dev/null
tls=(--tls offered --tls-ca "$pem" --tls-cert "$pem")
node_start 1 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --redis 127.0.0.1:0 \
    --in-flight-max 2 --memory 128M --buffers-max 8M --stall-timeout 10m "${tls[@]}"
node_start 2 "$QUORATE_BIN/quorate-node" --redis 127.0.0.1:0 "${tls[@]}"
node_ready 1 2 || exit 1
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
soon 0 cluster init --nodes 2 --replicas 2 --shards 4 --if-absent
soon 0 cluster status
says 0 bucket set limited --max-rate 1
python3 -B tests/system/frontend/waits_clients.py "$TMPDIR/ports1" "${node_pids[@]}" \
    OneProcess Backpressure Logins || fail 'waits_clients.py'

"$QUORATE_BIN/quorate-node" --data "$TMPDIR/n3" --name n3 --processes 2 --log-segment 16M \
    --{listen,peer,gossip,http,redis}=127.0.0.1:0 --port-file "$TMPDIR/ports3" 2>"$TMPDIR/n3.log" &
node_pids[3]=$!
node_ready 3 || exit 1
QUORATE_ENDPOINTS=$(sed -n 's/^client=//p' "$TMPDIR/ports3")
soon 0 cluster init --nodes 1 --replicas 1 --shards 16 --if-absent
soon 0 cluster status
read -r first second <"/proc/${node_pids[3]}/task/${node_pids[3]}/children"
python3 -B tests/system/frontend/waits_clients.py "$TMPDIR/ports3" "$first" "$second" \
    TwoProcesses SharedLogins || fail 'waits_clients.py with several processes'
[ "$failures" = 0 ]
