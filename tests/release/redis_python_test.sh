#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Locks and transactions of redis-py, Flask-Limiter and the incr of django-redis, from Debian.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
if ! /usr/bin/python3 -c 'import redis, django_redis, flask_limiter' 2>/dev/null; then
    echo 'needs python3-redis, python3-django-redis and python3-flask-limiter (make release-check installs them)'
    exit 77
fi
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

timeout 240 /usr/bin/python3 tests/release/redis_libraries.py "${redis_urls[@]}" ||
    fail 'a library does not work'
node_stop 1 2 3
[ "$failures" = 0 ]
