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
node_signal() { run "$1" "kill -$2"' "$(cat data/lock)" && flock data/lock true'; }

# node_start HOST NAME
node_start() {
    run "$1" "quorate-node --name $2 --secrets $2 --data data --listen $1 --gossip $1 --http $1 2>>log &"
}
declare -A hosts=([n1]=10.0.0.1 [n2]=10.0.0.4 [n3]=10.0.0.3 [n4]=10.0.0.5)

mkdir prometheus && cp secrets/ca/{ca.crt,monitor.pem} "${guides:?}/../../deploy/alerts.yml" prometheus || exit 1
awk '/^```/ { on = $0 == "```yaml"; next } on' "$guides/monitor.md" | sed 's/10\.0\.0\.2:/10.0.0.4:/' >prometheus/prometheus.yml
prometheus --config.file prometheus/prometheus.yml --storage.tsdb.path prometheus/data \
    --web.listen-address 127.0.0.1:9090 2>prometheus/log &
run 10.0.0.1 'prometheus-node-exporter --web.listen-address 10.0.0.1:9100 --collector.disable-defaults \
    --collector.textfile --collector.textfile.directory . 2>exporter.log &'
answers 'sum(up)' '=> 4 '
answers 'quorate_bucket_requests_total' 'bucket="default"'

answers 'ALERTS' 'QuorateBackupOld'
run you "quorate backup backups --metrics-file '$TMPDIR/10.0.0.1/quorate.prom'"
answers 'absent(ALERTS)' '=> 1 '

# In this rolling restart, Prometheus sees each node down.
for name in n1 n2 n3; do
    run you "quorate cluster can-stop $name --wait 2m"
    node_signal "${hosts[$name]}" TERM
    answers 'up == 0' "${hosts[$name]}:7402"
    node_start "${hosts[$name]}" $name
    run you 'quorate cluster status    # repeat until it succeeds'
done

for _ in 1 2 3; do
    node_signal 10.0.0.3 KILL
    node_start 10.0.0.3 n3
    run you 'quorate cluster status    # repeat until it succeeds'
done
answers 'ALERTS{alertname="QuorateNodeFlapping", alertstate="firing"}' 'member="n3"'

node_signal 10.0.0.3 KILL
answers 'ALERTS{alertname="QuorateNodeAway"}' 'instance="10.0.0.3:7402"'
answers 'ALERTS{alertname="QuorateNodeAway", alertstate="firing"}' 'instance="10.0.0.3:7402"'
answers 'ALERTS{alertstate="firing"}' 'QuorateMemberMissing'
answers 'count(ALERTS{alertname!="QuorateNodeFlapping", alertstate="firing"})' '=> 2 '
answers 'absent_over_time(ALERTS{severity="critical", alertstate="firing"}[1h])' '=> 1 '

for name in n1 n2 n4; do node_signal "${hosts[$name]}" KILL; done
answers 'ALERTS' 'QuorateClusterDown'
answers 'ALERTS{severity="critical", alertstate="firing"}' 'QuorateClusterDown'
for name in "${!hosts[@]}"; do node_start "${hosts[$name]}" "$name"; done
answers 'absent(ALERTS)' '=> 1 '
