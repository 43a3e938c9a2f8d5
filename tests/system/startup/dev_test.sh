#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-node --dev serves every API at the first attempt after it reports that it is ready.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
root=$PWD
cd "$TMPDIR" || exit 1

# dev NUMBER [SETTING...]
dev() {
    rm -f banner "ports$1"
    mkfifo banner
    "$QUORATE_BIN/quorate-node" --dev --listen 127.0.0.1:0 --port-file "ports$1" "${@:2}" >banner 2>"n$1.log" &
    supervisors[$1]=$!
    read -r out <banner
    [[ $out == 'quorate is ready'* && -s ports$1 ]] || { cat "n$1.log" && exit 1; }
    QUORATE_ENDPOINTS=$(address "$1" client)
    export QUORATE_ENDPOINTS
}

# ask KIND: sends standard input to that port of node 1, and reads until the node closes the connection.
ask() {
    exec 3<>"/dev/tcp/$(address 1 "$1" | tr : /)"
    cat >&3
    out=$(cat <&3)
}

# http 'METHOD PATH' BODY [HEADER]
http() { ask http < <(printf '%s HTTP/1.0\r\n%s\r\nContent-Length: %d\r\n\r\n%s' "$1" "${3:-Host: 127.0.0.1}" "${#2}" "$2"); }
dynamo() { http 'POST /' "{\"TableName\":\"things\",$2}" "X-Amz-Target: DynamoDB_20120810.$1"; }
has_no_data() { ! compgen -G 'quorate-dev.*'; }

dev 1
ask redis < <(printf 'SET k by-redis\r\nGET k\r\nQUIT\r\n')
has by-redis
dynamo CreateTable '"BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
    "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]'
dynamo PutItem '"Item":{"id":{"S":"k"},"v":{"S":"by-dynamo"}}'
has 'x-amz-crc32: 2745614147' # of {}
dynamo GetItem '"Key":{"id":{"S":"k"}}'
has by-dynamo
http 'PUT /kv/web/k' by-http
http 'GET /kv/web/k' ''
has by-http
says 0 put --if-absent k by-cli
says 0 get k
has by-cli
if python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
    out=$({
        sed -n "/^import quorate/,/^\`/{/^\`/d; s/127.0.0.1:7400/$QUORATE_ENDPOINTS/; p}" "$root/README.md"
        echo 'print(db.counter_get("visits"), db.counter_get("none"), db.delete_whole("k"))'
    } | PYTHONPATH=$root/client/python python3 -B - 2>&1)
    [ "$out" = $'book\n1\n1 0 1' ] || fail "the example of the README prints: $out"
fi
if command -v node >/dev/null; then
    says 0 counter add clicks 5
    out=$(node -e 'const db = new (require(process.argv[1]).Client)();
        db.counter("clicks").add().then((n) => console.log(String(n))).finally(() => db.close())' "$root/client/node" 2>&1)
    [ "$out" = 6 ] || fail "a counter in Node.js: $out"
fi
[ "$(du -sm quorate-dev.* | cut -f 1)" -lt 64 ] || fail "too large: $(du -sm quorate-dev.*)"

dev 2 --data kept # beside the first
says 0 put k still-here
stop 1
has_no_data || fail 'the temporary data outlived the node'
stop 2
dev 2 --data kept
says 0 get k
has still-here
stop 2

# No socket takes the number of a closed standard stream.
rm ports1
"$QUORATE_BIN/quorate-node" --dev --listen 127.0.0.1:0 --port-file ports1 <&- >&- 2>&- &
supervisors[1]=$!
await 'a node without standard streams is ready' test -s ports1
"$QUORATE_BIN/quorate-members" "$(address 1 gossip)" <&- >/dev/null 2>&-
(($? < 128)) || fail 'quorate-members aborts without standard streams'
stop 1
await 'its data is removed' has_no_data

dev 1
kill -KILL "${supervisors[1]}"
ends 1 137
await 'the data of a killed node is removed' has_no_data

out=$("$QUORATE_BIN/quorate-node" --dev --listen 127.0.0.1:0 --processes 2 2>&1)
has 'one node with one process'

[ "$failures" = 0 ]
