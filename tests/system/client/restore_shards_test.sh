#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# restore --shards writes only to the listed shards of the live cluster. Deletes stand in for a loss,
# except at the end.
# Bucket names begin with a dollar sign.
# shellcheck disable=SC2016
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
cd "${TMPDIR:?}" || exit 1

port=$("$QUORATE_BIN/../tests/system/free_port_main")
node_start 1 "$QUORATE_BIN/quorate-node" --http "127.0.0.1:$port"
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 4
dynamo_connect "$port"

keys_delete() {
    for key in k{1..40}; do says 0 del "$key"; done
}

# The keys must exist exactly in the shards that match, as the nodes place them.
keys_are_in() { # PATTERN
    local key answer shard found=0
    for key in k{1..40}; do
        answer=$("$QUORATE_BIN/quorate" get "$key" --explain --format json 2>&1)
        shard=$(grep -o '"shard":[0-9]*' <<<"$answer" | cut -d : -f 2)
        # shellcheck disable=SC2053
        if [[ $shard == $1 ]]; then
            found=$((found + 1))
            [[ $answer == *'"saved"'* ]] || fail "$key of shard $shard is missing"
        else
            [[ -n $shard && $answer != *'"saved"'* ]] || fail "$key of shard $shard is back: $answer"
        fi
    done
    ((found > 0 && found < 40)) || fail "$found of 40 keys are in the shards $1"
}

item_put() { # TABLE CODE OWNER
    dynamo_ask PutItem '{"TableName":"'"$1"'","Item":{"code":{"S":"'"$2"'"},"owner":{"S":"'"$3"'"}}}' 200 '{}'
}

soon 0 bucket set carts --conflict lww
says 0 bucket set --default --r 3
for key in k{1..40}; do says 0 put "$key" saved; done
says 0 put later saved
says 0 set add admins ann bob
for table in links gone; do
    dynamo_ask CreateTable "${dynamo_links/links/$table}" 200 "$table"
    for code in c{1..20}; do item_put "$table" "$code" ann; done
done
says 0 backup b

# ---- options ---------------------------------------------------------------------------------------

for list in '' '1,' ',1' 2-1 1- -1 '1 2' 1-2-3 65536 99999999999999999999; do
    says 2 restore b --shards="$list"
    has 'such as 3,8-11'
done
says 2 restore b --shards 1,4
has 'there is no shard 4'
says 2 restore b --shards 1 --bucket carts
has 'cannot be combined'
says 2 restore b --s no-such-directory
has -secrets
[[ $out != *shards* ]] || fail "--s no longer means --secrets: $out"

# ---- only the listed shards ------------------------------------------------------------------------

says 1 restore b --shards 0-3
has 'nothing that those shards lack'
keys_delete
says 0 restore b --shards 0,2-3 --dry-run
says 0 restore b --shards 0 --shards 2-3
keys_are_in '[023]'

# ---- properties, Redis keys and tables -------------------------------------------------------------

says 0 del later
says 0 put later newer
says 0 bucket set carts --reset
says 0 bucket set --default --reset
says 0 set remove admins ann bob
dynamo_ask DeleteTable '{"TableName":"gone"}' 200 gone
dynamo_ask DeleteItem '{"TableName":"links","Key":{"code":{"S":"c1"}}}' 200 '{}'
item_put links c2 bob

# One shard has all definitions. To a restore of that shard, a deleted table looks like a lost one.
skipping=()
for shard in 0 1 2 3; do
    out=$("$QUORATE_BIN/quorate" restore b --shards "$shard" --dry-run 2>&1)
    [[ $out != *'table gone is skipped'* ]] || skipping+=("$shard")
done
[ "${#skipping[@]}" = 3 ] || fail "the shards ${skipping[*]} skip the deleted table"
keys_delete
says 0 restore b --shards "$(IFS=,; echo "${skipping[*]}")"
dynamo_ask DescribeTable '{"TableName":"gone"}' 400 ResourceNotFound

says 0 restore b --shards 0-3
dynamo_ask DescribeTable '{"TableName":"gone"}' 200 byOwner
dynamo_ask Scan '{"TableName":"links","ConsistentRead":true}' 200 '"Count":20'
dynamo_ask GetItem '{"TableName":"links","Key":{"code":{"S":"c2"}},"ConsistentRead":true}' 200 bob
says 0 get later
has newer
says 0 set has admins bob
says 0 bucket show carts --format json
has '"conflict":"lww"'
says 0 bucket show --default --format json
has '"r":"3"'

# ---- a point from after the loss, and one from before a doubling -----------------------------------

keys_delete
says 0 backup b --full
says 0 cluster plan double
says 0 cluster plan commit --wait
says 2 restore b --shards 1,6
has 'may be from after the loss'
says 1 restore b --shards 1,6 --at 0s
says 0 restore b --shards 1,6 --point 1
has 'grown from 4 to 8'
keys_are_in '[16]'

# ---- another cluster, which has another hash seed --------------------------------------------------

solo_start other
export QUORATE_ENDPOINTS=$solo
says 0 restore b --shards 0-2 --point 1
has 'another cluster'
keys_are_in '[012]'

# ---- the lost disk that had the table definitions, with one replica --------------------------------

node_stop 1 2 3
rm -r n1 n2 n3
printf -v QUORATE_ENDPOINTS '127.0.0.1:%s,' "${node_clients[@]}"
QUORATE_ENDPOINTS=${QUORATE_ENDPOINTS%,}
for n in 1 2 3; do
    http_ports[n]=$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start "$n" "$QUORATE_BIN/quorate-node" --http "127.0.0.1:${http_ports[n]}"
done
node_ready 1 2 3 || exit 1
soon 0 cluster init --nodes 3 --replicas 1 --shards 16
soon 0 cluster status
dynamo_connect "${http_ports[1]}"
dynamo_ask CreateTable "$dynamo_links" 200 links
for code in c{1..30}; do item_put links "$code" ann; done
for bucket in b{1..20}; do says 0 bucket set "$bucket" --conflict lww; done
says 0 backup c
for code in c{1..30}; do item_put links "$code" bob; done

# The definitions are in the shard whose restore would bring back a deleted table.
dynamo_ask CreateTable "${dynamo_links/links/gone}" 200 gone
says 0 backup d
dynamo_ask DeleteTable '{"TableName":"gone"}' 200 gone
for shard in {0..15}; do
    [[ $("$QUORATE_BIN/quorate" restore d --shards "$shard" --dry-run 2>&1) == *'gone is skipped'* ]] || break
done
for key in k{1..400}; do
    out=$("$QUORATE_BIN/quorate" get "$key" --explain --format json 2>&1)
    [[ $out != *"\"shard\":$shard,"* ]] || break
done
n=$(grep -o '"coordinator":"n[123]"' <<<"$out" | tr -dc 0-9)
node_stop "$n"
rm -r "n$n"
node_start "$n" "$QUORATE_BIN/quorate-node" --replace "n$n"
SOON_HAS='--confirm' soon 0 cluster accept-loss
has '$tables'
has "keep the replacement's disk"
has 'pause the clients'
has 'undoes later deletes'
id=$(sed -n 's/.*--confirm //p' <<<"$out")
says 7 restore c --shards "$shard" --at 0s
has 'is still lost'
says 0 cluster accept-loss --confirm "$id"
read -ra printed <<<"$(sed -n 's/.*restore BACKUP //p' <<<"$out")"
says 0 backup c
says 2 restore c "${printed[@]::2}"
says 1 restore c "${printed[@]::2}" --at 0s
says 0 restore c "${printed[@]}"
dynamo_connect "${http_ports[n % 3 + 1]}"
dynamo_ask Scan '{"TableName":"links","ConsistentRead":true}' 200 '"Count":30'
dynamo_ask Scan '{"TableName":"links","ConsistentRead":true}' 200 bob
for bucket in b{1..20}; do
    SOON_HAS='"conflict":"lww"' soon 0 bucket show "$bucket" --format json
done
[ "$failures" = 0 ]
