#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The data directories, backups, dump and feed cursors of release 1.2, or of the commit RELEASE, still
# work. MINOR is its version without the dot.
# The client programs of 1.2 and the names of its settings and metrics also work.
# tests/released/write.sh wrote the data.
set -u
cd "$(dirname "$0")/../../.." || exit 1
release=$PWD/tests/released/${RELEASE:-989d423a} minor=${MINOR:-12}
# shellcheck source=tests/lib/released_data.sh
. tests/lib/released_data.sh
tar xJf "$release/saved.tar.xz" -C "$TMPDIR" || exit 1

values_of_0_5_are_there() {
    redis_says "$redis" 'zcard board' 3
    redis_says "$redis" 'zscore board bob' -1.5
    redis_says "$redis" 'zrank board ann' 2
    redis_says "$redis" 'incr stock' 94
    says 0 get renewed-{0..31} --r all --timeout 30s
    [ "$(grep -c 'renewed value' <<<"$out")" = 32 ] || fail "$state: renewed values: $out"
}

values_of_0_6_are_there() {
    local paid=14
    [ "$state" != killed ] || paid=21
    redis_says "$redis" "$payment" "$paid"
    redis_says "$redis" 'get {bank}a' $((100 - paid))
    redis_says "$redis" 'scard series-kept' 300
    redis_says "$redis" 'exists series-gone' 0
    [[ $state =~ clean|killed ]] || return 0
    says 0 watch -b "\$redis.0" series --cursor "$TMPDIR/series.cursor" --emit-cursors --once
    [ "$(grep '"put".*series-kept' <<<"$out" | grep -o 'member-...' | sort -u | wc -l)" = 300 ] ||
        fail "$state: the feed lacks new members: $out"
    [ "$(grep '"delete".*series-gone' <<<"$out" | grep -o 'member-...' | sort -u | wc -l)" = 200 ] ||
        fail "$state: the feed lacks deleted members: $out"
}

new_values_are_there() {
    local n deadline=$((SECONDS + 60))
    ((minor < 5)) || values_of_0_5_are_there
    ((minor < 6)) || values_of_0_6_are_there
    says 0 get -b documents {0001..1000} --r all --timeout 30s
    [ "$(grep -cFf <(documents | cut -f 2) <<<"$out")" = 1000 ] || fail "$state: compressed values"
    says 0 bucket show limited --format json
    has '"max_rate":5000,"max_bytes":1073741824'
    if [ "$state" = dump ]; then # load sends the remaining TTL, which shifts the deadline slightly
        redis_says "$redis" 'persist ada' 1
    else
        redis_says "$redis" 'expiretime ada' 4102444800
        redis_says "$redis" 'expiretime tags' 4102444800
    fi
    # An interrupted transaction blocks its items until it is resolved.
    for n in {1..8}; do
        until transfer "$n"; do
            ((SECONDS < deadline)) || { fail "$state: transfer $n" && return; }
            sleep 0.2
        done
    done
    # Each account has had at least one transfer from the release and one from this test.
    out=$(dynamo Scan '{"TableName":"accounts","ConsistentRead":true}')
    grep -oP '"N":"\K[^"]*' <<<"$out" |
        awk '$1 >= 14 || $1 <= -14 { count++; sum += $1 } END { exit count != 16 || sum }' ||
        fail "$state: accounts: $out"
}

for state in clean killed; do
    directories_open
    new_values_are_there
    if ((minor >= 8)); then
        says 0 get -b spooled {1..100} --r all --timeout 30s
        [ "$(grep -c 'last write' <<<"$out")" = 100 ] || fail "$state: spooled values: $out"
        ! grep corrupt "$TMPDIR"/n?.log || fail "$state: a node has needed a repair"
    fi
    says 0 cluster plan unpin 0 --dry-run # fails unless the shard is pinned
    says 0 watch -b news --cursor "$TMPDIR/news.cursor" --emit-cursors --once
    grep -q '"delete".*"gone"' <<<"$out" || fail "$state: no delete in the feed: $out"
    has '"fresh"'
    if [ "$state" = clean ]; then
        says 0 backup "$TMPDIR/backup" # continues the release's backup
        [[ $out != *'may be partial'* ]] || fail "the new point is not whole: $out"
        says 0 backup verify "$TMPDIR/backup"
        if [ -e "$TMPDIR/board.payload" ]; then
            redis_says "$redis" "restore board-copy 0 $(cat "$TMPDIR/board.payload")" OK
            redis_says "$redis" 'zscore board-copy bob' -1.5
        fi
    fi
    cluster_delete 1 2 3 4
done

for state in backup dump; do
    cluster_create 4
    case $state in
    backup)
        says 0 restore "$TMPDIR/encrypted" --key-file "$TMPDIR/backup.key"
        [[ $out == *'not known to have only whole commits'* ]] && whole=0 || whole=1
        ((whole == (minor >= 7))) || fail "the warning about partial commits is wrong: $out"
        ;;
    dump) says 0 load "$TMPDIR/dump.jsonl" ;;
    esac
    says 0 verify --wait 50s
    values_are_there
    new_values_are_there
    [[ $state != dump || -n ${RELEASE:-} ]] || programs_run
    cluster_delete 1 2 3
done
[ "$failures" = 0 ]
