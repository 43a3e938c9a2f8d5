#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A node in namespaces of its own: the addresses that it advertises, and its duties as process 1.
set -u
cd "$(dirname "$0")/../../.." || exit 1
if [ "${1:-}" != inside ]; then
    isolate=(unshare --map-root-user --net)
    "${isolate[@]}" ip link add docker0 type veth peer name eth0 2>/dev/null || {
        echo 'network namespaces or veth links cannot be created here'
        exit 77
    }
    exec "${isolate[@]}" tests/system/startup/namespace_test.sh inside
fi
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
cd "$TMPDIR" || exit 1

ip -batch - <<END || exit 1
link set lo up
link add docker0 type veth peer name eth0
link set docker0 up
link set eth0 up
address add 10.77.1.1/24 dev docker0
address add 10.77.2.1/24 dev eth0
END
for net in 1 2; do
    ip route replace default via "10.77.$net.254"
    start 1 --listen 0.0.0.0:7400
    [ "$(address 1 client)" = "10.77.$net.1:7400" ] || fail "advertises $(address 1 client)"
    stop 1
done
start 1 --listen '[::]:7400' --advertise 10.77.9.9
stop 1
! logged 1 'address family' || fail 'a warning about a mapped address'

start 1 --dev --redis 127.0.0.1:6379 --redis-cluster yes --advertise-redis fd00::1
logged 1 'advertises [fd00::1]:6379 but listens on' || fail 'no warning about the family'
exec 3<>/dev/tcp/127.0.0.1/6379
printf 'CLUSTER NODES\r\nQUIT\r\n' >&3
out=$(cat <&3)
has ' fd00::1:6379@'
stop 1

# as_init [SETTING...]: the node is process 1, and inherits a child that ends when `release` is opened.
as_init() {
    rm -f ports2
    unshare --pid --fork --kill-child sh -c 'cat release & exec "$@"' sh "$QUORATE_BIN/quorate-node" \
        --data n2 --memory 32M --value-max 64K --log-segment 1M --port-file ports2 "$@" 2>>n2.log &
    supervisors[2]=$!
    await 'the node runs' pgrep -P $! quorate-node
    init=$(pgrep -P $!)
}
has_no_orphan() { ! pgrep -P "$init" cat; }
mkfifo release key

as_init --gossip-key key
exec 4>key # the node is now blocked in its startup
kill "$init"
await 'SIGTERM ends a starting node' test ! -e "/proc/$init"
ends 2 0

for processes in 1 2; do
    as_init --processes $processes
    await 'the node is ready' test -s ports2
    : >release
    await 'the orphan is reaped' has_no_orphan
    kill "$init"
    ends 2 0
done

[ "$failures" = 0 ]
