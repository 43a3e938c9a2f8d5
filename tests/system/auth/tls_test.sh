#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# TLS as others see it: openssl's own client, curl and the command line meet a node that requires it.
# Who is refused hears why. Certificates are made, renewed under way, and announced before they end.
set -u
cd "$(dirname "$0")/../../.." || exit 1
root=$PWD
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need openssl curl
cd "${TMPDIR:?}" || exit 1
pids=()
trap 'kill -KILL "${pids[@]}" 2>/dev/null; wait' EXIT

# until_logged NAME WORDS: the node's log says them, within twenty seconds.
until_logged() {
    local i
    for ((i = 0; i < 400; i++)); do
        grep -qF -- "$2" "$1.log" && return 0
        sleep 0.05
    done
    fail "no '$2' in the log of $1: $(cat "$1.log")"
}

# node_begin NAME [SETTING...]: with NAME.pem, unless a setting says otherwise.
node_begin() {
    local name=$1
    shift
    rm -f "$name.ports"
    "$QUORATE_BIN/quorate-node" --data "$name" --name "$name" --listen 127.0.0.1:0 \
        --gossip 127.0.0.1:0 --peer 127.0.0.1:0 --http 127.0.0.1:0 --gossip-profile local \
        --port-file "$name.ports" --tls required --tls-ca ca.crt --tls-cert "$name.pem" "$@" \
        2>>"$name.log" &
    pids+=($!)
    await_ports "$name" $!
}

port_of() {
    sed -n "s/^$2=//p" "$1.ports"
}

# ---- certificates --------------------------------------------------------------------------------

says 0 cert init
before=$(cat ca.key)
says 7 cert init
has 'a CA already exists'
[ "$(cat ca.key)" = "$before" ] || fail 'a second init has changed the CA'
says 2 cert node n1
has 'node NAME HOST'
says 2 cert node n1 127.0.0.1:7400
has 'do not include a port'
says 2 cert client ../ada
says 0 cert node n1 127.0.0.1 localhost --days 10
says 0 cert client ada
[ "$(stat -c %a n1.pem ada.pem ca.key | sort -u)" = 600 ] || fail "others may read keys: $(ls -l)"
openssl verify -CAfile ca.crt -purpose sslserver n1.pem >/dev/null || fail 'n1.pem is not good'
openssl verify -CAfile ca.crt -purpose sslclient ada.pem >/dev/null || fail 'ada.pem is not good'
openssl verify -CAfile ca.crt -purpose sslserver ada.pem >/dev/null 2>&1 && fail 'ada may serve'

# ---- openssl's client ----------------------------------------------------------------------------

node_begin n1
client=$(port_of n1 client) http=$(port_of n1 http)
until_logged n1 'expires in 9 days'

# talks YES|NO OPTION...: whether a handshake succeeds.
talks() {
    local wanted=$1 result=NO
    shift
    out=$(timeout 20 openssl s_client -connect "$client" -CAfile ca.crt -verify_return_error \
        "$@" </dev/null 2>&1) && result=YES
    [ $result = "$wanted" ] || fail "s_client $*: $result, not $wanted: $out"
}

talks YES -tls1_3 -verify_ip 127.0.0.1
talks YES -tls1_2 -verify_hostname localhost
talks NO -verify_ip 127.0.0.2
talks NO -tls1_1 -cipher DEFAULT@SECLEVEL=0
has 'protocol version'
talks NO -tls1 -cipher DEFAULT@SECLEVEL=0
for weak in ECDHE-ECDSA-AES128-SHA ECDHE-ECDSA-AES128-SHA256 ECDHE-ECDSA-NULL-SHA AECDH-AES128-SHA; do
    talks NO -tls1_2 -cipher "$weak:@SECLEVEL=0"
done
talks NO -tls1_2 -curves P-521
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=eve -keyout eve.key \
    -out eve.crt 2>/dev/null
talks NO -tls1_2 -cert eve.crt -key eve.key
until_logged n1 ': TLS failed: its certificate is refused: self-signed certificate'

# ---- the command line, and HTTP ------------------------------------------------------------------

says 0 cluster init --nodes 1 --replicas 1 -e "$client" --tls-ca ca.crt
says 0 put k v -e "$client" --tls-ca ca.crt
says 0 get k -e "$client" --tls-ca ca.crt --tls-cert ada.pem --format raw
[ "$out" = v ] || fail "k is '$out'"
says 7 get k -e "$client"
has 'this node requires TLS'
says 5 get k -e "$client" --tls
has 'its certificate is refused: '
says 2 get k -e "$client" --tls-ca nothing
has 'nothing: '
QUORATE_TLS_CA=ca.crt says 0 bench read --keys 10 --load --duration 0.2 --warm-up 0 -e "$client"
grep 'bad record' n1.log && fail 'a client has sent nonsense'
out=$(curl -s --cacert ca.crt "https://$http/kv/default/k")
[ "$out" = v ] || fail "by HTTPS k is '$out'"
out=$(curl -s "http://$http/kv/default/k")
has 'this node requires TLS'
out=$(curl -s --cacert ca.crt "https://$http/metrics")
days=$(awk -v now="$(date +%s)" '$1 == "quorate_certificate_end_seconds" {
    printf "%.0f", ($2 - now) / 86400 }' <<<"$out")
[ "$days" = 10 ] || fail "by the metrics the certificate ends in '$days' days"

# ---- the other clients ---------------------------------------------------------------------------

# speaks VALUE PROGRAM...: what it writes, with the certificates that the environment names, and not
# without.
speaks() {
    local wanted=$1
    shift
    out=$(QUORATE_ENDPOINTS=$client QUORATE_TLS_CA=ca.crt QUORATE_TLS_CERT=ada.pem "$@" 2>&1)
    [ "$out" = "$wanted" ] || fail "$1 with TLS: $out"
    out=$(QUORATE_ENDPOINTS=$client "$@" 2>&1) && fail "$1 without TLS: $out"
    has 'this node requires TLS'
    out=$(QUORATE_ENDPOINTS=$client QUORATE_TLS=yes "$@" 2>&1) && fail "$1 without a CA: $out"
    has 'certificate'
}

if python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
    PYTHONPATH=$root/client/python speaks v python3 -Bc \
        'import quorate; print(quorate.Client().get("k").text)'
fi
if command -v node >/dev/null; then
    speaks v node -e "const { Client } = require('$root/client/node');
        new Client().get('k').then(({ text }) => console.log(text));"
fi

# ---- new certificates under way ------------------------------------------------------------------

says 0 cert node n1 127.0.0.1 --days 300
kill -HUP "${pids[0]}"
until_logged n1 'SIGHUP: reloaded the certificates; new connections use n1.pem'
talks YES -verify_ip 127.0.0.1
talks NO -verify_hostname localhost
echo nonsense >n1.pem
kill -HUP "${pids[0]}"
until_logged n1 'keeping the previous certificates'
talks YES -verify_ip 127.0.0.1

# ---- other nodes ---------------------------------------------------------------------------------

# A person's certificate opens no door among nodes, and a host must be in that of a node.
node_begin ada --join "$(port_of n1 gossip)"
until_logged ada "other nodes will refuse this node's certificate"
until_logged ada 'the peer has no node certificate'
until_logged n1 'its certificate is refused: unsuitable certificate purpose'
says 0 cert node n3 127.0.0.3
node_begin n3 --join "$(port_of n1 gossip)" --client-cert yes
until_logged n3 '127.0.0.1, where others reach this node, is not in its certificate'
until_logged n1 'its certificate is refused: IP address mismatch'
says 0 cert node n3 127.0.0.1
kill -HUP "${pids[2]}"
until_logged n1 'link to n3'
until_logged n3 'link to n1'
client=$(port_of n3 client)
says 7 ping -e "$client" --tls-ca ca.crt
has 'requires a client certificate'
says 0 ping -e "$client" --tls-ca ca.crt --tls-cert ada.pem

# While TLS is only offered, such a certificate is told and cuts nobody off.
says 0 cert node n4 127.0.0.4
says 0 cert node n5 127.0.0.1
node_begin n4 --tls offered
node_begin n5 --tls offered --join "$(port_of n4 gossip)"
until_logged n5 'TLS failed: its certificate is refused: IP address mismatch; continuing in plaintext'
for ((i = 0; i < 400; i++)); do
    grep -q 'link to n4 .* is up' n5.log && grep -q 'link to n5 .* is up' n4.log && break
    sleep 0.05
done
[ $i -lt 400 ] || fail "no links while TLS is offered: $(cat n4.log n5.log)"

for pid in "${pids[@]}"; do
    kill "$pid"
    wait "$pid" || fail "a node ends with $?: $(tail -n 3 n1.log)"
done
pids=()
grep -l 'BEGIN\|PRIVATE' ./*.log && fail 'a log has a key'
[ "$failures" = 0 ]
