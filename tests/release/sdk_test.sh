#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The AWS SDKs for Go and Java, go-redis and Lettuce use one cluster while each node in turn is killed,
# including the one to which they are connected.
#
# The programs in sdk/ take the arguments `dynamo|redis ENDPOINT STOP_FILE`. They print a line for each
# round of requests until the file exists, and then check that every acknowledged write is there.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
PATH=$PWD/build/tools/bin:$PATH # Debian's Go is too old for these libraries
need go mvn javac java
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

cp -R tests/release/sdk "$TMPDIR/" && cd "$TMPDIR/sdk" || exit 1
export AWS_EC2_METADATA_DISABLED=true CGO_ENABLED=0
build() {
    go mod tidy && go vet && go build -o clients . &&
        mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies &&
        javac -Xlint:all,-classfile,-path -Werror -cp 'target/dependency/*' Clients.java
}
build >build.log 2>&1 || { cat build.log && exit 1; }

declare -A endpoints clients
for api in dynamo redis; do
    endpoints[$api]=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
done

start() {
    local ports=()
    [ "$1" != 1 ] || ports=(--http "${endpoints[dynamo]}" --redis "${endpoints[redis]}")
    node_start "$1" "$QUORATE_BIN/quorate-node" "${ports[@]}"
}

# Waits until each client has made 20 more rounds.
all_progress() {
    local client goal
    for client in "${!clients[@]}"; do
        goal=$(($(wc -l <"$client.rounds") + 20))
        while (($(wc -l <"$client.rounds") < goal)); do
            kill -0 "${clients[$client]}" || { fail "$client: $(tail -n 20 "$client.err")" && exit 1; }
            sleep 0.1
        done
    done
}

trap 'kill "${clients[@]}" 2>/dev/null; nodes_end' EXIT
for n in 1 2 3; do start $n; done
nodes_found 16
soon 0 verify --wait 1m
for api in dynamo redis; do
    touch {go,java}-$api.rounds
    ./clients $api "${endpoints[$api]}" stop >go-$api.rounds 2>go-$api.err &
    clients[go-$api]=$!
    java -XX:TieredStopAtLevel=1 -cp '.:target/dependency/*' Clients $api "${endpoints[$api]}" stop \
        >java-$api.rounds 2>java-$api.err &
    clients[java-$api]=$!
done
for victim in 2 3 1; do
    all_progress
    kill -KILL "${node_pids[victim]}"
    wait "${node_pids[victim]}" 2>/dev/null
    [ $victim = 1 ] || all_progress
    start $victim
    node_ready $victim || exit 1
done
all_progress
touch stop
for client in "${!clients[@]}"; do
    wait "${clients[$client]}" || fail "$client: $(tail -n 20 "$client.err")"
    echo "note: $client: $(wc -l <"$client.rounds") rounds, $(grep -c ^retried "$client.err") steps retried"
    grep ^retried "$client.err"
done
[ "$failures" = 0 ]
