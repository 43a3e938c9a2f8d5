#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# n3 is paused repeatedly. Every tool names it without failing, and a reload ends the verdict.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

page() { curl -fsi --noproxy '*' -m 10 "http://127.0.0.1:$http$1"; }
members() { "$QUORATE_BIN/quorate-members" "$@" "127.0.0.1:${node_gossips[1]}"; }

# shows TEXT COMMAND...: keeps pausing n3 until the command succeeds and prints the text. A busy
# machine delays the peers too, so the pauses grow.
shows() {
    local tenths
    for ((tenths = 4; tenths < 40; tenths++)); do
        out=$("${@:2}" 2>&1) && [[ $out == *"$1"* ]] && return
        "$QUORATE_BIN/quorate" put --blind overwrite key value >/dev/null 2>&1
        kill -STOP "${node_pids[3]}"
        sleep "${tenths}e-1"
        kill -CONT "${node_pids[3]}"
        sleep 0.5
    done
    fail "${*:2} never prints '$1': $out"
    exit 1
}

http=$("$QUORATE_BIN/../tests/system/free_port_main")
echo 'step-aside = yes' >n3.conf
node_start 1 "$QUORATE_BIN/quorate-node" --gossip-profile lan --step-aside no
node_start 2 "$QUORATE_BIN/quorate-node" --gossip-profile lan --step-aside no
node_start 3 "$QUORATE_BIN/quorate-node" --gossip-profile lan --config n3.conf --http "127.0.0.1:$http"
nodes_found 8
soon 0 cluster status

shows 'Quorate-Avoid: slow' page /readyz
before=$(page /metrics | grep ^quorate_client_requests_total)
for _ in {1..8}; do
    says 0 put --blind overwrite key value --timeout 60s
done
out=$(page /metrics)
[[ $out != *'Quorate-Avoid: slow'* ]] || grep -qxF "$before" <<<"$out" || fail 'commands use the slow node'
shows 'quorate_slow_cause{cause="cpu"} 1' page /metrics
shows '"slow_cause":"cpu"' page /cluster.json
shows 'every shard has a quorum; warning: n3 is slow (cpu)' "$QUORATE_BIN/quorate" cluster status
has 'check CPU limits'
shows '; warning: n3 is slow (cpu)' members --wait 3
shows '"slow_cause":"cpu"' members --format json
shows 'this node is slow (' cat n3.log
soon 0 cluster can-stop n2

echo 'step-aside = no' >n3.conf
kill -HUP "${node_pids[3]}"
shows 'quorate_slow_cause{cause="none"} 1' page /metrics
[ "$failures" = 0 ]
