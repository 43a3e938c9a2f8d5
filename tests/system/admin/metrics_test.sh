#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Prometheus' own checker takes what a node answers at /metrics; what clients did is counted once.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need promtool
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
cd "${TMPDIR:?}" || exit 1
failures=0
fail() {
    echo "$1"
    failures=$((failures + 1))
}

# scrape NODE: what it answers, into a file of that number.
scrape() {
    local address
    address=$(sed -n 's/^http=//p' "${folders[$1]}.ports")
    exec 3<>"/dev/tcp/${address%:*}/${address##*:}"
    printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
    sed $'1,/^\r$/d' <&3 >"$1.txt"
    exec 3>&-
}

cluster_begin 3 --http 127.0.0.1:0
endpoints_all
"$QUORATE_BIN/quorate" put key value >/dev/null || fail 'put'
"$QUORATE_BIN/quorate" get key >/dev/null || fail 'get'
"$QUORATE_BIN/quorate" put --w 5 key value 2>/dev/null && fail 'five copies of three'
for node in 0 1 2; do
    scrape $node
    promtool check metrics <$node.txt || fail "promtool takes n$((node + 1)) for wrong: $(cat $node.txt)"
done
# count METRIC: its value, all nodes together.
count() {
    cat 0.txt 1.txt 2.txt | awk -v metric="$1" '$1 == metric { sum += $2 } END { print sum + 0 }'
}
for method in put get; do
    [ "$(count "quorate_request_duration_seconds_count{method=\"$method\"}")" = 1 ] ||
        fail "not one $method: $(grep "_count.*$method" ./*.txt)"
done
[ "$(count 'quorate_request_errors_total{method="put",code="INVALID"}')" = 1 ] ||
    fail "not one failure: $(grep "errors.* [1-9]" ./*.txt)"
scrape 0
awk '/^quorate_memory_used_bytes/ { used += $2 } /^RssAnon/ { rss = $2 * 1024 }
    END { exit !(used > 0.75 * rss && used < 1.25 * rss) }' 0.txt "/proc/${pids[0]}/status" ||
    fail "the purposes do not add up to RssAnon: $(grep -h 'memory_used\|RssAnon' 0.txt "/proc/${pids[0]}/status")"
cluster_end || fail 'a node did not end well'
[ "$failures" -eq 0 ] || exit 1
