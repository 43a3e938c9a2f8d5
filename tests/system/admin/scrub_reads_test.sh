#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The scrub of an uncached file keeps to scrub-reads, and SIGHUP changes that budget.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
cd "$TMPDIR" || exit 1
if [ "$(stat -fc %T .)" = tmpfs ]; then
    echo 'this file system does not evict pages'
    exit 77
fi

reads() {
    curl -s --noproxy '*' "$(sed -n 's/^http=//p' n1.ports)/metrics" |
        sed -n 's/^quorate_disk_reads_total //p'
}

await_reads() {
    local deadline=$((SECONDS + 60))
    until [ "$(reads)" -ge "$1" ]; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.1
    done
}

solo_start n1
"$QUORATE_BIN/quorate" -e "$solo" bench --keys 6000 --value-size 1000 --timeout 1m --load-only write \
    >/dev/null || fail 'loading failed'
node_stop 10
dd if=n1/tree/data.mdb iflag=nocache count=0 status=none
echo 'scrub-reads = 10' >n1.conf
truncate -s 24 shifts
SHIFTED_CLOCKS=$PWD/shifts LD_PRELOAD=$QUORATE_BIN/../tests/bench/shifted_clocks.so solo_start n1 --config n1.conf --http 127.0.0.1:0

# The first scrub starts after an hour, so the monotonic and boot clocks advance by 4,096 s.
before=$(reads) SECONDS=0
printf '\0\20\0\0\0\0\0\0\0\20' 1<>shifts
await_reads $((before + 1)) || fail 'the scrub does not start'
sleep 3
[ "$(reads)" -le $((before + 150 + 10 * SECONDS)) ] || fail 'the scrub exceeds its budget'
echo 'scrub-reads = 100000' >n1.conf
kill -HUP "${node_pids[11]}"
await_reads $((before + 1400)) || fail 'the scrub keeps its old budget'
[ "$failures" = 0 ]
