#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A key is corrupt on n1, and n2 is down, so n3, whose disk is empty, cannot copy its shard. The stall
# must show in `cluster status`, on the page and in the manual's alert rule.
# The nodes are idle for the 30 seconds that this takes.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
need promtool chromium node

start() {
    local n
    for n in "$@"; do
        node_start "$n" "$QUORATE_BIN/quorate-node"
    done
    node_ready "$@" || exit 1
}

corrupt() {
    local offset
    grep -abo precious "$1" | while IFS=: read -r offset _; do
        printf X | dd of="$1" bs=1 seek="$offset" conv=notrunc status=none
    done
}

# alerts_are SAMPLES: evaluates the rule on the metrics of n3.
alerts_are() {
    cp deploy/alerts.yml "$TMPDIR/rules.yml"
    exec 3<>"/dev/tcp/${http%:*}/${http#*:}"
    printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
    cat >"$TMPDIR/alerts.yml" <<END
rule_files: [rules.yml]
tests:
  - interval: 1m
    promql_expr_test: [{eval_time: 0m, expr: 'count(ALERTS{alertname="QuorateRepairStalled"})', exp_samples: $1}]
    input_series:
$(awk '/^quorate_[a-z_]* / { printf "      - {series: %s, values: \"%s\"}\n", $1, $2 }' <&3)
END
    exec 3>&-
    promtool test rules "$TMPDIR/alerts.yml" || fail "the alerts are not $1"
}

page_says() {
    timeout 100 node - "http://$http/" "$1" <<'END' || fail "the page never says '$1'"
const browser = new (require('./tests/lib/browser.js').Browser)('chromium');

browser.open().then(async () => {
    await browser.go(process.argv[2]);
    while (!(await browser.evaluate('document.body.innerText')).includes(process.argv[3]))
        await new Promise((resolve) => setTimeout(resolve, 200));
}).finally(() => browser.close());
END
}

start 1 2 3
nodes_found 1
soon 0 put key precious --w all
node_stop 1 2 3
corrupt "$TMPDIR/n1/tree/data.mdb"
corrupt "$TMPDIR/n2/tree/data.mdb"
start 1 2
until grep -q 'corrupt both' "$TMPDIR/n1.log" || ((SECONDS > 60)); do
    "$QUORATE_BIN/quorate" keys >/dev/null 2>&1
    sleep 0.2
done
node_stop 2
node_start 3 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --rebuild
node_ready 3 || exit 1
http=$(sed -n 's/^http=//p' "$TMPDIR/ports3")
alerts_are '[]'
SOON_HAS='1 shard without progress; shard 0 cannot be fetched from n?: stored data is corrupt' \
    soon 3 cluster status
out=$(cat "$TMPDIR/n1.log")
has 'key "key" in bucket "default" is corrupt both on this node and on n2'
page_says 'makes no progress with repair'
alerts_are '[{labels: "{}", value: 1}]'
[ "$failures" -eq 0 ]
