#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The cluster clients of redis-py, ioredis, go-redis, Jedis, Lettuce and Spring keep running with their
# default settings through faults and a join. After each event they must list and flush every key, and
# the Spring application must log a user in. The notes count the errors that they saw.
#
# MODE=yes compares another value of redis-cluster, and READ_FROM=replicas changes the clients.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
PATH=$PWD/build/tools/bin:$PATH # Debian's Go is too old for go-redis
need go mvn javac java node npm python3
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

cp -R tests/release/redis_cluster "$TMPDIR/" && cd "$TMPDIR/redis_cluster" || exit 1
build() {
    python3 -m pip install --target . redis==8.2.1 &&
        npm install --ignore-scripts --no-audit --no-fund --prefix . ioredis@5 &&
        go mod tidy && CGO_ENABLED=0 go build -o client . &&
        mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies &&
        javac -cp 'target/dependency/*' ./*.java
}
build >build.log 2>&1 || { cat build.log && exit 1; }

endpoints=()
start() {
    endpoints[$1]=${endpoints[$1]:-127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")}
    node_start "$1" "$QUORATE_BIN/quorate-node" --redis "${endpoints[$1]}" --redis-flush yes \
        --redis-cluster "${MODE:-redirect}"
    node_ready "$1" || exit 1
}

check() {
    local verdict='the driver has exited'
    echo "$1" >&"${driver[1]}" && read -r verdict <&"${driver[0]}"
    [ "$verdict" = ok ] || fail "$1: $verdict"
}

for n in 1 2 3; do start $n; done
nodes_found 16
soon 0 verify --wait 1m
coproc driver { exec python3 driver.py "${READ_FROM:-masters}" "${endpoints[@]}"; }
node_pids[8]=$!
check healthy

kill -KILL "${node_pids[3]}"
wait "${node_pids[3]}" 2>/dev/null
check kill
start 3
soon 0 cluster status
check return

node_stop 2
check stop
start 2
soon 0 cluster status
check restart

start 4
soon 0 cluster plan join n4
says 0 cluster plan commit --wait
check join

input=${driver[1]}
exec {input}>&-
wait "${node_pids[8]}" || fail 'the driver failed'
node_pids[8]=
[ "$failures" = 0 ]
