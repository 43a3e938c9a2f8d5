#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Users and rights as people meet them: access is switched on while a client that has logged in reads
# and writes, and none of its requests fails. Then each door serves who may and refuses who may not,
# and no password stands anywhere.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/roll.sh
. tests/lib/roll.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1

# gives PASSWORD CODE ARGUMENT...: as says, with the password on standard input.
gives() {
    local password=$1 wanted=$2 code
    shift 2
    out=$(timeout 60 "$QUORATE_BIN/quorate" "$@" <<<"$password" 2>&1)
    code=$?
    [ "$code" = "$wanted" ] || fail "quorate $*: exit code $code instead of $wanted: $out"
}

# by USER CODE ARGUMENT...: as says, logged in. A node hashes a wrong password every time, which is
# slow on a busy machine, so a refusal gets a long timeout.
by() {
    local user=$1
    shift
    [ "$1" != 7 ] || set -- "$@" --timeout 30s
    QUORATE_USER=$user QUORATE_PASSWORD=${passwords[$user]} says "$@"
}

declare -A passwords=([root]='r00t of it all' [ada]='ada:countess' [bob]=builder)
http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
redis=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "$http" --redis "$redis"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
node_ready 1 2 3 || exit 1
for ((i = 0; i < 100; i++)); do
    out=$(timeout 60 "$QUORATE_BIN/quorate" cluster init --nodes 3 --shards 16 --admin root \
        <<<"${passwords[root]}" 2>&1) && break
    sleep 0.1
done
[ $i -lt 100 ] || fail "cluster init: $out"

# ---- people, while everybody is served -----------------------------------------------------------

says 0 put -b notes k v
gives "${passwords[ada]}" 0 user add ada
gives "${passwords[bob]}" 0 user add bob
gives x 7 user add bob
has 'a user with this name already exists'
says 0 user grant ada read,write people
says 0 user grant bob read people --prefix b:
says 2 user grant bob read
has 'takes a BUCKET or --all'
says 2 user grant bob fly people
says 1 user grant eve read people
by ada 0 put -b people a:1 v
QUORATE_PASSWORD=wrong QUORATE_USER=ada says 7 get -b people a:1 --timeout 30s
has 'the name or the password is wrong'

# redis LINES COMMAND...: what a Redis client hears that sends all at once.
redis() {
    local wanted=$1
    shift
    exec 9<>"/dev/tcp/${redis%:*}/${redis#*:}"
    printf '%s\r\n' "$@" QUIT >&9
    out=$(timeout 20 tr -d '\r' <&9)
    exec 9>&-
    [ "$out" = "$wanted"$'\n+OK' ] || fail "Redis, $*: $out"
}

wrong='-WRONGPASS invalid username-password pair or user is disabled.'
says 0 user grant bob read,write "\$redis.0"
redis $'+OK\n+OK' 'SET k v' 'AUTH bob builder'
redis "$wrong" 'AUTH bob wrong'

# ---- switched on under load ----------------------------------------------------------------------

# answers: waits for a further second in which the client was answered.
answers() {
    local before
    before=$(awk '$2 > 0' answered | wc -l)
    for ((i = 0; i < 600; i++)); do
        [ "$(awk '$2 > 0' answered | wc -l)" -gt "$before" ] && return
        sleep 0.05
    done
}

# A node hashes a password once. On a busy machine that can outlast a request's default timeout.
for user in "${!passwords[@]}"; do
    by "$user" 0 cluster status --timeout 30s
done
: >answered
QUORATE_USER=root QUORATE_PASSWORD=${passwords[root]} client_begin
answers
says 0 access on
answers
client_end 'access on'

# ---- each door -----------------------------------------------------------------------------------

for n in 1 2 3; do
    endpoint=127.0.0.1:${node_clients[n]}
    says 7 -e "$endpoint" get -b people a:1
    has 'authentication required'
    says 7 -e "$endpoint" cluster status
    by ada 0 -e "$endpoint" get -b people a:1
    by ada 7 -e "$endpoint" get -b notes k
    has 'ada lacks read permission for this key in notes'
    by bob 7 -e "$endpoint" get -b people a:1
    by bob 1 -e "$endpoint" get -b people b:1
    by bob 7 -e "$endpoint" put -b people b:1 v
    by bob 0 -e "$endpoint" cluster status
    by bob 7 -e "$endpoint" user list
done
says_nothing_of() {
    [[ $out != *"$1"* ]] || fail "'$1' is shown: $out"
}

# Who may write and not read is shown no value.
by root 0 put -b inbox k hidden
by root 0 user grant bob write inbox
by bob 7 -f json put -b inbox k v --if-absent --explain
has 'the key already has a value'
says_nothing_of hidden
by bob 0 -f json expire -b inbox k --ttl 1h --explain
says_nothing_of hidden
by root 0 user revoke bob write inbox

by ada 0 keys -b people
has a:1
by root 0 user list
has 'access is on'
has 'keys b:...'
by root 0 -f json user list
has '"user":"bob","password":true,"grants":[{"rights":"read,write","bucket":"$redis.0","prefix":""},'
has '{"rights":"read","bucket":"people","prefix":"b:"}]'
by root 0 put -b notes --blind overwrite k w
by root 0 verify --wait 20s

# The load generator, in both protocols.
bench=(bench mixed=50 --keys 20 --connections 8 --operations 200 --warm-up 0)
by ada 0 "${bench[@]}" -b people
by bob 0 "${bench[@]}" --protocol redis -e "$redis"
QUORATE_PASSWORD=wrong says 7 "${bench[@]}" -b people --user ada
has 'the name or the password is wrong'
QUORATE_PASSWORD=wrong says 7 "${bench[@]}" --protocol redis -e "$redis" --user bob
has 'invalid username-password pair'

# The clients of other languages: what they say for the right password, a wrong one, and nobody.
cat >ask.py <<'END'
import os
import quorate
for login in ("ada", os.environ["PASSWORD"]), ("ada", "wrong"), None:
    try:
        with quorate.Client(login=login) as db:
            print(db.bucket("people").get("a:1").value.decode())
    except quorate.Error as error:
        print(error.code)
END
cat >ask.js <<'END'
const { Client } = require(`${process.env.CLIENT}/index.js`);
(async () => {
    for (const password of [process.env.PASSWORD, 'wrong', null]) {
        const client = new Client(undefined, password ? { login: { user: 'ada', password } } : {});
        await client.bucket('people').get('a:1').then(
            ({ value }) => console.log(String(value)), (error) => console.log(error.code));
        client.close();
    }
})();
END
if python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
    out=$(PASSWORD=${passwords[ada]} PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1 \
        python3 ask.py 2>&1)
    [ "$out" = $'v\nDENIED\nDENIED' ] || fail "Python: $out"
fi
if command -v node >/dev/null; then
    out=$(PASSWORD=${passwords[ada]} CLIENT=$root/client/node node ask.js 2>&1)
    [ "$out" = $'v\nDENIED\nDENIED' ] || fail "Node.js: $out"
fi

# asks STATUS PATH [OPTION...]: what HTTP answers.
asks() {
    local wanted=$1 path=$2 status
    shift 2
    status=$(curl -s -m 20 -o body -w '%{http_code}' "$@" "http://$http$path")
    [ "$status" = "$wanted" ] || fail "$path $*: $status instead of $wanted: $(cat body)"
}

asks 401 /kv/people/a:1
asks 401 /
asks 401 /cluster.json
asks 401 /metrics
asks 400 / -H 'X-Amz-Target: DynamoDB_20120810.ListTables' -d '{}'
asks 200 /healthz
asks 200 /readyz
asks 200 /kv/people/a:1 -u "ada:${passwords[ada]}"
asks 200 /kv/people/a:1 -u "ada:${passwords[ada]}" # known by now
asks 401 /kv/people/a:1 -u ada:wrong
asks 401 /kv/people/a:1 -H 'Authorization: Bearer abc'
asks 403 /kv/notes/k -u "ada:${passwords[ada]}"
asks 204 /kv/people/a:2 -u "ada:${passwords[ada]}" -T /dev/null
asks 200 / -u "bob:${passwords[bob]}"
asks 200 /cluster.json -u "bob:${passwords[bob]}"
asks 200 /metrics -u "bob:${passwords[bob]}"

# Nothing that a node tells of itself has a password in it, and none stands in its command line. Core
# files are named after threads: all have the name of the program, except the workers of libuv 1.50.
[ "$(sort -u "/proc/${node_pids[1]}"/task/*/comm | grep -vx libuv-worker)" = quorate-node ] ||
    fail 'a thread has a name of its own'
by root 0 -f json cluster status
out+=$(cat body "/proc/${node_pids[1]}/cmdline" | tr '\0' ' ')
for user in "${!passwords[@]}"; do
    says_nothing_of "${passwords[$user]}"
done

redis '-NOAUTH Authentication required.' 'GET k'
redis $'+OK\n$1\nv\n+OK' 'AUTH bob builder' 'GET k' 'SET k w'
redis "$wrong"$'\n-NOAUTH Authentication required.' 'AUTH bob wrong' 'GET k'
redis $'+OK\n-NOPERM get: ada lacks read permission for this key in $redis.0: an admin can grant it' \
    "AUTH ada ${passwords[ada]}" 'GET k'

# ---- changes hold on all nodes, also on one that was away ----------------------------------------

node_stop 3
QUORATE_USER=ada QUORATE_PASSWORD=${passwords[ada]} gives countess-2 0 user password ada
has '2 of 3 members have the change'
by ada 7 get -b people a:1
by root 0 user remove bob
by bob 7 get -b people b:1
node_start 3 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --http-open metrics
node_ready 3 || exit 1
http=$(sed -n 's/^http=//p' ports3)
asks 200 /metrics
asks 200 /healthz
asks 401 /cluster.json
passwords[ada]=countess-2
for ((i = 0; i < 200; i++)); do
    QUORATE_USER=ada QUORATE_PASSWORD=countess-2 timeout 20 "$QUORATE_BIN/quorate" \
        -e "127.0.0.1:${node_clients[3]}" get -b people a:1 >out 2>&1 && break
    sleep 0.05
done
[ $i -lt 200 ] || fail "n3 does not learn it: $(cat out)"
by bob 7 -e "127.0.0.1:${node_clients[3]}" get -b people b:1
by root 7 user remove root
has 'this would remove the last admin'

# ---- a lost password -----------------------------------------------------------------------------

echo 'root:found again' >admin
chmod 600 admin
node_stop 3
node_start 3 "$QUORATE_BIN/quorate-node" --admin admin --http 127.0.0.1:0 --http-open none
node_ready 3 || exit 1
http=$(sed -n 's/^http=//p' ports3)
asks 401 /metrics
asks 401 /healthz
asks 401 /readyz
for ((i = 0; i < 200; i++)); do
    grep -q 'root is now an admin with the password from the file' n3.log && break
    sleep 0.05
done
[ $i -lt 200 ] || fail "--admin: $(tail -n 3 n3.log)"
by root 7 user list
passwords[root]='found again'
by root 0 -e "127.0.0.1:${node_clients[1]}" access off
says 0 get -b notes k

# ---- by certificate ------------------------------------------------------------------------------

says 0 cert init
says 0 cert node sealed 127.0.0.1
says 0 cert client ada
says 0 cert client eve
"$QUORATE_BIN/quorate-node" --data sealed --name sealed --listen 127.0.0.1:0 --gossip 127.0.0.1:0 \
    --peer 127.0.0.1:0 --gossip-profile local --port-file sealed.ports --redis 127.0.0.1:0 --tls required \
    --tls-ca ca.crt --tls-cert sealed.pem 2>sealed.log &
node_pids[4]=$!
await_ports sealed $!
sealed=(--tls-ca ca.crt -e "$(sed -n 's/^client=//p' sealed.ports)")
gives 'r00t of it all' 0 cluster init --nodes 1 --replicas 1 --admin root "${sealed[@]}"
says 0 user add ada --no-password "${sealed[@]}"
says 0 user grant ada write people "${sealed[@]}"
says 0 user grant ada read,write "\$redis.0" "${sealed[@]}"
says 0 access on "${sealed[@]}"
says 0 put -b people a v "${sealed[@]}" --tls-cert ada.pem
says 0 "${bench[@]}" --protocol redis --tls-ca ca.crt --tls-cert ada.pem \
    -e "$(sed -n 's/^redis=//p' sealed.ports)"
says 7 get -b people a "${sealed[@]}" --tls-cert ada.pem
has 'ada lacks read permission'
says 7 put -b people a v "${sealed[@]}" --tls-cert eve.pem
has 'user eve does not exist'
says 7 put -b people a v "${sealed[@]}"
QUORATE_USER=ada QUORATE_PASSWORD=x says 7 put -b people a v "${sealed[@]}"

# sealed_redis ANSWER [OPTION...]: to PING, by TLS.
sealed_redis() {
    local wanted=$1
    shift
    out=$(printf 'PING\r\nQUIT\r\n' | timeout 20 openssl s_client -quiet -CAfile ca.crt \
        -connect "$(sed -n 's/^redis=//p' sealed.ports)" "$@" 2>/dev/null | tr -d '\r')
    [ "$out" = "$wanted"$'\n+OK' ] || fail "Redis by TLS, $*: $out"
}
if command -v openssl >/dev/null; then
    sealed_redis +PONG -cert ada.pem
    sealed_redis '-NOAUTH Authentication required.' -cert eve.pem
    sealed_redis '-NOAUTH Authentication required.'
fi
node_stop 4

# ---- a node ends at once while somebody waits for his login ---------------------------------------

exec 9<>"/dev/tcp/${redis%:*}/${redis#*:}"
printf 'PING\r\nAUTH root wrong\r\n' >&9
read -r -t 20 out <&9
has +PONG
kill "${node_pids[1]}"
for ((i = 0; i < 200; i++)); do
    grep -q 'SIGTERM: stopping' n1.log && break
    sleep 0.05
done
node_stop 1
exec 9>&-

# ---- no password stands anywhere -----------------------------------------------------------------

for word in 'r00t of it all' countess builder 'found again'; do
    grep -rlF -- "$word" n1 n2 n3 sealed ./*.log && fail "'$word' stands there"
done
node_stop 2 3
[ "$failures" = 0 ]
