#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate compact: trees become smaller while writes go on and every value stays, one node after the
# other; a node survives a kill in the middle, finishes under any load, and needs no command after deletes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

quorate=${QUORATE_BIN:?}/quorate
free_port=$QUORATE_BIN/../tests/system/free_port_main
keys=8000
window=64
cd "${TMPDIR:?}" || exit 1

# records WORD: a line key TAB value for each key.
records() {
    awk -v word="$1" -v keys=$keys 'BEGIN {
        for (i = 1; i <= keys; i++) printf "key-%06d\t%s-%090d\n", i, word, i }'
}

# load WORD. A blind write covers what its coordinator has seen: the next one must not meet a node
# that is behind.
load() {
    records "$1" | "$quorate" load -b held --blind overwrite --window $window - >load 2>&1 ||
        fail "load $1: $(tail -n 1 load)"
    says 0 verify --wait 30s
}

# all_are WORD: so says a dump.
all_are() {
    "$quorate" dump -b held --format tsv 2>dump.err | sort >dump
    records "$1" | cmp -s - dump ||
        fail "not all values are those of '$1': $(wc -l <dump) lines, $(cat dump.err)"
}

# ---- three nodes -------------------------------------------------------------------------------

# A small memtable: the tree is written in random order.
cluster_begin 3 --memtable 1M
endpoints_all
load first
load second
"$quorate" bench write -b light --rate 300 --duration 2 --warm-up 0 --keys 1000 >bench 2>&1 &
bench=$!

# Sizes as the nodes tell them.
says 0 compact --format json
[ "$(wc -l <<<"$out")" = 3 ] || fail "not a line for each node: $out"
sed 's/.*_before":\([0-9]*\),.*_after":\([0-9]*\),.*/\1 \2/' <<<"$out" | while read -r before after; do
    [ "$after" -gt 0 ] && [ "$after" -lt $((before * 2 / 3)) ] || echo "$before to $after"
done >sizes
[ -s sizes ] && fail "trees are not smaller: $(cat sizes)"
all_are second
load third
all_are third
wait "$bench" || fail "writes failed meanwhile: $(tail -n 5 bench)"
grep -q 'failed' bench && fail "writes failed meanwhile: $(cat bench)"

says 0 compact -e "${clients[1]}"
has "${clients[1]}  "
has ' before, '
has ' after, '
says 5 compact -e 127.0.0.1:1 -e "${clients[2]}"
has 'cannot connect'
has "${clients[2]}  "
says 2 compact too many
says 0 verify --wait 20s
all_are third
cluster_end || fail 'a node did not end well'

# ---- one that is killed, and is saturated ------------------------------------------------------

client=127.0.0.1:$("$free_port")
window=16 # its memtable is very small
export QUORATE_ENDPOINTS=$client

# node_start DIRECTORY [SETTING...]
node_start() {
    "$QUORATE_BIN/quorate-node" --data "$1" --listen "$client" --peer 127.0.0.1:0 \
        --gossip 127.0.0.1:0 "${@:2}" 2>>node.log &
    node=$!
    for _ in $(seq 2000); do
        "$quorate" ping >/dev/null 2>&1 && return
        sleep 0.02
    done
    fail "the node does not start: $(tail -n 3 node.log)"
}

trap 'kill -KILL "$node" 2>/dev/null' EXIT
node_start killed --memtable 256K
"$quorate" cluster init --nodes 1 --replicas 1 >init 2>&1 || fail "init: $(cat init)"
load first

# ballast BUCKET KEYS
ballast() {
    says 0 bench write -b "$1" --keys "$2" --value-size 3900 --timeout 30s --load-only
}

saturate() {
    "$quorate" bench write -b fast --depth 4 --duration 300 --keys 100000 --timeout 30s >bench 2>&1 &
    bench=$!
}

size_of() { stat -c %s "$1/data.mdb" 2>/dev/null || echo 0; }

ballast ballast 2000
for mib in 0 4; do
    saturate
    "$quorate" compact >/dev/null 2>&1 &
    compacting=$!
    while [ "$(size_of killed/tree/data.mdb-new)" -le $((mib << 20)) ] && kill -0 "$compacting" 2>/dev/null; do :; done
    kill -KILL "$node" "$compacting" "$bench" 2>/dev/null
    wait "$node" "$compacting" "$bench" 2>/dev/null
    node_start killed --memtable 256K
    [ -e killed/tree/data.mdb-new ] && fail 'half a copy is left'
    all_are first
done
saturate
says 0 compact
kill -INT "$bench" || fail "the writes ended early: $(cat bench)"
wait "$bench"
all_are first
kill "$node"
wait "$node" || fail "the node ends with $?: $(tail -n 3 node.log)"

# ---- default settings: nine tenths of the keys are deleted under load --------------------------

keys=1000
node_start shrinks
says 0 cluster init --nodes 1 --replicas 1
load first
ballast kept 900
ballast doomed 18000
"$quorate" bench write -b light --rate 300 --duration 300 --keys 100 --timeout 30s >bench 2>&1 &
bench=$!
before=$(size_of shrinks/tree)
says 0 bucket drop doomed --yes
for _ in $(seq 1200); do
    [ "$(size_of shrinks/tree)" -gt $((before / 2)) ] || break
    sleep 0.1
done
[ "$(size_of shrinks/tree)" -le $((before / 2)) ] || fail "the data file has not shrunk from $before bytes"
echo "the data file shrank from $before to $(size_of shrinks/tree) bytes"
kill -INT "$bench"
wait "$bench"
grep -q 'failed' bench && fail "writes failed meanwhile: $(cat bench)"
all_are first
kill "$node"
wait "$node" || fail "the node ends with $?: $(tail -n 3 node.log)"
grep -q 'compacted the data file from' node.log || fail 'the automatic compaction is not logged'

# ---- the data file or its directory is a link to another file system ----------------------------

volume=$(mktemp -d -p /dev/shm || mktemp -d)
for moved in tree tree/data.mdb; do
    data=linked-${moved#*/}
    node_start "$data"
    says 0 cluster init --nodes 1 --replicas 1
    load first
    kill "$node"
    wait "$node"
    mv "$data/$moved" "$volume/$data" && ln -s "$volume/$data" "$data/$moved"
    node_start "$data"
    says 0 compact
    [ -L "$data/$moved" ] || fail "the compaction has replaced the link $moved"
    touch "$(realpath "$data/tree/data.mdb")-new" # in the place of the copy's directory
    "$quorate" compact >/dev/null 2>&1 && fail 'a compaction succeeds without its copy'
    grep -q 'compaction of the data file failed: ' node.log || fail 'the failure is not logged'
    all_are first
    kill "$node"
    wait "$node"
done
rm -r "$volume"
[ "$failures" -eq 0 ] || exit 1
