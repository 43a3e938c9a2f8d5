#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Certificates in the shapes that other CAs issue, reloads that must be refused, and revocation.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need openssl python3
cd "${TMPDIR:?}" || exit 1
declare -A pids
trap 'kill -KILL "${pids[@]}" 2>/dev/null; wait 2>/dev/null' EXIT

# logged NODE PATTERN [COUNT]: waits until the log has COUNT (1) matching lines.
logged() {
    local i
    for ((i = 0; i < 600; i++)); do
        [ "$(grep -c -- "$2" "$1.log")" -ge "${3:-1}" ] && return 0
        sleep 0.05
    done
    fail "no '$2' in the log of $1: $(tail -n 8 "$1.log")"
}

# issue NAME ISSUER EXTENSIONS [SUBJECT] [CURVE]: writes NAME.crt, NAME.key and both as NAME.pem.
issue() {
    openssl req -new -newkey ec -pkeyopt "ec_paramgen_curve:${5:-P-256}" -nodes \
        -subj "${4:-/CN=$1}" -keyout "$1.key" 2>/dev/null |
        openssl x509 -req -CA "$2.crt" -CAkey "$2.key" -days 90 -extfile <(printf '%b\n' "$3") \
            -out "$1.crt" 2>/dev/null || fail "cannot issue $1"
    cat "$1.crt" "$1.key" >"$1.pem"
}

# start NAME [SETTING...]: a node that requires TLS and uses NAME.pem.
start() {
    local name=$1
    shift
    : >"$name.log"
    "$QUORATE_BIN/quorate-node" --data "$name" --name "$name" --listen 127.0.0.1:0 \
        --gossip 127.0.0.1:0 --peer 127.0.0.1:0 --gossip-profile local --port-file "$name.ports" \
        --tls required --tls-ca ca.crt --tls-cert "$name.pem" "$@" 2>>"$name.log" &
    pids[$name]=$!
    until [ -s "$name.ports" ] || ! kill -0 $! 2>/dev/null; do sleep 0.05; done
}

stop() {
    kill "${pids[$1]}"
    wait "${pids[$1]}" || fail "$1 ends with $?: $(tail -n 3 "$1.log")"
    unset "pids[$1]"
}

port() {
    sed -n "s/^$2=//p" "$1.ports"
}

host='subjectAltName=IP:127.0.0.1'
node="$host\nextendedKeyUsage=serverAuth,clientAuth"
person='extendedKeyUsage=clientAuth'
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=root \
    -keyout root.key -out root.crt 2>/dev/null
issue ca root 'basicConstraints=critical,CA:TRUE'
issue sibling root 'basicConstraints=critical,CA:TRUE'

# ---- an intermediate CA as the trust anchor ------------------------------------------------------

issue n1 ca "$node"
issue ada ca "$person"
issue eve sibling "$person" /CN=ada
cat sibling.crt >>eve.pem
says 0 cert client bob
says 0 cert client lost
says 0 cert revoke lost.pem
start n1 --client-cert yes --tls-crl ca.crl --tls-require-eku no
QUORATE_ENDPOINTS=$(port n1 client) || {
    fail "n1 does not start: $(cat n1.log)"
    exit 1
}
export QUORATE_ENDPOINTS QUORATE_TLS_CA=ca.crt
grep 'TLS:' n1.log && fail 'a good certificate draws a warning'
says 0 ping --tls-cert ada.pem
"$QUORATE_BIN/quorate" ping --tls-cert eve.pem 2>/dev/null && fail 'a sibling CA is trusted'

issue nameless ca "$person\nsubjectAltName=email:ada@example.com" /O=example
says 0 ping --tls-cert nameless.pem
issue large ca "$person" /CN=large P-384
timeout 20 openssl s_client -connect "$QUORATE_ENDPOINTS" -tls1_2 -cert large.pem </dev/null \
    >handshake 2>&1 || fail "P-384 under TLS 1.2: $(cat handshake)"

# ---- a reload that fails a check keeps the old certificate ---------------------------------------

cp n1.pem good.pem
issue foreign sibling "$node"
issue elsewhere ca "${node/127.0.0.1/127.0.0.2}"
issue server ca "$host\nextendedKeyUsage=serverAuth"
issue unstated ca "$host"
openssl genrsa 2048 2>/dev/null | cat n1.crt - >rsa.pem
count=0
for bad in foreign elsewhere server unstated rsa; do
    cp $bad.pem n1.pem
    kill -HUP "${pids[n1]}"
    logged n1 'keeping the previous certificates' $((++count))
    says 0 ping --tls-cert ada.pem
done
cp good.pem n1.pem
cp ca.crl good.crl
head -n 3 good.crl | cat good.crl - >ca.crl
kill -HUP "${pids[n1]}"
logged n1 'ca.crl: not a certificate revocation list'
cp good.crl ca.crl

# ---- revocation ----------------------------------------------------------------------------------

mkdir parallel
says 0 cert init --dir parallel
for n in {1..8}; do
    says 0 cert client "c$n" --dir parallel
done
printf 'parallel/c%s.pem\n' {1..8} | xargs -P 8 -n 1 "$QUORATE_BIN/quorate" cert revoke --dir parallel >/dev/null ||
    fail 'a parallel revocation fails'
[ "$(openssl crl -in parallel/ca.crl -noout -text | grep -c 'Serial Number')" = 8 ] || fail 'a revocation is lost'

says 2 cert revoke eve.pem
has 'no certificate that this CA has issued'
says 2 cert revoke /dev/null
mkfifo input
timeout 60 openssl s_client -quiet -connect "$QUORATE_ENDPOINTS" -cert ada.pem <input >session \
    2>/dev/null &
session=$!
exec 9>input
printf '\x94\x00\x01\xa4ping\x90' >&9
until [ -s session ] || ! kill -0 $session; do sleep 0.05; done
says 0 cert revoke ada.pem
says 0 cert revoke ada.pem
[ "$(openssl crl -in ca.crl -noout -text | grep -c 'Serial Number')" = 2 ] || fail 'ca.crl is wrong'
kill -HUP "${pids[n1]}"
logged n1 'the certificate of ada is revoked'
wait $session
[ $? != 124 ] || fail 'the open connection outlives its certificate'
exec 9>&-
for name in ada lost; do
    "$QUORATE_BIN/quorate" ping --tls-cert $name.pem 2>/dev/null && fail "$name is still served"
done
logged n1 'certificate revoked'
says 0 ping --tls-cert bob.pem

# A handshake that began before the reload does not finish against the previous list.
says 0 cert client slow
says 0 cert revoke slow.pem
python3 - "$QUORATE_ENDPOINTS" "${pids[n1]}" <<'END' || fail 'a handshake outlives a reload'
import contextlib, os, signal, socket, ssl, sys, time
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
context.load_cert_chain("slow.pem")
incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
tls = context.wrap_bio(incoming, outgoing)
connection = socket.create_connection(tuple(sys.argv[1].split(":")))
while True:  # until only the client's certificate remains to be sent
    with contextlib.suppress(ssl.SSLWantReadError):
        tls.do_handshake()
        break
    connection.sendall(outgoing.read())
    incoming.write(connection.recv(65536))
reloads = open("n1.log").read().count("reloaded the certificates")
os.kill(int(sys.argv[2]), signal.SIGHUP)
while open("n1.log").read().count("reloaded the certificates") == reloads:
    time.sleep(0.05)
tls.write(b"\x94\x00\x01\xa4ping\x90")
with contextlib.suppress(ConnectionError):
    connection.sendall(outgoing.read())
    assert not connection.recv(65536)
END

# ---- extended key usages -------------------------------------------------------------------------

start server
logged server 'ALARM TLS: server.pem: .* needs the extended key usages'
stop server
start unstated --tls-require-eku yes
wait "${pids[unstated]}" && fail 'tls-require-eku accepts a certificate without usages'
logged unstated 'unstated.pem has no extended key usage, and tls-require-eku is set'

issue strict ca "$node"
start strict
start unstated --join "$(port strict gossip)" --join "$(port n1 gossip)"
logged unstated 'warning TLS: unstated.pem has no extended key usage, .* tls-require-eku = no'
logged n1 'unstated at .* is accepted as a node'
logged unstated 'link to strict .* is refused: .* its certificate has no extended key usage'
logged strict 'link to unstated .* is refused: its certificate has no extended key usage'
reloads=$(grep -c 'reloaded the certificates' n1.log)
kill -HUP "${pids[n1]}"
logged n1 'reloaded the certificates' $((reloads + 1))
sleep 0.5 # the node recomputes its findings a few times a second
SOON_HAS='n1: a client certificate with no extended key usage can act' \
    soon 7 access check --tls-cert bob.pem
stop unstated
stop strict
stop n1

start off --tls off
logged off 'TLS is off, so the certificate settings are ignored'
stop off
[ "$failures" = 0 ]
