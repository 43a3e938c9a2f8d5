#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# phpredis returns false for most errors. Its retry loop with WATCH must count exactly, and its
# refused commands must be noticed.
# shellcheck disable=SC2016 # the variables are PHP's
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
if ! php -r 'new Redis();' &>/dev/null; then
    echo 'needs php-cli and php-redis (make release-check installs them)'
    exit 77
fi
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh

# php_at NODE CODE
php_at() {
    timeout 240 php -r '$r = new Redis(); $r->connect("127.0.0.1", $argv[1]);'"$2" "${redis_urls[$1]##*:}" 2>&1
}

clients=()
for i in {1..8}; do
    php_at $((i % 3 + 1)) 'for ($i = 0; $i < 25; $i++) {
        do {
            $r->watch("n");
            $n = (int)$r->get("n");
        } while (!$r->multi()->set("n", $n + 1)->exec());
    }' &
    clients+=($!)
done
wait "${clients[@]}"
total=$(php_at 1 'echo $r->get("n");')
[ "$total" = 200 ] || fail "200 increments gave $total"

[[ $(php_at 1 '$r->watch("n"); $r->multi()->set("other", 1)->exec();') = *Exception*'one key'* ]] ||
    fail 'a block with a second key raises no exception'
[[ $(php_at 1 '$r->flushDb();') = *Exception*--redis-flush* ]] || fail 'FLUSHDB raises no exception'
[ "$(php_at 1 '$r->lPush("q", 1); $r->lPush("q", 2); echo $r->info()["refused_lpush"];')" = 2 ] ||
    fail 'INFO does not count LPUSH'
node_stop 1 2 3
[ "$(grep -c "refused the Redis command 'lpush'" "$TMPDIR/n1.log")" = 1 ] || fail 'LPUSH is not logged once'
[ "$failures" = 0 ]
