#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The feed and dumps show each member of a set with the deadline from the key's expiry register.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh
cd "${TMPDIR:?}" || exit 1

port=${redis_urls[1]##*:}
# shellcheck disable=SC2016
bucket='$redis.0'

# shows COUNT TEXT ARGUMENT...: the command prints exactly so many keys, each with the text.
shows() {
    "$QUORATE_BIN/quorate" "${@:3}" -b "$bucket" >printed || fail "${*:3} failed"
    [ "$(grep -c expires_ms printed) $(grep -c "$2" printed)" = "$1 $1" ] ||
        fail "${*:3}: $(grep -c "$2" printed) of $(grep -c expires_ms printed) keys have $2, not $1"
}

redis_says "$port" "SADD s $(echo {1..2500})" 2500
redis_says "$port" 'PEXPIREAT s 9000000000000' 1
soon 0 verify --wait 1m
shows 2500 9000000000000 watch --from snapshot --cursor cursor --once

# The members take several pages, and are sent once for all three renewals.
for last in 1 2 3; do
    redis_says "$port" "PEXPIREAT s 900000000000$last" 1
done
soon 0 verify --wait 1m
shows 2500 9000000000003 watch --cursor cursor --once
shows 2500 9000000000003 dump
for n in 1 2 3; do node_stop $n; done
[ "$failures" = 0 ]
