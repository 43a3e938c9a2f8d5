#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Backs up a cluster between faults in a seeded order. Every backup that succeeds must restore each key
# to a state between the two times of its point, and must be incremental unless a fault prevents it.
#   BACKUP_SEED=6 BACKUP_ROUNDS=1    each round has every fault once
# The steps are called by name.
# shellcheck disable=SC2317
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/backup.sh
. tests/lib/backup.sh
cd "${TMPDIR:?}" || exit 1

RANDOM=${BACKUP_SEED:-6}
declare -A model=()
version=0 may_copy=
http_port=$("$QUORATE_BIN/../tests/system/free_port_main")

cluster_start() {
    for n in 1 2 3; do
        node_start $n "$QUORATE_BIN/quorate-node" --memory 32M --value-max 64K --log-segment 256K \
            --http "127.0.0.1:$((n == 1 ? http_port : 0))"
    done
}

cluster_kill() {
    kill -KILL "${node_pids[@]:1:3}"
    wait "${node_pids[@]:1:3}" 2>/dev/null
}

cluster_restart() {
    cluster_start
    node_ready 1 2 3 || exit 1
    soon 0 cluster status
}

plan() {
    soon 0 cluster plan "$1"
    soon 0 cluster plan commit --wait
}

keys_write() {
    local i deleted=key$((RANDOM % 40)) first=$((RANDOM % 40))
    for ((i = first + RANDOM % 10; i >= first; i--)); do
        model[key$i]=$((++version))
        printf 'key%d\t%d\n' $i $version
    done >records
    soon 0 load --w all records
    soon 0 del --w all $deleted
    unset "model[$deleted]"
}

# Overwrites one key during a backup, and logs each value, its start and its acknowledgement.
ticks_write() {
    local start
    while [ -e ticking ]; do
        start=$(date +%s%3N)
        "$quorate" put tick "$start" --blind overwrite --w all >/dev/null 2>&1 &&
            echo "$start $(date +%s%3N)"
    done >>ticks
}

point_check() {
    local key tick oldest
    restore_copy b
    for key in "${!model[@]}"; do
        printf '%s\t%s\n' "$key" "${model[$key]}"
    done | LC_ALL=C sort | diff - <(grep -v ^tick restored) || fail 'the point differs from the model'
    tick=$(sed -n 's/^tick\t//p' restored)
    oldest=$(awk -v before="$complete_ms" '$2 < before { last = $1 } END { print last }' ticks)
    ((tick >= oldest && tick <= time_ms)) || fail "tick $tick is not between $oldest and $time_ms"
}

backup_check() {
    : >ticks
    : >ticking
    ticks_write &
    node_pids[9]=$!
    background_until test -s ticks
    says 0 backup b --format json --file-size $((RANDOM % 2 ? 1 : 1000000))B
    rm ticking
    background_end
    echo "  $out"
    [ -n "$may_copy" ] || is_incremental
    may_copy=
    [[ $out =~ \"time_ms\":([0-9]+),\"complete_ms\":([0-9]+) ]] || exit 1
    time_ms=${BASH_REMATCH[1]} complete_ms=${BASH_REMATCH[2]}
    point_check
}

# Sets `file` to one of the newest files.
file_pick() {
    local files=(b/*.zst)
    file=${files[-1 - RANDOM % 4 % ${#files[@]}]}
    may_copy=yes
}

# ---- steps -----------------------------------------------------------------------------------------

step_write() { keys_write; }
step_double() { plan double; }

folds() {
    curl -s -m 20 "http://127.0.0.1:$http_port/metrics" | sed -n 's/^quorate_folds //p'
}

# A compaction continues after its plan has been committed.
step_fold() {
    local before
    before=$(folds)
    plan fold
    until [[ $(folds) -gt $before ]]; do
        sleep 0.2
    done
}

step_kill() {
    background backup b --follow --file-size 1B
    sleep "0.0$((RANDOM % 10))"
    background_end KILL
}

step_prune() {
    backup_check
    says 0 backup prune b --before "$((RANDOM % 2 * 2))s"
    point_check
}

step_remove() {
    backup_check
    file_pick
    rm -f "$file"
}

step_truncate() {
    local percent=$((RANDOM % 100))
    backup_check
    file_pick
    chmod u+w "$file"
    truncate -s $(($(stat -c %s "$file") * percent / 100)) "$file"
}

step_rollback() {
    local saved changes=(write fold double)
    local undone=${changes[RANDOM % 3]} later=${changes[RANDOM % 3]}
    echo "  undoing $undone, then $later"
    random_records 500 4 >records # a clock compaction skips shards without new writes
    soon 0 load -b filler --w all records
    saved=$(declare -p model)
    cluster_kill
    mkdir snapshots && cp -a n[123] snapshots
    cluster_restart
    keys_write
    "step_$undone"
    backup_check
    cluster_kill
    rm -r n[123] && mv snapshots/* . && rmdir snapshots
    eval "model=${saved#*=}"
    cluster_restart
    "step_$later"
    may_copy=yes
}

cluster_start
nodes_found 8
solo_start target
soon 0 bucket set default --conflict lww
keys_write
backup_check
for ((round = 0; round < ${BACKUP_ROUNDS:-1}; round++)); do
    steps=(fold double kill prune remove truncate rollback)
    while ((${#steps[@]} && !failures)); do
        pick=$((RANDOM % ${#steps[@]}))
        echo "${steps[pick]}"
        keys_write
        "step_${steps[pick]}"
        steps=("${steps[@]:0:pick}" "${steps[@]:pick+1}")
        ((RANDOM % 3 == 0)) || backup_check
    done
done
backup_check
[ "$failures" = 0 ]
