#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Contexts get a seal while a client writes with them, and none of its requests fails. Then one that
# somebody made up is refused at each door, and clients of all languages carry theirs unchanged.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1

head -c 32 /dev/urandom | base64 >cluster.key
chmod 600 cluster.key
http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
redis=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --cluster-key cluster.key --http "$http" --redis "$redis"
node_start 2 "$QUORATE_BIN/quorate-node" --cluster-key cluster.key
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16
export QUORATE_PASSWORD=r00t-of-all
out=$("$QUORATE_BIN/quorate" user add root <<<"$QUORATE_PASSWORD" 2>&1) || fail "user add: $out"
says 0 user grant root admin --all
export QUORATE_USER=root
says 7 access seal
has 'access is off'
says 0 access on

# token_of KEY: its context into $token.
token_of() {
    says 0 get "$1" -f json
    token=${out#*'"context":"'}
    token=${token%%\"*}
}

# ---- switched on under load ----------------------------------------------------------------------

says 7 access seal
has 'n3 is down or has no cluster-key'
node_stop 3
node_start 3 "$QUORATE_BIN/quorate-node" --cluster-key cluster.key
node_ready 3
"$QUORATE_BIN/quorate" bench f --check --keys 500 --load --connections 8 --rate 1000 --warm-up 1ms \
    --duration 1h -f json >bench.json 2>bench.log &
bench=$!
for ((i = 0; i < 400; i++)); do
    timeout 20 "$QUORATE_BIN/quorate" get -b bench user000000000499 >out 2>&1 && break
    sleep 0.05
done
[ $i -lt 400 ] || fail "bench does not load: $(cat out bench.log)"
says 0 put k v
token_of k
plain=$token
for ((i = 0; i < 200; i++)); do # n3 has just come back
    timeout 20 "$QUORATE_BIN/quorate" access seal >out 2>&1 && break
    sleep 0.05
done
[ $i -lt 200 ] || fail "access seal: $(cat out)"
token_of k
[ "$token" != "$plain" ] || fail 'there is no seal'
says 0 put k w --context "$plain"
sleep 0.5 # under load
says 0 access seal-only
sleep 0.5
says 0 user list
has 'unsigned contexts are rejected'
kill -INT "$bench"
wait "$bench"
[ $? = 130 ] || fail "bench: $(cat bench.log)"
grep -q '"failed":0,' bench.json || fail "requests failed: $(cat bench.json)"

# ---- what somebody made up -----------------------------------------------------------------------

# tries TOKEN WORDS: no node and no door takes it, and the command line says why.
tries() {
    local n
    for n in 1 2 3; do
        says 2 -e "127.0.0.1:${node_clients[n]}" put k evil --context "$1"
        has "$2"
        says 2 -e "127.0.0.1:${node_clients[n]}" del k --context "$1"
    done
    out=$(curl -s -m 20 -u "root:$QUORATE_PASSWORD" -o /dev/null -w '%{http_code}' -X PUT -d evil \
        -H "Quorate-Context: $1" "http://$http/kv/default/k")
    [ "$out" = 400 ] || fail "HTTP: $out for $1"
}

token_of k
tries "$plain" 'the causal context is unsigned'
tries "${token:0:4}AAAA${token:8}" 'this cluster did not issue this causal context'
says 0 put other v
says 2 put other evil --context "$token"
node_stop 2
node_start 2 "$QUORATE_BIN/quorate-node" --cluster-key cluster.key
node_ready 2
tries "$plain" 'the causal context is unsigned'
says 0 get k
has w

# ---- each client carries its own -----------------------------------------------------------------

# resolves KEY COMMAND...: two texts stand side by side; the command replaces both.
resolves() {
    local key=$1
    shift
    says 0 put "$key" one --blind overwrite
    says 0 put "$key" two --blind siblings
    says 6 get "$key"
    out=$("$@" 2>&1) || fail "$*: $out"
    says 0 get "$key" --format raw
    [ "$out" = both ] || fail "$*: '$out' stands there"
}

by_command() {
    token_of c
    says 0 put c both --context "$token"
}

# by_http KEY OPTION...: the options say who asks.
by_http() {
    local url=http://$http/kv/default/$1
    shift
    curl -s -m 20 "$@" -D head -o /dev/null "$url"
    curl -s -m 20 -f "$@" -X PUT -d both \
        -H "$(grep -i '^quorate-context' head | tr -d '\r')" "$url"
}

cat >replace.py <<'END'
import quorate
with quorate.Client() as db:
    entry = db.get("python")
    db.put("python", "both", context=entry.context)
END
cat >replace.js <<'END'
const { Client } = require(`${process.env.CLIENT}/index.js`);
(async () => {
    const client = new Client();
    const { context } = await client.get('node');
    await client.put('node', 'both', { context });
    client.close();
})();
END
resolves c by_command
resolves http by_http http -u "root:$QUORATE_PASSWORD"
says 0 user key root
resolves bearer by_http bearer -H "Authorization: Bearer ${out##* }"
if python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
    resolves python env PYTHONPATH="$root/client/python" PYTHONDONTWRITEBYTECODE=1 python3 replace.py
fi
if command -v node >/dev/null; then
    resolves node env CLIENT="$root/client/node" node replace.js
fi

# Redis clients see it as a text.
exec 9<>"/dev/tcp/${redis%:*}/${redis#*:}"
printf 'AUTH root %s\r\nSET t one\r\nQUORATE GET t\r\n' "$QUORATE_PASSWORD" >&9
for word in +OK +OK '*2' '$' context; do
    read -r -t 20 line <&9
    [ "$word" = context ] || [ "${line#"$word"}" != "$line" ] || fail "Redis: '$line' instead of $word"
done
read -r -t 20 _ <&9
read -r -t 20 _ <&9
printf 'QUORATE PUT t two CONTEXT %s\r\nGET t\r\n' "${line%$'\r'}" >&9
printf '%s\r\n' 'APPEND t !' 'HSET h a 1' 'HSET h a 2 b 3' 'HDEL h a' 'HLEN h' 'RENAME h g' \
    'HGET g b' 'DEL g t' 'SADD s a b c' 'SADD s a d e f' 'DEL s' 'SADD s a b' 'SET s v' \
    "SADD l $(seq -s ' ' 4000)" 'DEL l' 'SCARD l' QUIT >&9
out=$(timeout 20 tr -d '\r' <&9)
exec 9>&-
case $out in
*$'\ntwo\n:4\n:1\n:1\n:1\n:1\n+OK\n$1\n3\n:2\n:3\n:3\n:1\n:2\n+OK\n:4000\n:1\n:0\n+OK') ;;
*) fail "Redis: $out" ;;
esac

# ---- the way back --------------------------------------------------------------------------------

says 7 access unseal
has 'use access seal first'
says 0 access seal
says 0 put k x --context "$plain"
token_of k
says 0 access unseal
says 0 put k y --context "$token"
token_of k
says 0 put k z --context "$token"
node_stop 1 2 3
[ "$failures" = 0 ]
