#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A node's directory holds no password, `access check` finds one that does, and the procedure of
# deploy/README.md revokes the admin certificate of shared secrets.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
cd "$TMPDIR" || exit 1
alone=(--bootstrap n1 --bootstrap-replicas 1 --bootstrap-shards 4)

logs_in() { QUORATE_USER=admin QUORATE_PASSWORD=$2 soon "$1" put k v --tls-ca "$ca/ca.crt"; }
set_password() { "$QUORATE_BIN/quorate" user password admin --secrets s/admin <<<"$1" || fail 'no new password'; }
finds_password() { SOON_HAS='n1: a password that is stored on the node' soon 7 access check --secrets s/admin; }

ca=s/ca
says 0 secrets s n1=127.0.0.1
echo admin:chosen-password >s/ca/admin.login
cp s/ca/admin.login s/n1
says 0 secrets s
! grep -r chosen-password s/n1 || fail 'the node has the password'
start 1 --secrets s/n1 "${alone[@]}"
logs_in 0 chosen-password
logs_in 7 "$(cut -d : -f 2 s/n1/admin.hash)"
says 0 access check --secrets s/admin
stop 1

# Copying a directory over that of release 1.2 leaves its admin.login in place.
cp s/ca/admin.login s/n1
start 1 --secrets s/n1
finds_password
has 'quorate user password admin'
set_password another-password
soon 0 access check --secrets s/admin
set_password chosen-password
finds_password
stop 1

# A directory of release 1.2 forms a cluster, and a member needs neither file.
rm -r n1 s/n1/admin.hash
start 1 --secrets s/n1 "${alone[@]}"
logs_in 0 chosen-password
finds_password
rm s/n1/admin.login
soon 0 access check --secrets s/admin
stop 1
echo admin:rescue-password >rescue
start 1 --secrets s/n1 "${alone[@]}" --admin rescue
logs_in 0 rescue-password
finds_password
rm rescue
soon 0 access check --secrets s/admin
stop 1

# ---- one directory for all -----------------------------------------------------------------------

ca=ca
rm -r n1
says 0 secrets --shared ca shared 127.0.0.1
password=$(cut -d : -f 2 ca/admin.login)
! grep -rF -- "$password" shared || fail 'the nodes have the password'
start 1 --secrets shared "${alone[@]}"
logs_in 0 "$password"
cp -r shared stolen
says 0 secrets --renew --shared ca shared 127.0.0.1
kill -HUP "${supervisors[1]}"
await 'the node reloads' logged 1 'reloaded the certificates'
says 0 access check --secrets stolen
for file in node admin; do says 0 cert revoke stolen/$file.pem --dir ca; done
cp ca/ca.crl shared
kill -HUP "${supervisors[1]}"
SOON_HAS=revoked soon 5 ping --secrets stolen
says 0 access check --secrets shared
stop 1

mv ca/admin.login shared && rm shared/admin.hash
says 0 secrets --shared ca shared 127.0.0.1
has 'warning: kept shared/admin.login'
[[ -s shared/admin.hash && ! -e ca/admin.login ]] || fail 'the password of older secrets is not kept'
[ "$failures" = 0 ]
