#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate backup and restore: every kind of data, increments, a killed backup, restores into an empty
# and a live cluster, corrupt files, prune, and users.
# Bucket names begin with a dollar sign.
# shellcheck disable=SC2016
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
cd "${TMPDIR:?}" || exit 1

quorate=$QUORATE_BIN/quorate
for key in old new; do
    (umask 077 && head -c 32 /dev/urandom | base64 >$key.key)
done
port=$("$QUORATE_BIN/../tests/system/free_port_main")
settings=(--cluster-key old.key --peer-proof yes --memory 32M --log-segment 256K)
node_start 1 "$QUORATE_BIN/quorate-node" "${settings[@]}" --http "127.0.0.1:$port"
for n in 2 3; do
    node_start $n "$QUORATE_BIN/quorate-node" "${settings[@]}"
done
nodes_found 8

# records STEP SEED: every STEPth of 10,000 keys.
records() {
    awk -v step="$1" -v seed="$2" 'BEGIN {
        srand(seed)
        for (i = 0; i < 10000; i += step)
            printf "key%d\t%08x%08x%08x%08x\n", i, rand() * 2e9, rand() * 2e9, rand() * 2e9, rand() * 2e9
    }'
}

# contents [OPTION...]: siblings are split into lines, because their order differs between clusters.
contents() {
    "$quorate" dump --no-marks "$@" 2>/dev/null | sed 's/\[{\|},{/\n/g; s/}]}//' | LC_ALL=C sort
}

bytes() {
    cat "$1"/*.zst | wc -c
}

# Sets `time` to that of the restore point in $out.
point_time() {
    time=$(sed -n 's/^point [0-9]* at \([^,]*\),.*/\1/p' <<<"$out")
}

# ---- the first backup, which is killed -------------------------------------------------------------

records 1 1 >all.tsv
soon 0 load -b data all.tsv
says 0 put twins one
says 0 put twins two
says 0 put session x --ttl 1h
says 0 put gone x
says 0 put -b timed lasting x
says 0 bucket set timed --ttl 1h
says 0 bucket set reset --r 1
says 0 bucket set --default --conflict siblings --w all
says 0 counter add visits 3
says 0 counter add visits 4
says 0 set add colours red green
says 0 hash put ada born 1815
dynamo_connect "$port"
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'
for code in a b c; do
    dynamo_ask PutItem '{"TableName":"links","Item":{"code":{"S":"'$code'"},"owner":{"S":"ann"}}}' 200 '{}'
done

# A transaction without a coordinator has marked an item (node/data/item_mark.h). The final "!" is
# a malformed second item, which keeps the nodes from completing the transaction in the background.
transaction() { # STATE
    printf '{"bucket":"$table.$transactions","key":"\\u0002tx","value":"\\u0000\\u000%s%s%s"}\n' \
        "$1" attempt1________________ '\r$table.marked\u0001x\u0000!' >transaction.json
    says 0 load transaction.json
}
transaction 1
printf '{"bucket":"$table.marked","key":"\\u0001x","value":"%s%s"}\n' \
    '\u0000\u0000mark1\u0002txattempt1' '\u0003old\u0000\u0001\u0003new\u0000' >mark.json
says 0 load mark.json

"$quorate" backup b --follow --file-size 40K >/dev/null 2>follow.log &
node_pids[9]=$!
until [ -e b/0000000002.zst ] || ! kill -0 "${node_pids[9]}"; do
    sleep 0.01
done
kill -STOP "${node_pids[9]}" || fail "the backup has ended: $(cat follow.log)"
says 7 backup b
has 'another backup is running'
kill -KILL "${node_pids[9]}"
wait "${node_pids[9]}" 2>/dev/null
node_pids[9]=
says 0 backup b -f json
[[ $out =~ \"records\":([0-9]+) && ${BASH_REMATCH[1]} -lt 9500 ]] || fail "it starts again: $out"
[ "$(stat -c %a b b/*.zst | sort -u | xargs)" = '400 700' ] || fail "permissions: $(ls -la b)"
says 0 backup b
point_time
first_time=$time first_bytes=$(bytes b)
first_point=$(sed -n 's/^point \([0-9]*\) at .*/\1/p' <<<"$out")
contents >first

# ---- an increment ----------------------------------------------------------------------------------

records 100 2 >some.tsv
says 0 load -b data some.tsv
says 0 del gone
says 0 set remove colours red
says 0 bucket set reset --reset
transaction 2 # commits, without a write to the item
says 0 backup b
point_time
second_time=$time
((($(bytes b) - first_bytes) * 20 < first_bytes)) || fail "$first_bytes bytes grew to $(bytes b)"
contents >second
grep -q 'marked.*u0000new' second || fail 'the transaction has not committed'
says 0 backup list b
has "$first_time"
says 0 backup verify b --against-cluster
has ' 0 changed since, 0 different'

# ---- full restores ---------------------------------------------------------------------------------

solo_port=$("$QUORATE_BIN/../tests/system/free_port_main")
solo_start empty --http "127.0.0.1:$solo_port"
says 7 -e "$solo" backup b
has 'use a new directory'
says 1 -e "$solo" restore b --at 1d
says 1 -e "$solo" restore b --point 99
has 'no restore point 99'
says 1 -e "$solo" restore b --point 1 # this file has only a part of the first copy
says 2 -e "$solo" restore b --point 1 --at 1d
says 0 -e "$solo" restore b --at "$first_time" -b data --dry-run
by_time=$(grep -o 'would create [0-9]* ' <<<"$out")
says 0 -e "$solo" restore b --point "$first_point" -b data --dry-run
has "point $first_point has every write"
has "$by_time"
cp -r b broken
chmod u+w broken/0000000002.zst
printf xx | dd of=broken/0000000002.zst bs=1 seek=99 conv=notrunc status=none
says 8 backup verify broken
says 8 -e "$solo" restore broken
has '0000000002.zst: the file is corrupt'
says 8 -e "$solo" restore broken --point "$first_point"
rm broken/0000000002.zst
says 8 -e "$solo" restore broken
has 'incomplete'
says 8 backup prune broken --before 0s
says 0 -e "$solo" restore b -b '$redis.0' --dry-run
has 'would create 3 '
[ -z "$(contents -e "$solo")" ] || fail 'a refused restore or a dry run has written'

says 0 -e "$solo" bucket set data --ttl 1h
says 0 -e "$solo" restore b --at "$first_time"
says 0 -e "$solo" get -b data key100 --format json
grep -Eq '"expires[a-z_]*":"?[1-9]' <<<"$out" && fail "a permanent key took the target's TTL: $out"
says 0 -e "$solo" bucket set data --reset
contents -e "$solo" | diff first - || fail 'the first point differs'
says 7 -e "$solo" restore b
has 'not empty'
says 0 -e "$solo" restore b --overwrite
contents -e "$solo" | grep -e marked -e '"data"' | diff <(grep -e marked -e '"data"' second) - ||
    fail 'the second point differs'

says 0 backup prune b --before "$second_time"
[ "$(cd b && echo *)" = "$(cd b && echo *.base.zst)" ] || fail "after prune: $(ls b)"
says 0 backup verify b
has '1 files, 0 problems, 1 intact'

# ---- restores into the live cluster ----------------------------------------------------------------

says 0 del -b data key10 key20
says 0 put -b data key100 newer --blind overwrite
says 0 restore b -b data --prefix key10
has '1 written, 0 failed'
has '1 kept'
says 1 get -b data key20
says 0 restore b -b data --prefix key100 --overwrite
has '1 written, 0 failed'
says 0 restore b -b data --prefix key20
says 1 restore b -b data --prefix nothing
says 0 del -b timed lasting
says 0 restore b -b timed
dynamo_ask DeleteTable '{"TableName":"links"}' 200 DELETING
says 0 restore b --table links
dynamo_ask Scan '{"TableName":"links","IndexName":"byOwner"}' 200 '"Count":3'
contents | diff second - || fail 'the live cluster differs'
says 0 restore b -b timed --to copy
contents -b copy | sed 's/"copy"/"timed"/' | diff <(contents -b timed) - || fail 'the copy differs'
says 2 restore b -b '$redis.0' --to plain

# A bucket that is in use does not get back a TTL that was removed.
says 0 -e "$solo" bucket set timed --reset
says 0 -e "$solo" restore b -b timed --overwrite
has 'the properties of bucket timed differ'
says 0 -e "$solo" bucket show timed --format json
has '"ttl_ms":null'
says 0 -e "$solo" del -b timed lasting
says 0 -e "$solo" restore b -b timed
has 'the saved TTL was set on bucket timed'

# A Redis key of another type is reported, and the other keys are restored.
says 0 -e "$solo" counter del visits ada
says 0 -e "$solo" set add visits member
says 0 -e "$solo" put -b '$redis.0' ada text
says 0 -e "$solo" restore b -b '$redis.0'
has '2 kept'
says 0 -e "$solo" del -b data key1 key2 key3
says 2 -e "$solo" restore b --overwrite
has 'visits: the key holds a set'
has '3 written, 2 failed'

# Replacing the description of a table that was created again would orphan its items.
dynamo_connect "$solo_port"
dynamo_ask DeleteTable '{"TableName":"links"}' 200 DELETING
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'
for option in --overwrite --table=links; do
    says 7 -e "$solo" restore b "$option"
    has 'another table named links has been created'
    has 'nothing was written'
done

# ---- users -----------------------------------------------------------------------------------------

echo secret | "$quorate" user add root >/dev/null || fail 'user add'
says 0 user grant root admin --all
says 0 user add app --no-password
says 0 user grant app read data --prefix key1
says 0 user key app
token=$(grep -o 'Q[A-Z0-9]\{19\}\.[A-Za-z0-9_-]*' <<<"$out")
echo secret | "$quorate" user add reader >/dev/null || fail 'user add'
says 0 user grant reader read --all
echo secret | "$quorate" user add vault >/dev/null || fail 'user add'
says 0 user grant vault backup --all
contents >third
says 0 access on
says 7 backup b
export QUORATE_PASSWORD=secret
says 7 --user reader backup denied
[ -z "$(ls denied)" ] || fail "a user who is no admin has written $(ls denied)"
says 0 --user vault backup b
says 0 --user vault backup verify b --against-cluster
says 7 --user vault put twins three
says 7 --user vault user grant vault write --all

port=$("$QUORATE_BIN/../tests/system/free_port_main")
solo_start secured --cluster-key new.key --peer-proof yes --http "127.0.0.1:$port"
export QUORATE_ENDPOINTS=$solo
says 0 restore b -b timed --dry-run
says 7 restore b
has 'nothing was written'
QUORATE_PASSWORD=wrong says 7 --user root restore b
says 2 --user root restore b --cluster-key new.key
has "API key ${token%.*} of user app is unusable"
says 0 --user root restore b --cluster-key old.key
says 7 get twins
contents --user root | diff third - || fail 'the last point differs'
for wanted in key1:200 key2:403; do
    status=$(curl -s -m 20 -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $token" \
        "http://127.0.0.1:$port/kv/data/${wanted%:*}")
    [ "$status" = "${wanted#*:}" ] || fail "the restored API key gets $status for $wanted"
done
says 0 --user root user remove app
echo other | "$quorate" --user root user add app >/dev/null || fail 'user add'
says 0 --user root restore b --overwrite --cluster-key old.key
has 'user app has a separately set password here'
says 0 --user root user list
[[ $out != *key1* ]] || fail "a new user got the grants of an old one: $out"
[ "$failures" = 0 ]
