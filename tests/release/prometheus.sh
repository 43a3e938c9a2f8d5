# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Sourced by deploy_test.sh, inside its namespaces. A real Prometheus scrapes the secure cluster with
# the monitoring guide's configuration, in which only the address of the replaced node is changed.

# answers QUERY TEXT
answers() {
    run you "promtool query instant http://127.0.0.1:9090 '$1' | grep -F '$2'    # repeat until it succeeds"
}

# shellcheck disable=SC2016 # the shell on that host expands it
node_kill() { run 10.0.0.3 'kill -KILL "$(cat data/lock)" && flock data/lock true'; }

mkdir prometheus && cp secrets/ca/{ca.crt,monitor.pem} "${guides:?}/../../deploy/alerts.yml" prometheus || exit 1
awk '/^```/ { on = $0 == "```yaml"; next } on' "$guides/monitor.md" | sed 's/10\.0\.0\.2:/10.0.0.4:/' >prometheus/prometheus.yml
prometheus --config.file prometheus/prometheus.yml --storage.tsdb.path prometheus/data \
    --web.listen-address 127.0.0.1:9090 2>prometheus/log &
answers 'sum(up)' '=> 3 '
answers 'quorate_bucket_requests_total' 'bucket="default"'

for _ in 1 2 3; do
    node_kill
    run 10.0.0.3 'quorate-node --name n3 --secrets n3 --data data --listen 10.0.0.3 --gossip 10.0.0.3 --http 10.0.0.3 2>>log &'
    run you 'quorate cluster status    # repeat until it succeeds'
done
answers 'ALERTS{alertname="QuorateNodeFlapping", alertstate="firing"}' 'member="n3"'

node_kill
answers 'ALERTS{alertname="QuorateNodeAway"}' 'instance="10.0.0.3:7402"'
answers 'ALERTS{alertname="QuorateNodeAway", alertstate="firing"}' 'instance="10.0.0.3:7402"'
answers 'count(ALERTS{alertname!="QuorateNodeFlapping", alertname!="QuorateBackupOld", alertstate="firing"})' '=> 1 '
