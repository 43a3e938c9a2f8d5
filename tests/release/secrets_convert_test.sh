#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Secures a running cluster with the restarts that docs/guide/secure.md lists. No request fails.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/roll.sh
. tests/lib/roll.sh
guide=$PWD/docs/guide/secure.md
cd "${TMPDIR:?}" || exit 1

restart() {
    grep "^| $1 |" "$guide" | grep -oE '[a-z-]+ = [a-z]+' >"$1.conf"
    roll --secrets s/n%n --config "$1.conf"
}

for n in 1 2 3; do node_start "$n" "$QUORATE_BIN/quorate-node"; done
nodes_found 16
says 0 secrets s n{1,2,3}=127.0.0.1
says 0 user add admin --no-password
says 0 user grant admin admin --all

client_begin
restart 1
restart 2
client_end 'in plaintext'

export QUORATE_SECRETS=s/admin
client_begin s/admin/ca.crt s/admin/admin.pem
restart 3
says 0 access on
says 0 access check
client_end 'with TLS'
node_stop 1 2 3
[ "$failures" = 0 ]
