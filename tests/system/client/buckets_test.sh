#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# bucket list, bucket drop and cluster init --if-absent.
# shellcheck disable=SC2016
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

quorate=$QUORATE_BIN/quorate

# fill BUCKET COUNT: keys of 5 bytes with values of 5 bytes.
fill() {
    seq -f %05g "$2" | sed 's/$/\tvalue/' | "$quorate" load --w all -b "$1" - >/dev/null 2>&1 ||
        fail "load $1"
}

is() {
    [ "$out" = "$1" ] || fail "not '$1': $out"
}

# confirm ANSWER: drops the bucket "kept" on a terminal.
confirm() {
    out=$(script -qec "$quorate bucket drop kept" /dev/null <<<"$1")
}

for n in 1 2 3; do node_start "$n" "$QUORATE_BIN/quorate-node"; done
nodes_found 16
says 7 cluster init --nodes 3
for password in first second; do
    out=$("$quorate" cluster init --nodes 5 --if-absent --admin root <<<$password 2>&1) || fail "$out"
    has ': 3 nodes, 16 shards'
done
QUORATE_PASSWORD=first says 0 user list --user root
has admin

fill large 5000 # more than one page
fill kept 7
says 0 put -b large 00001 sibling --w all
says 0 hash put -b '$redis.0' cart a 1 --w all
says 0 hash put -b '$redis.0' cart b 2 --w all
says 0 counter add visits --w all
says 0 bucket set large --r 1
says 0 bucket list --wait 1m --format json
has '{"bucket":"$redis.0","keys":2,'
has '{"bucket":"kept","keys":7,"bytes":70,"approximate":false}'
has '{"bucket":"large","keys":5000,"bytes":50007,"approximate":false}'
[ "$(wc -l <<<"$out")" = 3 ] || fail "other buckets are listed: $out"
says 0 bucket list --wait 1m ke
[[ $out =~ ^BUCKET\ +KEYS\ +SIZE.kept\ +7\ +70\ B$ ]] || fail "the table: $out"

# Every node has a recent count now, and is too large to count again at once.
fill more 5000
for n in 1 2 3; do says 0 bucket list --wait 1m -e "127.0.0.1:${node_clients[n]}"; done
for n in 1 2 3 4; do
    says 0 put -b "new$n" k v --w all
    says 0 bucket list --wait 1m --format json new
    has "{\"bucket\":\"new$n\",\"keys\":1,\"bytes\":2,\"approximate\":false}"
    says 0 del -b "new$n" k --w all
done
says 0 bucket drop more --yes

says 2 bucket drop large
has 'give --yes; nothing was deleted'
says 2 bucket drop '$table.links' --yes
has DeleteTable
says 2 bucket drop '' --yes
says 0 bucket drop '$redis.0' --yes --format json
is '{"bucket":"$redis.0","deleted":3}'
says 1 counter get visits

# It fails without a quorum, and continues with one. A replica that missed the drop revives nothing.
node_stop 2 3
says 3 bucket drop large --yes
has 'repeat the command to continue'
node_start 2 "$QUORATE_BIN/quorate-node"
node_ready 2
soon 0 bucket drop large --yes
node_start 3 "$QUORATE_BIN/quorate-node"
node_ready 3
soon 0 verify --wait 30s
says 0 keys -b large --r all
is ''
says 0 bucket show large
has 'its own properties'

if command -v script >/dev/null; then
    confirm large
    has 'the name does not match; nothing was deleted'
    confirm kept
    has '7 keys deleted'
fi
node_stop 1 2 3
[ "$failures" -eq 0 ]
