#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A half-secured cluster says so everywhere, a node that no admin has added gets nothing, and
# `quorate access check` passes only once every port is closed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

logged() {
    local i
    for ((i = 0; i < 600; i++)); do
        grep -qF -- "$2" "n$1.log" && return
        sleep 0.05
    done
    fail "no '$2' in the log of n$1: $(tail -n 5 "n$1.log")"
}

# finds NAME...: these are the findings, in this order.
finds() {
    says "$((${#} ? 7 : 0))" access check --format json
    [[ $out != *'(null)'* ]] || fail "an element of a list has a name: $out"
    out=$(grep -o '"finding":"[a-z_]*' <<<"$out" | cut -d'"' -f4 | xargs)
    [ "$out" = "$*" ] || fail "findings: '$out' instead of '$*'"
}

restart() {
    [ -z "${node_pids[1]:-}" ] || node_stop 1
    node_start 1 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --redis 127.0.0.1:0 \
        --http-open metrics "$@"
    node_ready 1 || exit 1
}

restart
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
http=$(sed -n 's/^http=//p' ports1)
"$QUORATE_BIN/quorate" cluster init --nodes 1 --replicas 1 --shards 16 --admin root <<<r00t || exit 1
plain=(client_plaintext http_plaintext redis_plaintext peer_plaintext)
finds access_off client_port_open http_port_open redis_port_open peer_port_open gossip_port_open \
    "${plain[@]}" no_cluster_key
says 0 cluster status
[[ $out != *unsafe* ]] || fail "access is off, and yet: $out"

# ---- access on, with an open peer port -----------------------------------------------------------

says 0 user key root
warning='access is on, but the peer port requires no authentication'
says 0 access on
has "n1: $warning"
has 'peer-proof = yes'
export QUORATE_USER=root QUORATE_PASSWORD=r00t
says 0 cluster status
has "n1: $warning"
logged 1 "$warning"
logged 1 'access is on, but the client port accepts passwords in plaintext'
out=$(curl -s "http://$http/metrics")
has $'\nquorate_access_bypassable 1\n'
out=$(curl -s -u root:r00t "http://$http/cluster.json")
has '"access_bypassable":1'
finds peer_port_open gossip_port_open "${plain[@]}" no_cluster_key api_secrets_plaintext

says 0 user add only-on-members --no-password
echo intruder:password >admin.txt
node_start 2 "$QUORATE_BIN/quorate-node" --admin admin.txt
node_ready 2
logged 2 '--admin: failed, will retry: this node is not a member'
QUORATE_USER=intruder QUORATE_PASSWORD=password says 3 -e "127.0.0.1:${node_clients[2]}" put k v
has 'not a member'
node_stop 2
grep -rq only-on-members n1 || fail 'the user list cannot be found on a disk'
grep -rq only-on-members n2 && fail 'a node outside the topology has the user list'

# ---- closed --------------------------------------------------------------------------------------

says 0 cert init
says 0 cert node n1 127.0.0.1
(umask 077 && head -c 32 /dev/urandom | base64 | tee gossip.key >cluster.key)
closed=(--tls required --tls-ca ca.crt --gossip-key gossip.key --cluster-key cluster.key)
export QUORATE_TLS_CA=ca.crt
restart "${closed[@]}" --tls-cert n1.pem
finds api_secrets_plaintext
restart "${closed[@]}" --tls-cert n1.pem --peer-proof yes
finds
says 0 access check
has 'the pages that http-open allows are served without a login'
says 0 cluster status
[[ $out != *unsafe* ]] || fail "all is closed, and yet: $out"

restart "${closed[@]}" --tls-cert n1.pem --peer-proof yes --tls-require-eku no
finds peer_without_eku

if command -v openssl >/dev/null; then
    openssl req -new -key n1.pem -subj /CN=n1 |
        openssl x509 -req -CA ca.crt -CAkey ca.key -days 90 -out unstated.crt \
            -extfile <(echo subjectAltName=IP:127.0.0.1) 2>/dev/null
    restart "${closed[@]}" --tls-cert unstated.crt --tls-key n1.pem --peer-proof yes
    finds certificate_without_eku
fi

# ---- a dead member is still trusted, so it is checked if it answers ------------------------------

unset QUORATE_TLS_CA
restart
node_start 2 "$QUORATE_BIN/quorate-node"
node_ready 2
soon 0 cluster plan join n2
says 0 cluster plan commit --wait
says 0 cluster plan remove n2 --dead
says 0 cluster plan commit
SOON_HAS='n1, n2: the peer port requires no authentication' soon 7 access check
node_stop 2
says 7 access check
[[ $out != *n2* ]] || fail "a dead member is expected to answer: $out"
node_stop 1
[ "$failures" = 0 ]
