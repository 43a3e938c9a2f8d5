#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What an application sees on five nodes: listings, ETags, counters and equal siblings. Then three
# nodes die, and no API or example may report a stored link as a plain miss.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl node python3
# shellcheck source=tests/lib/five_nodes.sh
. tests/lib/five_nodes.sh
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh

# answers STATUS PATH [CURL-ARGUMENT...]: the response is in $out.
answers() {
    out=$(curl -si "${node_webs[1]}$2" "${@:3}" | tr -d '\r')
    has "HTTP/1.1 $1 "
}

# resp COMMAND...: the replies of one connection are in $out, on one line.
resp() {
    exec 9<>"/dev/tcp/127.0.0.1/${node_redis_ports[1]}"
    printf '%s\r\n' "$@" QUIT >&9
    out=$(tr -s '\r\n' ' ' <&9)
    exec 9<&-
}

five_begin

answers 200 '/keys/urls?prefix=19&limit=2'
has '{"keys":[{"key":"19"},{"key":"190"}],"more":true,"after":"190"}'
answers 200 '/keys/urls?prefix=19&after=198'
has '{"keys":[{"key":"199"}],"more":false}'

# Listings give up on a paused node, and leave the connection usable.
kill -STOP "${node_pids[5]}"
answers 200 '/keys/urls?prefix=199&timeout=30s' "${node_webs[1]}/kv/urls/199?timeout=30s"
has '{"keys":[{"key":"199"}],"more":false}'
has https://example.com/
says 0 keys -b urls 199
has 199

# A node that is told twice to stop exits cleanly, although a listing still waits.
exec 9<>"/dev/tcp/${node_webs[2]/://}"
printf 'GET %s HTTP/1.1\r\nHost: %s\r\n\r\n' '/keys/urls?r=all&timeout=30s' "${node_webs[2]}" >&9
curl -so /dev/null "${node_webs[2]}/metrics"
kill -INT "${node_pids[2]}"
node_stop 2
exec 9<&-
kill -CONT "${node_pids[5]}"
five_start 2
soon 0 cluster status

answers 204 /kv/b/tag -X PUT -d a -H 'If-None-Match: *'
answers 200 /kv/b/tag
tag=$(sed -n 's/^ETag: //p' <<<"$out")
answers 204 /kv/b/tag -X PUT -d b -H "If-Match: $tag"
answers 412 /kv/b/tag -X PUT -d c -H "If-Match: $tag"

answers 200 '/counters/0/hits?add=5' -X POST
redis_says "${node_redis_ports[2]}" 'INCR hits' 6

answers 204 /kv/b/twice -X PUT -d a
answers 204 /kv/b/twice -X PUT -d a
answers 300 /kv/b/twice
answers 200 '/kv/b/twice?collapse=true'
says 6 get -b b twice
says 0 get -b b twice --collapse
[ "$out" = a ] || fail "equal siblings: $out"
answers 204 /kv/b/twice -X PUT -d b
answers 300 '/kv/b/twice?collapse=true'
says 6 get -b b twice --collapse

resp 'QUORATE HELP'
has 'GET <key> [R <level>] [PR <level>]'
for wrong in 'GET k W 1' 'GET k R' 'PUT k v R 1' 'DEL k W many' 'GET k R 7' 'PUT k v W 7' 'DEL k W 7'; do
    resp "QUORATE $wrong"
    has '-ERR'
done
sets=()
for i in $(seq 200); do
    sets+=("SADD s$i member")
done
resp 'QUORATE LEVEL all all' "${sets[@]}"

five_outage
out=$(sort -u "$TMPDIR/reads" | xargs)
[ "$out" = '200 404 true' ] || fail "exactly the misses must be marked: $out"
answers 200 /metrics
has "quorate_fallback_reads_total $(grep -c ^404 "$TMPDIR/reads")"$'\n'
answers 503 "/kv/urls/$orphan?pr=1"
answers 503 '/keys/urls?r=1'
answers 503 "/kv/urls/$orphan"
has 'the key may exist'
says 3 get -b urls "$orphan"
says 3 del -b urls "$orphan"
says 1 get -b urls "$orphan" --pr 0 --format json
has '"fallback_only":true'
has "warning: no owner of $orphan answered"
says 0 get -b urls "$survivor"
[ "$out" = https://example.com/ ] || fail "a read that reached an owner: $out"
for i in $(seq 200); do
    out=$("$QUORATE_BIN/quorate" set members "s$i" 2>&1) || break
done
has 'no owner of the key answered'

# A level applies to its command, and not to the next one on the connection.
for key in $(seq 200); do # finds one that has an owner left
    resp 'QUORATE LEVEL one one' "SET $key v"
    [[ $out == *CLUSTERDOWN* ]] || break
done
for command in 'PUT k v W all' 'PUT k v W 1 PW all' 'DEL k W all' 'GET k R all' 'GET k R 1 PR all'; do
    resp 'QUORATE LEVEL one one' "QUORATE ${command/k/"$key"}" "QUORATE PUT $key v" "QUORATE GET $key"
    [[ $out == '+OK -CLUSTERDOWN'*' +OK *'*' v +OK ' ]] || fail "$command for $key: $out"
done

mkdir "$TMPDIR/node_modules" && ln -s "$PWD" "$TMPDIR/node_modules/quorate"
export NODE_PATH=$TMPDIR/node_modules PYTHONPATH=client/python PYTHONDONTWRITEBYTECODE=1
shortener_start "$QUORATE_ENDPOINTS" "$QUORATE_BIN/../tests/system/shorten_main"
shortener_check_outage C
shortener_start "$QUORATE_ENDPOINTS" python3 examples/python/shorten.py
shortener_check_outage Python
shortener_start "$QUORATE_ENDPOINTS" node examples/node/shorten.js
shortener_check_outage Node.js
[ "$failures" = 0 ]
