#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# redlock, rate-limiter-flexible, rate-limit-redis and ratelimiter. Skipped without node, npm or its registry.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need node npm timeout

folder=${TMPDIR:?}/app
mkdir -p "$folder"
if ! timeout 300 npm install --ignore-scripts --no-save --no-audit --no-fund --prefix "$folder" \
    ioredis@5 redlock@4.2.0 rate-limiter-flexible@11.7.1 rate-limit-redis@6.0.1 \
    express-rate-limit@8.7.6 express@4 ratelimiter@3.4.1 >"$folder/npm.log" 2>&1; then
    tail -n 5 "$folder/npm.log"
    echo 'npm cannot install the libraries (no registry?)'
    exit 77
fi
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

NODE_PATH=$folder/node_modules timeout 240 node tests/release/redis_libraries.js "${redis_urls[@]}" ||
    fail 'a library does not work'
node_stop 1 2 3
[ "$failures" = 0 ]
