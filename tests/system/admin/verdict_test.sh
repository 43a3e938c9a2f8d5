#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# When hung or full disks make writes fail, all tools say so. A move that a hung disk blocks names a
# command that ends the wait. report_verdict_test.c tries every pair of faults in the simulator.
set -u
self=$(realpath "$0")
cd "$(dirname "$0")/../../.." || exit 1
if [ "${1:-}" != --inside ]; then
    unshare -m mount -t tmpfs none "${TMPDIR:?}" || {
        echo 'a file system cannot be mounted here'
        exit 77
    }
    exec unshare -m "$self" --inside
fi
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need fallocate node chromium
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
http=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
verdict='8 of 8 shards cannot take writes'

start() {
    SLOW_DISK=$TMPDIR/hang$1 LD_PRELOAD=$QUORATE_BIN/../tests/bench/slow_disk.so \
        node_start "$1" "$QUORATE_BIN/quorate-node" --memtable 2M --value-max 64K --log-segment 256K --step-aside no "${@:2}"
}

hang() { echo 1000000000 >"$TMPDIR/hang$1"; }

crash() {
    kill -KILL "${node_pids[$1]}"
    wait "${node_pids[$1]}" 2>/dev/null
    node_pids[$1]=
}

# page_says WORDS [EXPRESSION]
page_says() {
    timeout 100 node - "http://$http/" "$1" "${2:-document.body.innerText}" <<'END' || fail "the page never says '$1'"
const browser = new (require('./tests/lib/browser.js').Browser)('chromium');

browser.open().then(async () => {
    await browser.go(process.argv[2]);
    while (!(await browser.evaluate(process.argv[4])).includes(process.argv[3]))
        await new Promise((resolve) => setTimeout(resolve, 200));
}).finally(() => browser.close());
END
}

# writes_fail FAULTS
writes_fail() {
    SOON_HAS="degraded: $1; $verdict" soon 3 cluster status
    [[ $out != *'has a quorum'* ]] || fail "the status promises a quorum: $out"
    ! out=$("$QUORATE_BIN/quorate" put --timeout 1s --if-absent "$1" value 2>&1) || fail "$1: a write succeeds"
}

members_agree() {
    SOON_HAS="clients of n1, n3: $verdict" soon 3 members --all --format json
    has '"without_quorum":0'
}

mkdir "$TMPDIR/n3" && mount -t tmpfs -o size=64m none "$TMPDIR/n3" || exit 1
start 1 --http "$http"
start 2
start 3
nodes_found 8
soon 0 cluster status

node_stop 2
soon 0 put --if-absent first value
fallocate -l "$(df -B1 --output=avail "$TMPDIR/n3" | tail -n 1 | xargs)" "$TMPDIR/n3/filler"
for ((i = 0; i < 1000; i++)); do
    "$QUORATE_BIN/quorate" put "large$i" "$(printf %60000s x)" 2>&1 | grep -qE "DISK_FULL|is full" && break
done
writes_fail 'n2 stopped gracefully; n3 is unhealthy'
members_agree
start 2
SOON_HAS='n3: the disk is full or stalled' soon 0 members --all
SOON_HAS='healthy: 1 disk full;' soon 0 members # Gossip reports it, although only n1 is asked.
rm "$TMPDIR/n3/filler"
soon 0 cluster status

hang 2
hang 3
writes_fail 'n2, n3 are unhealthy'
SOON_HAS='n2, n3: the disk is full or stalled' soon 3 members --all
# Incomplete replicas are too brief to wait for, so the page is given their verdict.
page_says "bad,$verdict,warn,writes may fail" "!cluster ? '' : [cluster.diagnosis.writes, 'writes may fail'].map((writes) => {
    cluster.diagnosis.writes = writes;
    return judge().slice(0, 2);
}).join()"
crash 2
writes_fail 'n2 is down; n3 is unhealthy'
members_agree
rm "$TMPDIR"/hang?
start 2
start 4
soon 0 cluster status

soon 0 cluster plan join n4
says 0 cluster plan commit --wait
soon 0 cluster status
hang 3
soon 0 cluster plan leave n3
says 0 cluster plan commit
SOON_HAS='the disk of n3 is stalled: *quorate cluster plan remove n3 --dead' soon 3 cluster status --moves
page_says 'whose disk is stalled'
crash 3
soon 0 cluster plan remove n3 --dead
says 0 cluster plan commit --wait
soon 0 cluster status
[ "$failures" = 0 ]
