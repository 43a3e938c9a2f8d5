#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Writes of which one wins, as people ask for them: by the command line, over HTTP, and by the lease of
# the examples.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "$http"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16

# token COMMAND...: the token on standard output, whatever comes on standard error; the code in $code.
token() {
    token=$("$QUORATE_BIN/quorate" "$@" 2>"$TMPDIR/said")
    code=$?
}

# ---- the command line
says 0 put claim ann --if-absent
says 7 put claim bob --if-absent
has 'the key already has a value'
says 0 get claim --latest
[ "$out" = ann ] || fail "claim has '$out'"
says 7 put nobody x --if-present
says 1 get nobody --latest
says 0 put claim ann2 --if-present
has A # its token

token put claim carl --if-absent
[ "$code" = 7 ] || fail "code $code"
before=$token
says 0 put claim carl --if "$before"
says 7 put claim dora --if "$before"
token del claim --if "$before"
[ "$code" = 7 ] || fail "code $code"
says 0 del claim --if "$token"
says 7 del claim --if "$token"
says 7 put claim emil --if "$token"
has 'has no value (--if-absent creates it)'
says 1 get claim
says 0 put claim emil --if-absent --ttl 1ms --format json
has '"dot":"'
for _ in $(seq 600); do
    "$QUORATE_BIN/quorate" get claim --latest >/dev/null 2>&1 || break
    sleep 0.02
done
says 0 put claim frida --if-absent
says 7 put claim gustav --if-absent --format json
has '"value":"frida"'
says 7 put claim gustav --if-absent --format text --explain
[ "$(grep -c 'coordinated by' <<<"$out")" = 1 ] || fail "it is explained twice, or never: $out"
says 2 put claim x --if-absent --context "$token"
has 'are mutually exclusive'
says 1 get claim other --latest --format json
has '"value":"frida"'
has '"key":"other","found":false'

# ---- HTTP
# answers STATUS CURL-ARGUMENT...
answers() {
    local wanted=$1 status
    shift
    status=$(curl -s -o "$TMPDIR/body" -D "$TMPDIR/headers" -w '%{http_code}' "$@")
    [ "$status" = "$wanted" ] || fail "curl $*: $status instead of $wanted: $(cat "$TMPDIR/body")"
}
if command -v curl >/dev/null; then
    url=http://$http/kv/claims/7
    answers 204 -X PUT -H 'If-None-Match: *' --data-binary ann "$url"
    answers 412 -X PUT -H 'If-None-Match: *' --data-binary bob "$url"
    grep -q '^PRECONDITION ' "$TMPDIR/body" || fail "$(cat "$TMPDIR/body")"
    context=$(sed -n 's/^Quorate-Context: \(.*\)\r$/\1/p' "$TMPDIR/headers")
    answers 204 -X PUT -H "If-Match: \"$context\"" --data-binary bob "$url"
    answers 412 -X DELETE -H "If-Match: \"$context\"" "$url"
    answers 200 "$url?latest=true"
    [ "$(cat "$TMPDIR/body")" = bob ] || fail "claims/7 has $(cat "$TMPDIR/body")"
fi

# ---- a lease: one at a time, with numbers that grow
lease() {
    # shellcheck disable=SC2016
    "$QUORATE_BIN/../tests/system/lease_main" "$QUORATE_ENDPOINTS" disk 5 sh -c \
        'mkdir "$0/held" || echo two >>"$0/bad"; echo "$LEASE" >>"$0/leases"; sleep 0.1; rmdir "$0/held"' "$TMPDIR"
}
says 0 bucket set leases --ttl 1h
leases=()
for _ in 1 2 3 4 5; do
    lease &
    leases+=($!)
done
wait "${leases[@]}" || fail 'a lease failed'
[ ! -e "$TMPDIR/bad" ] || fail 'two had the lease at once'
[ "$(cat "$TMPDIR/leases")" = "$(seq 5)" ] || fail "leases: $(tr '\n' ' ' <"$TMPDIR/leases")"
says 0 get -b leases disk --format json
[[ $out =~ \"expires_ms\":null ]] || fail "the lease has the bucket's time to live: $out"
[ "$failures" = 0 ]
