#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Each command of Redis against nobody, a user without rights, one who may read, one who may write, and
# one who may do both. Who may not read never hears a value. A new command fails this until it has a row.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

# What is needed, then commands with commas between them. t is a text, c a counter, h a hash, s a set.
table='
nothing auth both both, hello 2 AUTH both both, reset, quit, post, host:
login asking, client id, cluster slots, command count, config get save, discard, echo x, exec, info
login multi, unwatch, ping, readonly, readwrite, role, select 0, time, quorate level one
read dbsize, keys *, scan 0, exists t, touch t, type t, ttl t, pttl t, expiretime t, pexpiretime t
read get t, mget t, getrange t 0 -1, substr t 0 -1, strlen t, quorate get t
read hexists h f, hget h f, hgetall h, hkeys h, hlen h, hmget h f, hscan h 0, hstrlen h f, hvals h
read scard s, sdiff s, sinter s, sintercard 1 s, sismember s m, smembers s, smismember s m, sscan s 0
read sunion s, srandmember s, hrandfield h, watch t, memory usage h, dump t
login wait 0 0, script load return, script flush, eval return 0, evalsha x 0, evalsha_ro x 0
read eval_ro return(redis.call(unpack(ARGV))) 1 t get t, eval return(redis.call(unpack(ARGV))) 1 t get t
write eval return(redis.call(unpack(ARGV))) 1 t set t x, eval return(redis.call(unpack(ARGV))) 1 h del h
both eval return(redis.call(unpack(ARGV))) 1 c incr c, spop s, copy t u
write set t x, set t x NX, set t x XX, setnx t x, setex t 99 x, psetex t 99000 x, mset t x
both incr c, incrby c 2, decr c, decrby c 2, hincrby h n 1
write quorate put t x, quorate del t, restore u 0 x
write hset h g x, hmset h g x, hsetnx h f x, hdel h f, sadd s m, srem s m
write expire t 99, pexpire t 99000, expireat t 9999999999, pexpireat t 9999999999000
both append t x, setrange t 0 x, getdel t, getex t EX 99, getset t x, set t x GET, set u x NX GET
both incrbyfloat c 1.5, hincrbyfloat h n 1.5, rename t u, renamenx t u
write del t, del t h, unlink t, persist t, expire h 99, set h x, flushdb
read zcard z, zcount z 0 1, zlexcount z - +, zscore z m, zmscore z m, zrank z m, zrevrank z m, zscan z 0
read zrange z 0 -1, zrevrange z 0 -1, zrangebyscore z 0 1, zrevrangebyscore z 1 0, zrandmember z
read zrangebylex z - +, zrevrangebylex z + -
write zadd z 1 m, zadd z NX 1 m, zrem z m, zremrangebyrank z 0 0, zremrangebyscore z 0 1, zremrangebylex z - +
both zadd z GT 1 m, zadd z CH 1 m, zadd z INCR 1 m, zincrby z 1 m, zpopmin z, zpopmax z, zmpop 1 z MIN
all flushall, slowlog get, slowlog len, slowlog reset'
declare -A may=([nothing]='nobody none reader writer both' [login]='none reader writer both'
    [read]='reader both' [write]='writer both' [both]=both [all]='') listed=()

# sends USER COMMAND...: $out is what he hears.
sends() {
    local user=$1
    shift
    out=
    [ "$user" = nobody ] || set -- "AUTH $user $user" "$@"
    exec 9<>"/dev/tcp/${redis%:*}/${redis#*:}"
    printf '%s\r\n' "$@" QUIT >&9
    IFS='' read -r -d '' -t 20 out <&9 2>/dev/null
    out=${out//$'\r'/} out=${out%$'\n'}
    exec 9>&-
}

keys_reset() {
    sends both 'DEL t u c h s z' 'SET t SECRET EX 999' 'INCR c' 'HSET h f SECRET' 'SADD s SECRET m' \
        'ZADD z 1 SECRET'
    [[ $out != *$'\n-'* ]] || fail "no keys: $out"
}

# tries NEED COMMAND
tries() {
    local user refusal=-NOAUTH
    listed[${2%% *}]=1
    for user in nobody none reader writer both; do
        sends $user "$2"
        if [[ " ${may[$1]} " == *" $user "* ]]; then
            [[ $out != *-NOAUTH* && $out != *-NOPERM* && $out != *'wrong number'* ]] ||
                fail "$2 by $user: $out"
        else
            [[ $out == *"$refusal"* ]] || fail "$2 by $user is not refused: $out"
        fi
        [[ $out != *SECRET* || $user == reader || $user == both ]] || fail "$2 shows $user: $out"
        refusal=-NOPERM
    done
    [[ $1 != write && $1 != both ]] || keys_reset
}

node_start 1 "$QUORATE_BIN/quorate-node" --redis 127.0.0.1:0 --redis-flush yes \
    --durability interval=1000
node_ready 1 || exit 1
redis=$(sed -n 's/^redis=//p' ports1)
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
timeout 60 "$QUORATE_BIN/quorate" cluster init --nodes 1 --replicas 1 --shards 4 --admin root \
    <<<root >/dev/null || fail 'no cluster'
for user in none reader writer both; do
    timeout 60 "$QUORATE_BIN/quorate" user add $user <<<$user >/dev/null || fail "no user $user"
done
says 0 user grant reader read "\$redis.0"
says 0 user grant writer write "\$redis.0"
says 0 user grant both read,write "\$redis.0"
says 0 access on
# A first login hashes the password. On a busy machine, commands pipelined behind it would time out.
for user in none reader writer both; do sends $user; done
keys_reset

while read -r need rest; do
    IFS=, read -ra commands <<<"$rest"
    for command in "${commands[@]}"; do
        tries "$need" "${command# }"
    done
done <<<"$table"

sends both 'COMMAND COUNT'
[ "$out" = $'+OK\n:'"${#listed[@]}"$'\n+OK' ] ||
    fail "the table has ${#listed[@]} commands, and the node says: $out"
node_stop 1
[ "$failures" = 0 ]
