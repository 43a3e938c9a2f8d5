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
root=$PWD
cd "$TMPDIR" || exit 1

mapfile -t image < <(sed -n 's/^ENV //p' "$root/deploy/container/Containerfile")
dev_prints_loopback() {
    rm -f banner
    env "${image[@]}" "$QUORATE_BIN/quorate-node" --dev --data n4 >banner 2>n4.log &
    supervisors[4]=$!
    await 'the development node is ready' test -s banner
    out=$(cat banner)
    has '-e 127.0.0.1:7400 '
    has 'redis://127.0.0.1:6379 '
    has 'http://127.0.0.1:7402/'
    says 0 -e 127.0.0.1:7400 put greeting hello
    [ "$(grep -c 'no authentication' n4.log)" = 1 ] || fail "expected one warning: $(cat n4.log)"
    stop 4
}
ip link set lo up
dev_prints_loopback

out=$(env "${image[@]}" "$QUORATE_BIN/quorate-node" --data n5 2>&1)
[ $? = 2 ] || fail "the image starts an open node: $out"
has 'QUORATE_NODE_INSECURE=yes'
export QUORATE_NODE_INSECURE=yes

ip -batch - <<END || exit 1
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
dev_prints_loopback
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

launch 1 --listen 10.77.3.1:7400
await 'the node waits for its address' logged 1 'address not available on this machine; retrying'
ip address add 10.77.3.1/24 dev eth0
await 'the node starts on its late address' test -s ports1
stop 1

# n1 loses its address. Its seeds are one list, and the first is down.
start 2
start 3
seeds=127.0.0.1:7401,$(address 3 gossip)
rm -r ports2 ports3 n1
start 1 --peer 10.77.3.1:7399 --join "$seeds"
says 0 cluster init --nodes 3 --shards 4
readyz_says() {
    exec 3<>"/dev/tcp/$(address 1 http | tr : /)"
    printf 'GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3
    grep -q "$1" <&3
}
ip address del 10.77.3.1/24 dev eth0
await 'the log names the lost address' logged 1 '10.77.3.1:7399: this machine no longer has the address'
readyz_says 'restart the node' || fail '/readyz advises no restart'
await 'the node is cut off' readyz_says 'UNAVAILABLE.*restart the node'
ip address add 10.77.3.1/24 dev eth0
await 'the node is ready again' readyz_says ' 200 '
for n in 1 2 3; do stop $n; done
rm -r n2 n3

# --dev with the variables of the container image. A published port arrives at the container's
# interface, and the clients cannot reach the address that the node advertises.
env "${image[@]}" QUORATE_NODE_DEV=yes "$QUORATE_BIN/quorate-node" --data n3 --port-file ports3 \
    --advertise 10.77.9.9 >/dev/null 2>n3.log &
supervisors[3]=$!
until exec 3<>/dev/tcp/10.77.2.1/6379; do kill -0 $! || exit 1; done 2>/dev/null # an open port means ready
printf 'SET k by-redis\r\nGET k\r\nQUIT\r\n' >&3
out=$(cat <&3)
has by-redis
exec 3<>/dev/tcp/10.77.2.1/7402
printf 'GET /readyz HTTP/1.0\r\nHost: quorate:7402\r\n\r\n' >&3
out=$(cat <&3)
has ' 200 '
export QUORATE_ENDPOINTS=10.77.2.1:7400
says 0 put k by-cli
says 0 keys
if python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
    PYTHONPATH=$root/client/python python3 -B -c 'import quorate
db = quorate.Client()
assert [db.add("n") for _ in range(200)][-1] == 200' || fail 'the Python client'
fi
if command -v node >/dev/null; then
    node -e 'const db = new (require(process.argv[1]).Client)();
        (async () => { for (let i = 0; i < 200; i++) await db.counter("n").add(); db.close(); })()' \
        "$root/client/node" || fail 'the Node.js client'
fi
stop 3
! logged 3 'no longer has the address' || fail 'a mapped address counts as lost'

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

handles_sigterm() { ((0x$(sed -n 's/^SigCgt:\t//p' "/proc/$1/status") >> 14 & 1)); }
for command in 'quorate-sim story release' 'quorate-members --wait 1 127.0.0.1:7401' 'quorate put k @release'; do
    # shellcheck disable=SC2086
    unshare --pid --fork --kill-child "$QUORATE_BIN"/$command &
    supervisors[2]=$!
    await "$command runs" pgrep -P $! quorate
    init=$(pgrep -P $!)
    await "$command handles SIGTERM" handles_sigterm "$init"
    kill "$init"
    ends 2 143
done

[ "$failures" = 0 ]
