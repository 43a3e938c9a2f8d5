#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Each member's own words in `quorate cluster status`: one that was filled into an empty disk while
# another is away names whom it waits for; one that waits for nobody names nobody. Owners that have
# left are missed by quorate-members as well.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1

cluster_begin 3
export QUORATE_ENDPOINTS=${clients[0]}
says 0 put key value
kill -TERM "${pids[1]}" "${pids[2]}"
while grep -q . "/proc/${pids[2]}/cmdline" 2>/dev/null; do
    sleep 0.1
done
says 3 cluster status
[[ ${out%%$'\n'*} == 'degraded: '*'16 of 16 shards without a quorum of owners'* ]] || fail "quorum is not the first thing: $out"
for _ in $(seq 300); do
    out=$("$QUORATE_BIN/quorate-members" "${gossips[0]}")
    code=$?
    [[ $out == 'degraded: n2, n3 stopped gracefully; 16 shards without a quorum of owners; 2 owners down;'* ]] && break
    sleep 0.1
done
has 'degraded: n2, n3 stopped gracefully; 16 shards without a quorum of owners; 2 owners down;'
[ "$code" = 3 ] || fail "quorate-members exits with $code, not 3"
"$QUORATE_BIN/quorate-node" --data "${folders[2]}" --rebuild --name n3 --listen 127.0.0.1:0 \
    --gossip 127.0.0.1:0 --peer 127.0.0.1:0 --join "${gossips[0]}" 2>log &
rebuilt=$!
for _ in $(seq 300); do
    out=$("$QUORATE_BIN/quorate" cluster status --format json 2>&1)
    [[ $out == *'"waits_for":"n2"'* ]] && break
    sleep 0.1
done
[ "$(grep -o '"waits_for":"[^"]*"' <<<"$out" | tr '\n' ' ')" = '"waits_for":"" "waits_for":"n2" ' ] ||
    fail "not n3 alone waits for n2: $out"
says 3 cluster status
has 'serve no reads until n2 is back'
kill -TERM "$rebuilt"
wait "$rebuilt" || fail "the node ends with $?: $(tail -n 3 log)"
cluster_end || fail 'a node did not end well'
[ "$failures" -eq 0 ] || exit 1
