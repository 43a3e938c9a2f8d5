#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A real Prometheus scrapes three nodes, and every query of the Grafana dashboard must return a
# number. Then two nodes stop, and the dashboard must show that.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
need prometheus python3

targets=
for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0
done
nodes_found 16
soon 0 cluster status
for n in 1 2 3; do
    targets+="'$(sed -n 's/^http=//p' "$TMPDIR/ports$n")',"
done
cat >"$TMPDIR/prometheus.yml" <<END
global: {scrape_interval: 1s}
scrape_configs: [{job_name: quorate, static_configs: [{targets: [${targets%,}]}]}]
END
address=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
prometheus --config.file "$TMPDIR/prometheus.yml" --storage.tsdb.path "$TMPDIR/tsdb" \
    --web.listen-address "$address" 2>"$TMPDIR/prometheus.log" &
node_pids[4]=$!

# shows [TITLE=VALUE...]: see dashboard.py. Requests keep coming, so that rates exist.
shows() {
    local deadline=$((SECONDS + 120))
    until out=$(python3 tests/release/dashboard.py deploy/grafana.json "$address" "$@" 2>&1); do
        ((SECONDS < deadline)) || { echo "$out" && exit 1; }
        "$QUORATE_BIN/quorate" put -b $'\xff' key value --blind overwrite >/dev/null 2>&1
        "$QUORATE_BIN/quorate" put -b '"quoted"' key value --blind overwrite >/dev/null 2>&1
        sleep 0.5
    done
}

shows 'Members down=0' 'Shards without quorum=0'
node_stop 2 3
shows 'Members down=2' 'Shards without quorum=16'
[ "$failures" = 0 ]
