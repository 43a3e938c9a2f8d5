#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What runs beside a change of the cluster: a dump and a list of keys that began before shards doubled miss
# nothing and repeat nothing, nor does verify; a plan foretells time and shared zones; a move tells how
# far it is; a reply that was passed on tells the epoch.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1

quorate=${QUORATE_BIN:?}/quorate
keys=20000
joined=
trap '[ -z "$joined" ] || kill -KILL "$joined"' EXIT

cluster_begin 3
export QUORATE_ENDPOINTS=${clients[0]}
seq -f 'a-key-that-fills-a-pipe-%08g' "$keys" | sed 's/$/\tvalue/' >records
says 0 load records --timeout 10s

# Each stands still, a few lines in, until its pipe is read on.
for command in dump keys; do
    "$quorate" "$command" 2>said | sed 's/,"dump_[a-z]*":{[^}]*}//' | sort >"$command.whole"
    [ "$(wc -l <"$command.whole")" = "$keys" ] || fail "$command: $(cat said)"
    mkfifo "$command.pipe"
done
"$quorate" dump --no-marks >dump.pipe 2>dump.said &
dumper=$!
"$quorate" keys >keys.pipe 2>keys.said &
lister=$!
exec 7<dump.pipe 8<keys.pipe
IFS= read -r first <&7 && echo "$first" >dump.across
IFS= read -r first <&8 && echo "$first" >keys.across
says 0 cluster plan double
says 0 cluster plan commit --wait
kill -0 "$dumper" "$lister" || fail 'they ended before the shards doubled'
cat <&7 >>dump.across
cat <&8 >>keys.across
wait "$dumper" || fail "dump ends with $?: $(cat dump.said)"
wait "$lister" || fail "keys ends with $?: $(cat keys.said)"
for command in dump keys; do
    sort "$command.across" | cmp -s - "$command.whole" ||
        fail "$command across a doubling: $(wc -l <"$command.across") lines, or others"
done

# verify knows of 32 shards, has asked n1 and n2, and stands still while they become 64.
kill -STOP "${pids[2]}"
"$quorate" verify -e "${clients[1]}" --timeout 1m --wait 1m >verified 2>&1 &
verifier=$!
sleep 0.3
kill -STOP "$verifier"
kill -CONT "${pids[2]}"
says 0 cluster plan double
says 0 cluster plan commit --wait
says 0 verify --wait 60s
kill -CONT "$verifier"
wait "$verifier" || fail "verify ends with $?: $(tail -n 3 verified)"
grep -q '^64 shards' verified || fail "verify across a doubling: $(tail -n 3 verified)"

says 0 cluster plan label n1 --zone a
says 0 cluster plan label n2 --zone b
[[ $out != *'in one zone'* ]] || fail "zones are apart: $out"
says 0 cluster plan label n3 --zone a
has '64 shards have two replicas in one zone'

"$QUORATE_BIN/quorate-node" --data n4 --name n4 --listen 127.0.0.1:0 --gossip 127.0.0.1:0 --zone c \
    --peer 127.0.0.1:0 --gossip-profile local --join "${gossips[0]}" --repair-keys 100 2>log &
joined=$!
until "$quorate" cluster plan join n4 >/dev/null 2>&1; do
    kill -0 "$joined" 2>/dev/null || break
    sleep 0.1
done
says 0 cluster plan show
has '1 s at the default repair rate'
says 0 cluster plan show --format json
has '"shared_zones":0'
says 0 cluster plan commit
soon 0 cluster status --moves
# The keys of the new shards may still be being counted.
[[ $out =~ n4\ is\ receiving\ them\ and\ holds\ [0-9]+\ of\ about\ (19|20)[0-9]{3}\ keys ]] || fail "how far: $out"

# n4 owns nothing yet, passes a get on, and tells its epoch.
address=$(awk '$1 == "n4" { print $4 }' <<<"$out")
exec 9<>"/dev/tcp/${address%:*}/${address#*:}"
printf '\x94\x00\x01\xa3get\x92\xa1b\xa1k' >&9
piece=
while [[ $piece != *epoc ]]; do
    LC_ALL=C read -r -t 10 -d h piece <&9 || break
done
[[ $piece == *epoc ]] || fail 'no epoch in a reply that was passed on'

kill -TERM "$joined"
wait "$joined" || fail "n4 ends with $?: $(tail -n 3 log)"
joined=
cluster_end || fail 'a node did not end well'
[ "$failures" -eq 0 ] || exit 1
