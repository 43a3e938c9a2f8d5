# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Shared by tests/released/write.sh and the tests that read its data. Set `release` to the release's
# folder before sourcing this file. `state` names the data under test, such as clean or killed.

: "${release:?}" "${state:=clean}"
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need python3 node curl xz
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/redis.sh
. tests/lib/redis.sh
redis=$("$QUORATE_BIN/../tests/system/free_port_main")
http=$("$QUORATE_BIN/../tests/system/free_port_main")

# start NUMBER...: starts n1 and these nodes.
start() {
    local n
    node_start 1 "$QUORATE_BIN/quorate-node" --redis "127.0.0.1:$redis" --http "127.0.0.1:$http"
    for n in "$@"; do
        node_start "$n" "$QUORATE_BIN/quorate-node"
    done
    node_ready 1 "$@" || exit 1
}

# dynamo OPERATION BODY
dynamo() {
    curl -sS "http://127.0.0.1:$http/" -H "X-Amz-Target: DynamoDB_20120810.$1" -d "$2"
}

# transfer NUMBER: a transaction moves 7 between this pair of accounts.
transfer() {
    local add='{"Update":{"TableName":"accounts","UpdateExpression":"ADD n :n",
        "ExpressionAttributeValues":{":n":{"N":"AMOUNT"}},"Key":{"p":{"S":"'$1'/AMOUNT"}}}}'
    [ "$(dynamo TransactWriteItems "{\"TransactItems\":[${add//AMOUNT/-7},${add//AMOUNT/7}]}")" = '{}' ]
}

# A Redis script moves 7 between two keys in one commit, and returns the second balance.
# shellcheck disable=SC2034
payment="eval \"redis.call('decrby', KEYS[1], 7) return redis.call('incrby', KEYS[2], 7)\" 2 {bank}a {bank}b"

# Prints keys and values that compress well only with a dictionary.
documents() {
    seq -w 1000 | sed "s/.*/&\t& $(seq -s , 1000 37 3500)/"
}

# sort_keys OPERATION PARAMETERS: those of the items that it returns, a line each.
sort_keys() {
    dynamo "$1" "{\"TableName\":\"links\"$2}" | grep -o '"n":{"N":"[^"]*' | cut -d '"' -f 6
}

all_five() {
    [ "$(paste -sd ' ')" = '-5 1.5 2 10 300' ]
}

values_are_there() {
    says 0 get plain-500 --r all --format raw
    has 'value number 500'
    says 1 get plain-110
    says 6 get both
    says 7 put claim bob --if-absent
    redis_says "$redis" 'get text' hello
    redis_says "$redis" 'get session' alive
    redis_says "$redis" 'get visits' 42
    redis_says "$redis" 'scard tags' 2
    redis_says "$redis" 'sismember tags blue' 1
    redis_says "$redis" 'hget ada title' countess
    sort_keys Query ',"KeyConditionExpression":"p = :p",
        "ExpressionAttributeValues":{":p":{"S":"a"}}' | all_five || fail "$state: Query"
    sort_keys Query ',"IndexName":"by-owner","KeyConditionExpression":"#o = :o",
        "ExpressionAttributeNames":{"#o":"owner"},"ExpressionAttributeValues":{":o":{"S":"ada"}}' |
        sort -n | all_five || fail "$state: Query of the index"
    sort_keys Scan '' | sort -n | all_five || fail "$state: Scan"
}

metric_names() {
    curl -sS "http://127.0.0.1:$http/metrics" | awk '$2 == "TYPE" { print $3 }'
}

setting_names() {
    "$QUORATE_BIN/quorate-node" --settings | grep -oE -- '--[a-z-]+'
}

# still_there FILE: each of its lines is among those on standard input.
still_there() {
    ! grep -vxFf - "$1"
}

programs_run() {
    local headers
    tar xJf "$release/headers.tar.xz" -C "$TMPDIR" || exit 1
    ln -sf "$QUORATE_BIN/../lib/libquorate.so" "$TMPDIR/libquorate.so.0"
    for headers in "$TMPDIR/headers" client; do
        { cc -Wall -Wextra -Werror "$release/program.c" -I"$headers" "$TMPDIR/libquorate.so.0" \
            -Wl,-rpath,"$TMPDIR" -luv -o "$TMPDIR/program" && "$TMPDIR/program" "$QUORATE_ENDPOINTS"; } ||
            fail "program.c with the headers in $headers"
    done
    PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=client/python python3 "$release/program.py" || fail program.py
    node "$release/program.js" || fail program.js
    need go
    (cd client/go && go run "$release/program.go" "127.0.0.1:$http") || fail program.go
    # Every Redis block is isolated, so nothing counts the others any more.
    { metric_names && echo quorate_redis_unisolated_total; } | still_there "$release/metrics.txt" ||
        fail 'these metrics are gone'
    setting_names | still_there "$release/settings.txt" || fail 'these settings are gone'
}

# directories_open: starts four nodes on the data directories of $state, and checks their values.
directories_open() {
    tar xJf "$release/$state.tar.xz" -C "$TMPDIR" --exclude ring || exit 1 # it names old ports
    start 2 3 4
    nodes_finalized
    says 0 verify --wait 50s
    values_are_there
    says 0 user list
    has ada
    [ "$state" = killed ] || return 0
    says 0 get without-n3-100 --r all --format raw
    has 'n3 was away 100'
    redis_says "$redis" 'hget ada died' 1852
}

# cluster_create SHARDS: starts an empty cluster of three nodes.
cluster_create() {
    start 2 3
    nodes_found "$1"
    soon 0 cluster status
}

# cluster_delete NUMBER...: stops these nodes and deletes all data directories.
cluster_delete() {
    node_stop "$@"
    rm -r "$TMPDIR"/n?
}
