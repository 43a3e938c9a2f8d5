#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `quorate cluster status` names the member that has failed, says why its links are down, and shows
# settings that are not in effect together with commands that apply them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

for name in a b c; do
    (umask 077 && head -c 32 /dev/urandom | base64 >$name.key)
done

# start NUMBER KEY [SETTING...]
start() {
    node_start "$1" "$QUORATE_BIN/quorate-node" --cluster-key "$2.key" --peer-proof yes "${@:3}"
    node_ready "$1"
}

# cut_off NAME...: exactly these members are.
cut_off() {
    [ "$(awk '/ cut off$/ { print $1 }' <<<"$out" | xargs)" = "$*" ] || fail "not $* cut off: $out"
}

for n in 1 2 3; do
    start "$n" a --zone old
done
nodes_found 16
SOON_HAS='healthy: 3 nodes up' soon 0 cluster status

node_stop 3
says 0 put key value
SOON_HAS='repair  n1, n2: waiting for n3 (' soon 3 cluster status --timeout 30s
has 'degraded: n3 stopped gracefully; every shard has a quorum'
has 'link    n3 is unreachable from n1'
cut_off

# n3 starts before its volume is mounted.
mv n3 volume
start 3 a --zone old
SOON_HAS='degraded: n3 runs with another data directory*volume is mounted' soon 3 cluster status --timeout 30s
out=$("$QUORATE_BIN/quorate-members" --all --format json --timeout 30s "127.0.0.1:${node_gossips[1]}")
has '{"kind":"other_directory","members":["n3"]}'
node_stop 3
rm -r n3 && mv volume n3

start 3 b --zone old
SOON_HAS='n3 is unreachable from n1, n2: *cluster-key*n1 is unreachable from n3: *n2 is unreachable from n3' \
    soon 3 cluster status --timeout 30s
cut_off n3
says 3 cluster status --format json --timeout 30s
has '"links_down":2'
has '"links":[{"to":"n3","why":"'

node_stop 2
start 2 c --zone old
SOON_HAS='16 of 16 shards without a quorum' soon 3 cluster status --timeout 30s
cut_off n1 n2 n3

node_stop 2 3
start 2 a --zone old
start 3 a --zone 'new zone' --weight 300
for _ in $(seq 600); do
    grep -q 'zone new zone is configured, but old is in effect' n3.log && break
    sleep 0.1
done
grep -q 'is in effect' n3.log || fail 'the log does not warn'
SOON_HAS='config  n3: zone new zone is configured, but old is in effect; weight 300' soon 0 cluster status
grep -q '^n3 *alive *old ' <<<"$out" || fail "not the zone in effect: $out"
steps=$(sed -n 's/^config .* step: //p' <<<"$out")
PATH=$QUORATE_BIN:$PATH bash -c "quorate cluster plan ${steps//, then:/; quorate cluster plan}" >/dev/null ||
    fail 'the steps do not work'
says 0 cluster plan commit
SOON_HAS='"zone":"new zone"*"weight":300,"not_in_effect":""' soon 0 cluster status --format json
[ "$failures" -eq 0 ] || exit 1
