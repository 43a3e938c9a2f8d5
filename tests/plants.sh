#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Are planted bugs found? tests/lib/plant.h says what they are.
#   plants.sh [WORD]     for each bug (whose name contains the word) that tests/plants.txt no longer
#                        finds, tries seeds from 1 on, SEEDS (10000) at most, and records the first
#                        that fails
#   plants.sh --names    their names
#   plants.sh --knobs NAME   the knobs of its runs
#   plants.sh --story NAME   whether the story that plants.txt names for it goes otherwise with it
#   plants.sh --apply    copies the sources that tests/plants.patch changes to build/plant/src and
#                        changes them there
#   plants.sh --save     writes the patch anew: what build/plant/src differs in from the sources
set -u
cd "$(dirname "$0")/.." || exit 1

program=build/plant/bin/quorate-sim
sources=build/plant/src
file=tests/plants.txt
patch=tests/plants.patch
seeds=${SEEDS:-10000}

names() {
    grep -hoE '^\+.*planted\("[a-z-]+"\)' "$patch" | sed 's/.*planted("\(.*\)".*/\1/' | sort -u
}

# Short runs of a small cluster with many watchers.
feed_knobs() {
    local steady=moves-ms=0,fold-ms=0 intact=rot=0,hide=0,rollback=0 log=feed-kib=16384
    printf watchers=6,nodes=3,replicas=3,processes=0,seconds=8,fighters=0,counting=0,
    [[ $1 == feed-torn-* ]] || printf think-us=20000,
    case $1 in
    feed-unnamed-skipped) echo "$steady,keys=300,feed-kib=1" ;;
    feed-corrupt-deleted)
        echo "$steady,$log,keys=100,memtable-keys=2,fault-ms=100,hide=20,rot=20,empty=0,rollback=0"
        ;;
    feed-any-disk) # many writes reach one disk only, and that disk is lost
        echo "moves-ms=0,fold-ms=500,$log,$intact,keys=600,fault-ms=2000,fault-length-ms=300,\
loss=500000,reads=0,open=2,roam=100,disk-us=50,empty=100"
        ;;
    feed-plain-repair) # reads spread a delete, and the only disk with its dot is lost
        echo "$steady,$log,$intact,keys=200,fault-ms=1500,fault-length-ms=300,loss=300000,\
reads=60,deletes=50,open=2,roam=100,disk-us=50,empty=100"
        ;;
    feed-both-halves) echo "moves-ms=100,bury=0,fold-ms=0,$log,shards=1,keys=100,fault-ms=3600000" ;;
    feed-fold-taken) echo "moves-ms=0,fold-ms=500,$log,keys=100,fault-ms=3600000" ;;
    feed-torn-*) # lost messages leave commits to anti-entropy and read repair
        echo "$steady,$log,$intact,redis=1,redis-tags=1,shards=1,loss=100000,\
fault-ms=3600000,delay-us=200,disk-us=200"
        ;;
    feed-unsynced) echo "$steady,keys=30,disk-us=5000,delay-us=50" ;;
    *) echo "$steady,$log,$intact,keys=30,loss=200000,empty=0" ;;
    esac
}

knobs() {
    local small=nodes=3,replicas=3,moves-ms=0,fold-ms=0,native=0
    local healthy=fault-ms=3600000,loss=0,corrupt=0,reorder=0,tail-us=0
    local moving=moves-ms=1000,bury=0,fold-ms=0,seconds=8,fighters=0,counting=0
    case $1 in
    scatter-* | removed-* | adopt-keyless | adopt-unpublished) # the default seeds must find these
        echo mix=1
        return
        ;;
    esac
    printf mix=0,page-keys=0,step-bytes=0,
    [[ $1 == regions-* || $1 == redis-regional-* ]] || printf regions=0,
    [[ $1 == feed-* ]] || printf watchers=0,
    [[ $1 == hosts-* ]] && printf hosts=3, || printf hosts=0,
    case $1 in
    one-source) # one disk is emptied often, and partitions keep writes on two copies of three
        echo moves-ms=0,fold-ms=0,nodes=3,replicas=3,w=2,sloppy=0,keys=30,fault-ms=200,\
fault-length-ms=1000,empty=3,halves=3,isolate=3,rollback=0,rot=0,hide=0
        ;;
    fill-forgets) # isolation interrupts slow full transfers
        echo moves-ms=0,fold-ms=0,shards=1,seconds=5,keys=600,think-us=5000,dot-log-kib=1,fighters=0,\
counting=0,nodes=3,replicas=3,empty=0,isolate=50,kill=20,fault-ms=400,fault-length-ms=600,repair-keys=300
        ;;
    abandon-keeps-*) # coordinators are cut off in one direction
        echo retriers=8,nodes=3,replicas=3,moves-ms=0,fold-ms=0,seconds=20,one-way=100,\
fault-ms=1000,fault-length-ms=3000,delay-us=200,tail-us=0,think-us=300000,fighters=0,counting=0
        ;;
    abandon-*) # requests wait in paused nodes and held packets, and gossip is slow
        echo retriers=4,nodes=3,replicas=3,moves-ms=0,fold-ms=0,seconds=20,long-pause=3,late=3,\
fault-ms=3600000,loss=0,corrupt=0,detect-ms=5000,break-ms=10000,delay-us=200,tail-us=0,\
think-us=300000,fighters=0,counting=0
        ;;
    aside-*) echo "slow-nodes=4,nodes=3,seconds=1,moves-ms=0,fold-ms=0,$healthy" ;;
    outage-*) echo "outage=1,nodes=3,seconds=1,moves-ms=0,fold-ms=0,$healthy" ;;
    hang-*) echo "hang=1,nodes=3,replicas=3,w=2,shards=16,fighters=4,fought=5,speed-up=1,\
moves-ms=0,fold-ms=0,seconds=3,rot=0,rollback=0,empty=0,hide=0" ;;
    suspend-*)
        echo suspend=10,ttl=50,nodes=3,replicas=3,moves-ms=0,fold-ms=0,seconds=15,think-us=50000,\
fault-ms=3600000,fighters=0,counting=0
        ;;
    hosts-*) echo moves-ms=0,fold-ms=0,nodes=6,replicas=3,sloppy=100 ;;
    erase-memory-only) echo "$moving,memtable-keys=4" ;;
    moves-owners-feed) echo "$moving,replicas=2,dot-log-kib=1,keys=300,sloppy=100" ;;
    winner-looks-away) # many clients wait for few keys
        echo moves-ms=0,fold-ms=0,nodes=3,replicas=3,fighters=8,fought=1,keys=1,counting=0,\
seconds=3,think-us=2000,fault-ms=400,fault-length-ms=300
        ;;
    winner-unfenced | winner-leases | winner-reads-alone) # partitions change leaders often
        echo moves-ms=2000,bury=0,fold-ms=0,nodes=3,replicas=3,fighters=4,fought=2,counting=0,\
seconds=8,think-us=20000,fault-ms=500,isolate=30,halves=30,detect-ms=200
        ;;
    moves-* | winner-*) echo moves-ms=2000,bury=0,fold-ms=0 ;;
    dynamo-txn-absence | dynamo-txn-read-old | dynamo-txn-token-only) # many transactions succeed
        echo dynamo=4,moves-ms=0,fold-ms=0,fault-ms=3600000,loss=0,delay-us=200,disk-us=1000,\
seconds=60,nodes=3
        ;;
    dynamo-feed-mark) echo dynamo=4,balance=1,fold-ms=0,fault-ms=3600000,loss=0,nodes=3 ;;
    dynamo-fence-ignored)
        echo "dynamo=8,$small,$healthy,delay-us=200,disk-us=1000,seconds=20"
        ;;
    dynamo-txn-overwrite)
        echo "dynamo=2,dynamo-blind=1,$small,$healthy,delay-us=200,disk-us=1000,seconds=20"
        ;;
    dynamo-txn-unknown) # lost messages leave the outcome of a mark unknown
        echo "dynamo=4,$small,fault-ms=3600000,loss=30000,delay-us=200,disk-us=1000,seconds=60"
        ;;
    dynamo-entry-once) # the race is rare, and one node runs the most calls
        echo dynamo=6,moves-ms=0,fold-ms=0,nodes=1,replicas=1,shards=1,fault-ms=3600000,loss=0,\
seconds=120,delay-us=200,disk-us=200,tail-us=0,operations=4096,memtable-keys=1000,memtable-kib=256
        ;;
    dynamo-*) echo dynamo=4,moves-ms=0,fold-ms=0 ;;
    redis-flush-* | redis-keys-*) # short partitions of a small cluster
        echo redis=4,nodes=3,replicas=3,moves-ms=0,fault-ms=1500,fault-length-ms=1000,\
halves=50,isolate=50,rot=0,rollback=0,empty=0,hide=0
        ;;
    redis-rename-again) # a few lost messages interrupt a rename and let its retry finish
        echo redis=1,loss=15000,corrupt=0,fault-ms=3600000,moves-ms=0,seconds=100
        ;;
    redis-rename-untrue) # overloaded nodes refuse a later step of a rename
        echo "redis=2,$small,operations=4,fault-ms=300,fault-length-ms=300,seconds=20,rot=0,\
rollback=0,empty=0,hide=0"
        ;;
    redis-diff-empty) # short partitions leave returning leaders behind
        echo "redis=4,redis-tags=1,$small,rot=0,rollback=0,empty=0,hide=0,clock=0,\
fault-ms=500,fault-length-ms=500,isolate=50,halves=50,detect-ms=200,break-ms=200,seconds=10"
        ;;
    redis-chain-*) echo "redis=1,redis-tags=1,$small,fault-ms=500,loss=30000,seconds=10" ;;
    redis-regional-refused) echo "redis=1,regions=2,$healthy,seconds=1" ;;
    redis-tags-first | redis-block-*) echo "redis=1,redis-tags=1,$small,$healthy,seconds=3" ;;
    redis-commit-*) echo "redis=1,redis-tags=1,$small,fault-ms=3600000,loss=100000,seconds=20" ;;
    redis-sorted-*) echo redis=1,redis-sorted=1,nodes=3,replicas=3,seconds=5,moves-ms=0 ;;
    redis-renewal-*) echo "redis=1,redis-watch=1,balance=1,nodes=3,native=0,$healthy" ;;
    redis-*) echo redis=4 ;;
    regions-*) # short runs on machines that keep up, so that the WAN is watched
        echo copies=32,nodes=7,moves-ms=0,fold-ms=0,seconds=3,tail-us=0,memtable-kib=256,\
memtable-keys=1000,local=50,each=50,sloppy=50
        ;;
    feed-*) feed_knobs "$1" ;;
    client-*) echo library=4,nodes=5,replicas=3,moves-ms=0,fold-ms=0,clients=1,fighters=0,counting=0,seconds=4 ;;
    pipeline-*) echo "retriers=1,moves-ms=0,fold-ms=0,uncached=0,seconds=1" ;;
    removal-*) # lost messages keep deletes from the coordinators of blind writes
        echo moves-ms=0,fold-ms=0,nodes=3,replicas=3,w=2,sloppy=0,blind=50,deletes=50,loss=200000,\
seconds=5,fighters=0,counting=0,think-us=20000
        ;;
    lost-despite-source) # the transfer to a new disk takes over ten seconds
        echo moves-ms=0,fold-ms=0,replicas=3,shards=1,seconds=8,keys=600,think-us=5000,repair-keys=30,\
page-keys=16,empty=20,fighters=0,counting=0
        ;;
    lost-*)
        echo lost-shards=2,page-keys=16,sloppy=100,seconds=1,moves-ms=0,fold-ms=0,fighters=0,counting=0
        ;;
    token-covers-unseen) echo moves-ms=0,fold-ms=0,limit-shift=5 ;; # a context of three runs is long
    dead-*) echo moves-ms=2000,bury=1,fold-ms=0 ;;
    fold-unequal) # lost messages keep the owners different
        echo moves-ms=0,fold-ms=500,nodes=3,replicas=3,shards=1,loss=200000,kill=50,\
seconds=10,fighters=0,counting=0
        ;;
    fold-*) echo moves-ms=0,fold-ms=500 ;;
    *) echo moves-ms=0,fold-ms=0 ;;
    esac
}

apply() {
    rm -rf "$sources"
    sed -n 's/^+++ //p' "$patch" | while read -r source; do
        mkdir -p "$sources/$(dirname "$source")" && cp "$source" "$sources/$source" || exit 1
    done
    # With fuzz a bug may land in a function that looks alike, and do nothing there.
    patch --quiet --strip=0 --fuzz=0 --no-backup-if-mismatch --directory="$sources" <"$patch" &&
        return
    echo "$patch does not fit the sources any more. Put what was refused ($sources/**/*.rej)"
    echo "into the files beside it, then: tests/plants.sh --save"
    return 1
}

save() {
    (cd "$sources" && find . -name '*.c' -o -name '*.h') | sed 's#^\./##' | sort |
        while read -r source; do
            diff -u --label "$source" --label "$source" "$source" "$sources/$source"
        done >"$patch.new"
    mv "$patch.new" "$patch"
}

head_lines() {
    cat <<'END'
# Planted bugs (tests/lib/plant.h) and how `quorate-sim check` finds them, from a cold start: seeds
# 1, 2, .. with the knobs that it draws, and KNOBS as `tests/plants.sh --knobs name` says them.
# A bug that seeds rarely find names a scenario instead (docs/internals/scenarios.md).
# Written by `make plants`. Again: in the plant build,
#     QUORATE_PLANT=name build/plant/bin/quorate-sim check --replay SEED --set KNOBS
#
# plant                  seed  after  finding
END
}

# shows NAME: whether the seed that stands in plants.txt still does.
shows() {
    local seed
    seed=$(awk -v name="$1" '$1 == name { print $2 }' "$file")
    [[ $seed == [0-9]* ]] && ! QUORATE_PLANT=$1 "$program" check --seeds "$seed..$seed" \
        --set "$(knobs "$1")" --no-shrink --no-progress >/dev/null
}

story_shows() {
    local story
    story=$(find tests/scenario -name "$(sed -n "s/^$1 .* by the story //p" "$file").txt")
    [ -f "$story" ] && "$program" story "$story" 2>&1 | cmp -s - "$story" &&
        ! QUORATE_PLANT=$1 "$program" story "$story" 2>&1 | cmp -s - "$story"
}

# search NAME: prints its line of plants.txt.
search() {
    local output found seed why

    if shows "$1" || story_shows "$1"; then
        grep "^$1 " "$file"
        return
    fi
    output=$(QUORATE_PLANT=$1 timeout "${LIMIT:-1200}" "$program" check --seeds "$seeds" \
        --set "$(knobs "$1")" --no-shrink --no-progress)
    if [ $? = 8 ]; then
        found=$(sed -n 's/^\([0-9]*\) seeds, .*/\1/p' <<<"$output")
        seed=$(sed -n 's/^seed \([0-9]*\): .*/\1/p' <<<"$output" | head -n 1)
        why=$(sed -n '2s/:.*//; 2p' <<<"$output")
        printf '%-22s %6s %6s  %s\n' "$1" "$seed" "$found" "$why"
    else
        printf '%-22s %6s %6s  %s\n' "$1" - - "not found in $seeds seeds or the time given"
    fi
}

search_all() {
    local lines name

    lines=$(mktemp) || exit 1
    for name in $(names); do
        if [[ $name == *"$1"* ]]; then
            search "$name" | tee -a "$lines"
        else # as it was
            grep "^$name " "$file" >>"$lines" 2>/dev/null
        fi
    done
    { head_lines && cat "$lines"; } >"$file.new" && mv "$file.new" "$file"
    rm -f "$lines"
    ! grep -q '^[^#].*not found in' "$file"
}

case ${1:-} in
--names) names ;;
--knobs) knobs "$2" ;;
--story) story_shows "$2" ;;
--apply) apply ;;
--save) save ;;
*) search_all "${1:-}" ;;
esac
