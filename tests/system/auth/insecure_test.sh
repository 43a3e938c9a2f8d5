#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A node serves the network without authentication only if it is told to, and then refuses the host
# names of web pages.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
if [ "${1:-}" != --inside ]; then
    need ip unshare curl
    unshare --map-root-user --net true || exit 77
    exec unshare --map-root-user --net tests/system/auth/insecure_test.sh --inside
fi
ip link set lo up && ip address add 10.77.0.1/24 dev lo || exit 1
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
cd "$TMPDIR" || exit 1
unset QUORATE_NODE_INSECURE

# exits CODE NUMBER SETTING...
exits() {
    out=$(timeout 60 "$QUORATE_BIN/quorate-node" --data "n$2" --name "n$2" --listen 127.0.0.1:0 \
        --gossip 127.0.0.1:0 "${@:3}" 2>&1)
    [ $? = "$1" ] || fail "${*:3}: the exit code is not $1: $out"
}

# refused PORT NUMBER SETTING...
refused() {
    local check
    for check in --check ''; do
        exits 2 "${@:2}" $check
        has "$1 (10.77.0.1)"
        has 'quorate secrets'
        has 'insecure = yes'
    done
}

for port in listen peer gossip http redis; do
    refused $port 1 --$port 10.77.0.1:0
    exits 0 1 --$port 10.77.0.1:0 --insecure yes --check
done
refused listen 1 --listen 10.77.0.1:0 --processes 2
[ ! -e n1 ] || fail 'a refused node has created its data directory'

# ---- an open cluster -----------------------------------------------------------------------------

status() {
    out=$(curl -s --noproxy '*' -o /dev/null -w '%{http_code}' "${@:2}" "http://$(address 1 http)/kv/b/k")
    [ "$out" = "$1" ] || fail "${*:2}: status $out instead of $1"
}

network=(--listen 10.77.0.1:0 --gossip 10.77.0.1:0 --http 10.77.0.1:0)
start 1 "${network[@]}" --insecure yes --http-hosts 'proxy.example, DB.example' \
    --bootstrap n1 --bootstrap-replicas 1 --bootstrap-shards 4
logged 1 'no authentication on listen (10.77.0.1), http (10.77.0.1), peer' || fail 'no warning'
soon 0 put -b b k v
for host in 10.77.0.1 quorate:7402 proxy.example db.example:80; do
    status 200 -H "Host: $host"
done
status 403 -H 'Host: page.example'
status 403 -H 'Host: page.example' -H 'Origin: http://page.example' -X DELETE
status 403 -H 'Host: db.example' -H 'Origin: http://page.example' -X DELETE
status 200
refused listen 1 "${network[@]}" # beside the running node
stop 1

# ---- it is secured by hand -----------------------------------------------------------------------

says 0 secrets s n{1,2,3}=10.77.0.1
by_hand=("${network[@]}" --gossip-key s/ca/gossip.key --cluster-key s/ca/cluster.key --peer-proof yes)
refused listen 1 "${by_hand[@]}" --join 10.77.0.1
refused listen 2 "${by_hand[@]}"
start 1 "${by_hand[@]}" --insecure yes
soon 0 user add admin --no-password
says 0 user grant admin admin --all
refused listen 1 "${by_hand[@]}"
refused listen 1 "${network[@]}" --secrets s/n1
start 2 "${by_hand[@]}"
SOON_HAS='not a member' soon 3 get -b b k
QUORATE_ENDPOINTS=$(address 1 client)
soon 0 cluster plan join n2
says 0 cluster plan commit
await 'n2 learns that access is off' logged 2 'as access is off'
ends 2 2
start 2 "${by_hand[@]}" --insecure yes
soon 0 cluster status

"$QUORATE_BIN/quorate" user password admin <<<a-long-password || fail 'no password'
export QUORATE_USER=admin QUORATE_PASSWORD=a-long-password
says 0 access on
status 200 -H 'Host: page.example' -u admin:$QUORATE_PASSWORD
stop 2
exits 0 1 "${by_hand[@]}" --check # the list is only in the log
stop 1
exits 0 1 "${by_hand[@]}" --check
mv n1/log log && mkdir n1/log
exits 0 1 "${by_hand[@]}" --check # the list is only in the data file
rmdir n1/log && mv log n1/log
refused gossip 1 "${by_hand[@]}" --gossip-verify outgoing
refused peer 1 "${by_hand[@]}" --peer-proof no

start 1 "${by_hand[@]}" --processes 2
start 3 "${by_hand[@]}"
stop 3
start 2 "${by_hand[@]}" --rebuild
soon 0 user list
soon 0 access off
await 'the node warns' logged 2 'the next start needs insecure = yes'
stop 2
refused listen 2 "${by_hand[@]}"
stop 1

# ---- an open cluster gets secrets before it has a user -------------------------------------------

unset QUORATE_USER QUORATE_PASSWORD
rm -r n1 n2
start 1 "${network[@]}" --insecure yes --bootstrap n1 --bootstrap-replicas 1 --bootstrap-shards 4
soon 0 put -b b k v
stop 1
(umask 077 && echo admin:a-long-password >rescue)
start 1 "${network[@]}" --secrets s/n1 --admin rescue
await 'the admin is added' logged 1 'is now an admin'
says 7 get -b b k --tls-ca s/ca/ca.crt
await 'the node asks for access on' logged 1 'run quorate access on'
SOON_HAS='access is off' soon 7 access check --secrets s/admin
says 0 access on --secrets s/admin
stop 1
start 1 "${network[@]}" --secrets s/n1
SOON_HAS=v soon 0 get -b b k --secrets s/admin
stop 1
[ "$failures" = 0 ]
