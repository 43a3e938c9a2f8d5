#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster that serves is switched over to TLS, one node after the other, and back, and no request of
# a client fails: docs/guide/secure.md says how.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/roll.sh
. tests/lib/roll.sh
cd "${TMPDIR:?}" || exit 1
files=(--tls-ca ca.crt --tls-cert n%n.pem)

says 0 cert init
for n in 1 2 3; do
    says 0 cert node "n$n" 127.0.0.1
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
says 0 cert client ada
nodes_found 16

client_begin
roll "${files[@]}" --tls offered
client_end 'TLS comes'

export QUORATE_TLS_CA=ca.crt QUORATE_TLS_CERT=ada.pem
client_begin ca.crt ada.pem
roll "${files[@]}" --tls required
grep -q 'does not use TLS\|is refused' n?.log && fail "somebody was refused: $(grep refused n?.log)"
roll "${files[@]}" --tls offered
client_end 'TLS is required, and is not'

unset QUORATE_TLS_CA QUORATE_TLS_CERT
client_begin
roll --tls off
client_end 'TLS goes'
node_stop 1 2 3
[ "$failures" = 0 ]
