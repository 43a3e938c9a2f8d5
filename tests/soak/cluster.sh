#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Five real nodes serve all APIs, a watcher and a continuous backup for MINUTES (90). They start on
# release 0.3, are upgraded and finalized, and are then killed, restarted and balanced, while a sixth
# joins and leaves. n1 never stops after its upgrade, so that a leak can show.
#
# Fails if an acknowledged write is missing from the cluster, the feed or the restored backup, or if a
# resource peaks over 20% higher in the last quarter than in the third. A failed run keeps its files.
set -u
cd "$(dirname "$0")/../.." || exit 1
TMPDIR=$(mktemp -d) node_count=6 SAYS_SECONDS=600
export TMPDIR
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
need python3
released_build 7f95ae4d quorate-node
previous=$PWD/build/released/7f95ae4d load=$PWD/tests/soak/load.py quorate=$QUORATE_BIN/quorate
apis=(--http 127.0.0.1:0 --redis 127.0.0.1:0)
declare -A slots=([load]=100 [bench]=101 [watch]=102 [backup]=103 [sample]=104)
cd "$TMPDIR" || exit 1

fail() {
    echo "FAIL: $* (files: $TMPDIR)"
    failures=$((failures + 1))
}

# start NUMBER [FOLDER]. The buffers and logs are small, so that they are full after the first half.
start() {
    node_start "$1" "${2:-$QUORATE_BIN}/quorate-node" "${apis[@]}" --gossip-profile lan \
        --memory 16M --log-segment 256K --feed-max 1M
    node_ready "$1" && echo "${node_pids[$1]}" >"pid$1" # the brief peak during startup would hide a leak
}

# job NAME COMMAND...
job() {
    "${@:2}" >"$1.out" 2>"$1.log" &
    node_pids[${slots[$1]}]=$!
}

# job_end NAME SIGNAL: returns the job's exit code.
job_end() {
    local pid=${node_pids[slots[$1]]}
    node_pids[${slots[$1]}]=
    kill "-$2" "$pid"
    wait "$pid"
}

step() {
    local name
    for name in "${!slots[@]}"; do
        kill -0 "${node_pids[slots[$name]]}" 2>/dev/null || fail "$name ended: $(tail -n 3 "$name.log")"
    done
    [ "$failures" = 0 ] || exit 1
    printf '%5d s  %s\n' $((EPOCHSECONDS - began)) "$*"
    "$@"
    sleep 5
}

sample() {
    local n pid descriptors
    while sleep 5; do
        for n in 1 2 3 4 5; do
            pid=$(<"pid$n") descriptors=("/proc/$pid/fd"/*)
            echo "$EPOCHSECONDS descriptors ${#descriptors[@]}"
            awk -v now="$EPOCHSECONDS" '/^RssAnon/ { print now, "memory_kib", $2 }' "/proc/$pid/status"
            echo "$EPOCHSECONDS disk_kib $(du -sk "n$n")"
        done >>samples
    done
}

restart() {
    says 0 cluster can-stop "n$1" --wait 5m
    node_stop "$1"
    start "$1"
}

crash() {
    says 0 cluster can-stop "n$1" --wait 5m
    kill -KILL "${node_pids[$1]}" || fail "n$1 had ended: $(tail -n 3 "n$1.log")"
    wait "${node_pids[$1]}" 2>/dev/null
    sleep $((RANDOM % 15))
    start "$1"
}

finalize() {
    soon 0 cluster finalize
    touch finalized
}

plan() {
    soon 0 cluster plan "$@"
    ! grep -q '^staged' <<<"$out" || says 0 cluster plan commit --wait
}

for n in 1 2 3 4 5; do
    start "$n" "$previous"
done
soon 0 cluster init --nodes 5 --shards 32
soon 0 bucket set web --conflict lww
began=$EPOCHSECONDS
job load python3 "$load" run ports{1..5}
job bench "$quorate" bench mixed=50 --load --check --strict --keys 2000 --connections 4 \
    --distribution zipf --theta 1.2 --rate "${RATE:-500}" --timeout 10s --duration 7d
watch=("$quorate" watch -b web --from snapshot --resync --cursor cursor)
job watch "${watch[@]}"
job backup "$quorate" backup backup --follow
job sample sample
sleep 10
for n in 1 2 3 4 5; do
    step restart "$n"
done
step finalize
step start 6
while ((EPOCHSECONDS < began + ${MINUTES:-90} * 60)); do
    for change in 'join n6' balance 'leave n6'; do
        # shellcheck disable=SC2086
        step plan $change
        step crash $((2 + RANDOM % 4))
        step restart $((2 + RANDOM % 4))
    done
done

ended=$EPOCHSECONDS
job_end sample TERM
job_end load TERM || fail "$(tail -n 3 load.log)"
job_end bench INT
[ $? = 130 ] || fail "bench: $(cat bench.log)"
cat load.out bench.out
says 0 verify --wait 5m
python3 "$load" verify ports{1..5} || fail 'the cluster has lost a write'
job_end watch TERM
"${watch[@]}" --once >>watch.out || fail 'the watcher cannot catch up'
python3 "$load" mirror <watch.out || fail 'the feed has lost a write'
job_end backup TERM
says 0 backup backup
says 0 backup verify backup --against-cluster
solo_start restored "${apis[@]}"
says 0 -e "$solo" restore backup
python3 "$load" verify restored.ports || fail 'the backup has lost a write'
! grep ALARM n?.log || fail 'a node has raised an alarm'
awk -v began="$began" -v span=$((ended - began + 1)) '
    { names[$2]; at = int(4 * ($1 - began) / span); if ($3 > peak[$2, at]) peak[$2, at] = $3 }
    END {
        print "peaks by quarter:"
        for (name in names) {
            printf "%-14s %8d %8d %8d %8d\n", name, peak[name, 0], peak[name, 1], peak[name, 2], peak[name, 3]
            grows += peak[name, 3] > 1.2 * peak[name, 2]
        }
        exit grows
    }' samples || fail 'a resource keeps growing'
node_stop 1 2 3 4 5 6
[ "$failures" = 0 ] || exit 1
trap 'nodes_end; rm -rf "$TMPDIR"' EXIT
echo 'the soak test passed'
