#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Data of release 0.3 is compressed in place, through repeated kills.
# There is one node, so no replica can hide a loss.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
new=${QUORATE_BIN:?} file=$TMPDIR/n1/tree/data.mdb
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
export LC_ALL=C QUORATE_ENDPOINTS=${QUORATE_ENDPOINTS%%,*}

start() {
    node_start 1 "$1/quorate-node" --memtable 2M --value-max 64K --log-segment 4M
    node_ready 1 || exit 1
}

crash() {
    kill -KILL "${node_pids[1]}"
    wait "${node_pids[1]}" 2>/dev/null
}

contents() { "$new/quorate" dump -b default --format tsv 2>/dev/null | cut -f 2 | sort | cksum; }

is_whole() {
    soon 0 get user000000000000
    [ "$(contents)" = "$wanted" ] || fail "the values differ $1"
}

# await DESCRIPTION COMMAND...
await() {
    local deadline=$((SECONDS + 60))
    until "${@:2}"; do
        ((SECONDS < deadline)) || { fail "$1" && exit 1; }
        sleep 0.02
    done
}

tar xJf tests/released/7f95ae4d/documents.tar.xz -C "$TMPDIR" || exit 1
wanted=$(cat "$TMPDIR/cksum")
before=$(stat -c %s "$file")
start "$new"
SOON_HAS='"finalized":true' soon 0 cluster status --format json
has_written() { [ "$file" -nt "$TMPDIR/ports1" ] || (($(stat -c %s "$file") < before)); }
for _ in 1 2 3 4 5; do
    await 'the conversion does not resume' has_written
    crash
    size=$(stat -c %s "$file")
    ((size < before * 5 / 4)) || fail "the conversion grew the file from $before to $size bytes"
    start "$new"
    ((size >= before)) || break
done
is_whole 'after kills during the conversion'
is_small() { (($(stat -c %s "$file") < ${wanted#* } / 2)); }
await 'the data file does not shrink' is_small
crash

# The first copy of the dictionary gets a wrong bit, and the key index is rebuilt from compressed records.
at=$(grep -obUaP '\x37\xa4\x30\xec' "$file" | head -n 1 | cut -d : -f 1)
printf '\x36' | dd of="$file" bs=1 seek="${at:?there is no dictionary}" conv=notrunc status=none
rm -r "$TMPDIR/n1/index"
start "$new"
is_whole 'with a corrupt dictionary'
soon 0 verify
[ "$("$new/quorate" keys | grep -c user)" = 11000 ] || fail 'keys are missing from the listing'
node_stop 1
[ "$failures" = 0 ]
