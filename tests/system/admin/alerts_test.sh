#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Each alert fires when it should and explains itself, and real programs export the metrics that it uses.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
need promtool curl
rules=deploy/alerts.yml cases=tests/system/admin/alerts.yml secrets=${TMPDIR:?}/secrets

{ promtool check rules --lint-fatal $rules && promtool test rules $cases; } || fail 'promtool rejects the rules'
alerts=$(sed -n 's/.*- alert: //p' $rules)
for alert in $alerts; do
    grep -q "\"$alert\"" $cases || fail "$alert has no test"
done
for field in summary action manual; do
    [ "$(grep -c "^ *$field: " $rules)" = "$(wc -l <<<"$alerts")" ] || fail "an alert has no $field"
done
while IFS='#' read -r page section; do
    grep -qiE "^#+ ${section//-/,? }" "$page" || fail "the manual has no $page#$section"
done < <(sed -n 's/^ *manual: //p' $rules)

# Some metrics exist only with TLS, or with several processes.
says 0 secrets "$secrets" n1=127.0.0.1
start 1 --secrets "$secrets/n1" --processes 2 --bootstrap n1 --bootstrap-replicas 1 --bootstrap-shards 4
export QUORATE_SECRETS=$secrets/admin
soon 0 cluster status
soon 0 backup "$TMPDIR/backup" --metrics-file "$TMPDIR/backup.prom"
curl -sSf --cacert "$secrets/ca/ca.crt" --cert "$secrets/admin/admin.pem" -o "$TMPDIR/node.prom" \
    "https://$(address 1 http)/metrics" || fail 'no metrics'
mapfile -t metrics < <(grep -o 'quorate_[a-z_]*' $rules | sort -u)
for metric in "${metrics[@]}"; do
    grep -qE "^(# TYPE )?${metric}[ {]" "$TMPDIR"/*.prom || fail "nothing exports $metric"
done
stop 1
[ "$failures" = 0 ]
