#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The rate and CPU time of each client library, beside its language's usual Redis client. It takes about four minutes.
#   LIBRARIES='c python asyncio node go' CALLS='get put' CALLERS='1 16 256 batch' ROUNDS=3 DURATION=1
# PREVIOUS names the built source tree of another release. A second table then compares its native clients.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

sources=$PWD/tests/bench/clients tools=$PWD/build/peers/clients hiredis=$PWD/build/peers/hiredis
export LIBRARIES=${LIBRARIES:-c python asyncio node go}

# build_c DIRECTORY LIBRARY: the worker with a copy of that libquorate.
build_c() {
    mkdir -p "$1" && cp "$2/libquorate.so" "$1/libquorate.so.0" &&
        ${CC:-cc} -O2 -D_GNU_SOURCE -I. -Iclient -o "$1/c" "$sources/worker.c" "$1/libquorate.so.0" -luv \
            -isystem "$hiredis/include" "$hiredis/lib/libhiredis.so" "-Wl,-rpath,$1:$hiredis/lib"
}

install_c() {
    (bench_conda hiredis libhiredis) && build_c "$tools" "$bench_bin/../lib" &&
        { [ -z "${PREVIOUS:-}" ] || build_c "$tools/previous" "$PREVIOUS/build/release/lib"; }
}

install_python() {
    "$tools/venv/bin/python" -c 'import hiredis, redis' 2>/dev/null ||
        { python3 -m venv "$tools/venv" && "$tools/venv/bin/pip" install redis hiredis; }
}

install_asyncio() { install_python; }

install_node() { [ -d "$tools/node_modules/ioredis" ] || npm install --prefix "$tools" ioredis; }

install_go() {
    go version 2>/dev/null | grep -qE 'go1\.(2[4-9]|[3-9][0-9])' || bench_conda go go-nocgo
    mkdir -p "$tools/module" && cp "$sources"/{worker.go,go.mod} "$tools/module" &&
        go mod edit -C "$tools/module" -replace "$(go list -C client/go -m)=$PWD/client/go" &&
        CGO_ENABLED=0 go build -C "$tools/module" -mod=mod -buildvcs=false -o "$tools/go"
}

mkdir -p "$tools"
bench_conda valkey valkey-server
for library in python $LIBRARIES; do
    declare -F "install_$library" >/dev/null || bench_fail "no such library: $library"
    "install_$library" >"$bench_dir/install.log" 2>&1 || bench_fail "cannot prepare $library" "$bench_dir/install.log"
done

port=$(free_port)
bench_spawn "$bench_dir/valkey.log" valkey-server --bind 127.0.0.1 --port "$port" --dir "$bench_dir" --save ''
valkey_pid=$bench_pid
bench_await valkey "$port" ping || bench_fail 'Valkey does not start' "$bench_dir/valkey.log"
cluster_start quorate 3 --http 127.0.0.1:0 --gossip-profile lan --durability interval=10000
bench_await "$bench_bin/quorate" -e "$cluster_endpoints" bucket set b --conflict lww || bench_fail 'cannot set the bucket'

set -o pipefail
NODE_PATH=$tools/node_modules "$tools/venv/bin/python" -B "$sources/compare.py" --tools "$tools" \
    --native "$cluster_endpoints" --http "$(sed -n 's/^http=//p' "$cluster_dir"/n?.ports | paste -sd ,)" \
    --nodes "$cluster_watch" --redis "127.0.0.1:$port" --valkey "$valkey_pid" \
    --machine "$(bench_machine)" | tee "$output" || bench_fail 'the measurement failed'
[ "${1:-}" != --write ] || bench_page clients
