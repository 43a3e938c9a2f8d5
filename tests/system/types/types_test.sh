#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Counters, sets and hashes by the command line. A dump has them, and load restores
# them: loaded again it writes nothing.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
cd "${TMPDIR:?}" || exit 1
export LC_ALL=C

# prints WANTED ARGUMENT...
prints() {
    local wanted=$1
    shift
    says 0 "$@"
    [ "$out" = "$wanted" ] || fail "quorate $*: '$out' instead of '$wanted'"
}

cluster_begin 3
endpoints_all

prints 1 counter add visits
prints 42 counter add visits 41
prints -8 counter add visits -50
prints -8 counter get visits
prints -8 get -b '$redis.0' visits
says 0 counter add visits 2 --format json
has '"key":"visits","number":-6,'
says 0 counter add visits 48
says 2 counter add visits 1.5
says 2 counter add visits -1 2
says 1 counter get nobody

prints 3 set add tags red green blue
prints 1 set add tags red black
prints yes set has tags red
says 1 set has tags white
prints 1 set remove tags black white
says 0 set members tags
[ "$(sort <<<"$out" | tr '\n' ' ')" = 'blue green red ' ] || fail "set members: $out"
says 1 set members nobody
says 1 get visits
has "the key exists in a typed bucket: quorate get visits -b '\$redis.0'"
says 1 get -b .0 tags
has "quorate set members tags -b '\$redis.0'"
says 1 get nobody
[[ $out != *typed* ]] || fail "a hint at a key that is nowhere: $out"
says 2 set members visits
has 'another kind'
says 2 counter add tags
has 'holds a set'

prints 1 hash put ada name 'Ada Lovelace'
prints 1 hash put ada born 1815
prints 0 hash put ada name Ada
prints 1816 hash add ada born
prints Ada hash get ada name
says 1 hash get ada died
says 0 hash get ada
has $'name\tAda'
has $'born\t1816'
says 2 set add -b users tags red
has "buckets named \$redis.NAME"
says 2 set
has 'KEY MEMBER...'

prints 'ada	hash
tags	set
visits	text' keys -b '$redis.0'
says 0 keys -b '$redis.0' t --format json
[ "$out" = '{"bucket":"$redis.0","key":"tags","kind":"set"}' ] || fail "keys t: $out"

# A set that is larger than any page, in a bucket of its own.
seq 3000 | sed 's/.*/{"bucket":"$redis.large","set":"numbers","member":"&"}/' >numbers.json
says 0 load numbers.json
has '3000 written, 0 failed'
says 0 set members -b '$redis.large' numbers
[ "$(sort -n <<<"$out")" = "$(seq 3000)" ] || fail "$(wc -l <<<"$out") of 3000 members"
prints 'numbers	set' keys -b '$redis.large'

# Its properties are dumped, too.
says 0 bucket set '$redis.0' --w all
says 0 put -b '$redis.0' session open --ttl 1h
says 0 put plain text
timeout 60 "$QUORATE_BIN/quorate" dump --no-marks | sort >all.json
[ "$(wc -l <all.json)" = 3009 ] || fail "$(wc -l <all.json) lines of 3009"
grep -qF '{"bucket":"$redis.0","key":"visits","value":"42"}' all.json || fail 'no counter in the dump'
says 0 load all.json
has '0 written, 0 failed'
says 6 dump -b '$redis.0' --format tsv
has $'visits\t42'
has '5 set members and hash fields do not fit'

# All is deleted, and comes back.
prints 3000 del -b '$redis.large' numbers
prints 3 expire -b '$redis.0' tags --ttl 1h
prints 3 del -b '$redis.0' tags
prints 2 del -b '$redis.0' ada
says 0 counter del visits
says 0 del -b '$redis.0' session
prints '' keys -b '$redis.0'
says 0 load all.json
has '3007 written, 0 failed'
timeout 60 "$QUORATE_BIN/quorate" dump --no-marks | sort >again.json
# Clocks differ a little: an expiry comes back within moments.
diff <(sed 's/"expires_ms":[0-9]*/"expires_ms":0/' all.json) \
    <(sed 's/"expires_ms":[0-9]*/"expires_ms":0/' again.json) || fail 'not what was dumped'
prints 43 counter add visits
says 0 load -b '$redis.7' all.json
prints 42 counter get -b '$redis.7' visits
says 0 verify
has 'all equal'
cluster_end || fail 'the nodes'
[ "$failures" = 0 ]
