#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate expire: a value gets more time, all the time or none; several keys at once; what is refused.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

quorate=${QUORATE_BIN:?}/quorate

cluster_begin 3
endpoints_all

# expires_ms KEY: when it goes, as a get says.
expires_ms() {
    "$quorate" get "$1" --format json | sed 's/.*"expires_ms":\([^,}]*\).*/\1/'
}

says 0 put k 'a value' --ttl 1h
before=$(expires_ms k)
says 0 expire k --ttl 2h --format json
has '"key":"k","found":true,"dot":"'
has "\"expires_ms\":$(expires_ms k)"
[ $(($(expires_ms k) - before)) -ge 3600000 ] || fail "from $before to $(expires_ms k)"
says 0 expire k --ttl never --format json
has '"expires_ms":null'
[ "$(expires_ms k)" = null ] || fail "expires at $(expires_ms k)"
says 0 get k
has 'a value'
says 0 expire k --ttl 1ms
for _ in $(seq 600); do
    "$quorate" get k >/dev/null 2>&1 || break
    sleep 0.05
done
says 1 get k
says 1 expire k --ttl 1h --format json
has '"found":false,"dot":null,"context":null'

# Several keys: each for itself.
says 0 put a 1
says 0 put b 2
says 0 put siblings left --blind siblings
says 0 put siblings right --blind siblings
says 1 expire a missing b --ttl 12h
has 'expire missing: no such key'
has $'a\t'
has $'b\t'
says 6 expire a siblings missing --ttl 12h
has 'expire siblings: the key has 2 siblings'
says 0 expire a b --ttl 12h --format text --w all
has 'key      b'
has 'expires  20'
has '3 acknowledgements, w 3 (all)'
says 0 expire a --ttl 1800ms --explain
has 'rewrites the value'
says 2 expire a
has '--ttl never'
says 2 expire a --ttl none
says 2 expire a --ttl 1h --r 4
has 'r must be 1..3'

cluster_end || fail 'a node did not end well'
[ "$failures" -eq 0 ] || exit 1
