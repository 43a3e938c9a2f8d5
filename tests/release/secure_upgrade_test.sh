#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster that release 0.2 has secured is stopped and upgraded. Its certificates, keys and passwords
# still work, and a password keeps the old scrypt cost until it is set again.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build b1c87e17 quorate-node quorate
old=$PWD/build/released/b1c87e17
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/roll.sh
. tests/lib/roll.sh
cd "${TMPDIR:?}" || exit 1

start() {
    node_start "$1" "$2/quorate-node" --tls required --tls-ca ca.crt --tls-cert "n$1.pem" \
        --cluster-key cluster.key --peer-proof yes --gossip-key gossip.key
}

# previous ARGUMENT...: the command line of release 0.2 succeeds.
previous() {
    timeout 60 "$old/quorate" "$@" >said 2>&1 <<<r00t || fail "0.2: quorate $*: $(cat said)"
}

# logs_in_everywhere USER
logs_in_everywhere() {
    local n
    for n in 1 2 3; do
        QUORATE_USER=$1 previous -e "127.0.0.1:${node_clients[n]}" cluster status
    done
}

(umask 077 && head -c 32 /dev/urandom | base64 | tee gossip.key >cluster.key)
previous cert init
previous cert client root
for n in 1 2 3; do
    previous cert node "n$n" 127.0.0.1
    start "$n" "$old"
done
export QUORATE_TLS_CA=ca.crt
QUORATE_BIN=$old nodes_found 16
previous user add root
previous user grant root admin --all
previous user key root
previous access on
export QUORATE_USER=root QUORATE_PASSWORD=r00t
previous access seal
previous access seal-only

says 7 access check
has 'runs a release that cannot be checked'
node_stop 1 2 3
for n in 1 2 3; do
    start "$n" "$QUORATE_BIN"
done
node_ready 1 2 3 || exit 1
nodes_finalized
all_well 'after the upgrade'
logs_in_everywhere root

says 7 access check
has 'root: the password was hashed at a lower scrypt cost'
"$QUORATE_BIN/quorate" user password root <<<r00t || fail 'the password cannot be set again'
logs_in_everywhere root
says 0 access check
node_stop 1 2 3
[ "$failures" = 0 ]
