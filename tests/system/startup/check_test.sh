#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-node --check, and what a reload says about settings that require a restart.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
if [ "${1:-}" != --inside ]; then # a machine with only loopback, and with all its ports free
    need ip unshare
    unshare --map-root-user --net true || exit 77
    exec unshare --map-root-user --net tests/system/startup/check_test.sh --inside
fi
ip link set lo up
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
cd "$TMPDIR" || exit 1

# checks CODE WORDS LINE...
checks() {
    printf '%s\n' 'data = data' 'value-max = 64K' 'log-segment = 1M' "${@:3}" >check.conf
    out=$(timeout 60 "$QUORATE_BIN/quorate-node" --config check.conf --check 2>&1)
    [ $? = "$1" ] || fail "${*:3}: the exit code is not $1: $out"
    has "$2"
}

files() { find data -printf '%p %s %T@\n' 2>&1; }

# refuses WORDS LINE...: the check refuses and changes nothing, and a real start fails too.
refuses() {
    local before
    before=$(files)
    checks 2 "$@"
    [ "$(files)" = "$before" ] || fail "$1: the check has changed the data directory"
    out=$(timeout 60 "$QUORATE_BIN/quorate-node" --config check.conf 2>&1)
    [[ $? = [28] ]] || fail "$1: a start does not fail: $out"
    rm -rf data
}

checks 0 'The configuration is valid.' 'memory = 1024M' 'join = 127.0.0.1' 'join = 127.0.0.2:1'
has 'memory = 1G'
has 'join = 127.0.0.1:7401,127.0.0.2:1'
[ ! -e data ] || fail 'the check has created the data directory'
checks 2 'did you mean memory?' 'memroy = 1G'
checks 2 'requires tls' 'client-cert = yes'
checks 2 'listen and http both use port 7400' 'http = 0.0.0.0:7400'
checks 2 absent.key 'gossip-key = absent.key'
checks 2 absent.key 'cluster-key = absent.key'
checks 2 absent.login 'bootstrap-admin = absent.login'
checks 2 'TLS: ' 'tls = required' 'tls-ca = ca.crt' 'tls-cert = n1.pem'
says 0 cert init
says 0 cert node n1 127.0.0.1
checks 0 'tls = required' 'tls = required' 'tls-ca = ca.crt' 'tls-cert = n1.pem'
checks 0 'is not in its certificate' 'listen = 127.0.0.2' 'tls = required' 'tls-ca = ca.crt' \
    'tls-cert = n1.pem'
checks 0 valid 'processes = 3' 'http = 127.0.0.2:7400' 'redis = :6379' 'port-file = data/ports'
refuses 'address not available' 'listen = 192.0.2.1' 'resolve-timeout = 300ms'
refuses 'listen and http both' 'http = localhost:7400'
refuses 'listen and http both' 'http = [::]:7400'
refuses 'gossip and listen of process 2 both' 'processes = 2' 'process-port-step = 1'
refuses 'port-file: absent/ports' 'port-file = absent/ports'
refuses 'give --advertise' 'listen = 0.0.0.0'
refuses 'larger than 4 GiB' 'memtable = 5G'
QUORATE_NODE_REPLACE=n2 refuses 'no member of the cluster answers'
QUORATE_NODE_DATA=absent/data refuses 'the parent directory does not exist'
: >data
refuses 'is not a directory'

# reloads NAMES LINE...: each process names exactly these settings.
reloads() {
    printf '%s\n' "${@:2}" >n1.conf
    : >n1.log
    kill -HUP "${supervisors[1]}"
    await 'process 1 reloads' logged 1 '[1] SIGHUP: reloaded'
    await 'process 2 reloads' logged 1 '[2] SIGHUP: reloaded'
    for process in 1 2; do
        out=$(sed -n "s/.*\[$process\] SIGHUP: \(.*\) has changed, which requires a restart/\1/p" n1.log | xargs)
        [ "$out" = "$1" ] || fail "process $process names '$out' instead of '$1'"
    done
}

first=('zone = a-long-name' 'feed-max = 8M' 'gossip-timing = probe-interval=500ms')
printf '%s\n' "${first[@]}" >n1.conf
start 1 --config n1.conf --processes 2 --bootstrap n1 --bootstrap-replicas 1 --bootstrap-shards 4
soon 0 cluster status
refuses 'already in use' "listen = $(address 1 client)"
out=$("$QUORATE_BIN/quorate-node" --data n1 --listen "$(address 1 client)" --check 2>&1) ||
    fail "the check fails beside a running node: $out"
# The command line overrides memory, and 8192K is 8M.
reloads '' 'zone = a-long-name' 'feed-max = 8192K' "${first[2]}" 'memory = 1G' 'repair-rate = 1M'
reloads 'zone gossip-key gossip-timing feed-max' 'zone = a' 'gossip-key = keys' 'log-level = alarm'
reloads '' "${first[@]}"
echo 'feed-max = plenty' >n1.conf
kill -HUP "${supervisors[1]}"
await 'the refusal is a warning' grep -i 'warn.*keeping the previous settings' n1.log
stop 1

cp -a n1 data
checks 0 valid
refuses 'is a member and has data' 'processes = 1'
cp -a n1 data && rm data/identity
refuses 'the identity file is missing'
cp -a n1 data && echo >data/2/identity
refuses 'data/2: the identity file is corrupt'
cp -a n1 data && truncate -s 100 data/tree/data.mdb
refuses 'data.mdb is corrupt'
out=$("$QUORATE_BIN/quorate-node" --data n1 --rebuild --check 2>&1)
has 'no other node to rebuild from'
[ "$failures" = 0 ]
