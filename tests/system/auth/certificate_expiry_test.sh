#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The health checks announce the expiry of a certificate, fail after it, and pass after a renewal.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
need openssl curl
cd "$TMPDIR" || exit 1
PATH=$QUORATE_BIN:$PATH

# lasts FILE DAYS: signs the certificate again.
lasts() {
    { openssl x509 -in "$1" -x509toreq -key "$1" -copy_extensions copy |
        openssl x509 -req -copy_extensions copy -CA s/ca/ca.crt -CAkey s/ca/ca.key -days "$2" &&
        openssl pkey -in "$1"; } >signed.pem && cat signed.pem >"$1" || exit 1
}
valid() { out=$(quorate-node --data data --listen 127.0.0.1:0 --gossip 127.0.0.1:0 --check --secrets "$1" 2>&1); }
members() { out=$(quorate-members --all --secrets s/admin "$(address 1 gossip)" 2>&1); }
ready() { out=$(curl -sS --noproxy '*' -w '%{http_code}' "http://$(address "$1" http)/readyz"); }
members_see_expiry() { ! members && [[ $out == *'certificate expired: n2;'* ]]; }
is_ready() { ready "$1" && [[ $out == *200 ]]; }

says 0 secrets s n1=127.0.0.1 n2=127.0.0.1
lasts s/n1/node.pem 21
lasts s/admin/admin.pem 11
lasts s/n2/node.pem 0 && sleep 2 # OpenSSL 3.5 refuses a negative number of days
valid s/n1 || fail "--check refuses a valid certificate: $out"
valid s/n2 && fail '--check accepts an expired certificate'
has 'node.pem or its CA has expired'

# With plaintext allowed, n2 has links, like a node whose certificate expires while it runs.
for n in 2 1; do
    start $n --secrets s/n$n --tls offered --bootstrap n1,n2 --bootstrap-replicas 2 --bootstrap-shards 4
done
SOON_HAS='degraded: certificate expired: n2;' soon 3 cluster status --secrets s/admin
await 'quorate-members names the expired certificate' members_see_expiry
ready 2
has $'has expired\n503'

says 0 secrets s n2=127.0.0.1
kill -HUP "${supervisors[2]}"
soon 0 cluster status --secrets s/admin
has 'warning n1: a node or CA certificate expires in 20 days'
has 'your client certificate or its CA expires in 10 days'
soon 0 cluster status --secrets s/admin --format json
has '{"label":"warning","text":"your client certificate or its CA expires in 10 days'
[[ $out == '{'*'}' ]] || fail "the output is not only JSON: $out"
await 'quorate-members reports a healthy cluster' members
has 'warning n1: a node or CA certificate expires in'
await 'n2 is ready again' is_ready 2
[ "$failures" -eq 0 ]
