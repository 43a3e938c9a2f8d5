#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Consumers of the change feed on real nodes: under load, through a kill -9 of a node and of a
# consumer, a join and a doubling, a mirror built from `quorate watch` equals the store, and a
# restore has the writes from before its restore point and none from after the chosen time.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
cd "${TMPDIR:?}" || exit 1

quorate=$QUORATE_BIN/quorate
writer='' watchers=() times=()

all_end() {
    touch stop
    [ ${#watchers[@]} -eq 0 ] || kill -KILL "${watchers[@]}" 2>/dev/null
    nodes_end
}
trap all_end EXIT

# Round R writes the value R to 40 of 500 keys and to the new key round-R, and deletes 8 other keys.
# A line "R MILLISECONDS" in the file rounds says when all of that had been acknowledged.
write() {
    local round=0 keys i
    until [ -e stop ]; do
        round=$((round + 1)) keys=()
        for ((i = 0; i < 8; i++)); do
            keys+=("k$(((round * 37 + 250 + i * 3) % 500))")
        done
        until {
            for ((i = 0; i < 40; i++)); do
                printf 'k%s\t%s\n' $(((round * 37 + i) % 500)) "$round"
            done
            printf 'round-%s\t%s\n' "$round" "$round"
        } | "$quorate" load -b data --blind overwrite --strict - &&
            "$quorate" del -b data --strict "${keys[@]}"; do
            [ -e stop ] && return
            sleep 0.1
        done >/dev/null 2>writer.log
        echo "$round $(date +%s%3N)" >>rounds
        sleep 0.05
    done
}

# rounds COUNT: waits for so many more.
rounds() {
    local wanted=$(($(wc -l <rounds) + $1)) deadline=$((SECONDS + 120))
    until [ "$(wc -l <rounds)" -ge "$wanted" ]; do
        ((SECONDS < deadline)) || {
            fail "the writer makes no progress: $(cat writer.log)"
            exit 1
        }
        sleep 0.05
    done
}

# watch_start PART: each of two consumers appends its events to its own file.
watch_start() {
    "$quorate" watch -b data --from snapshot --resync --part "$1/2" --cursor "cursor$1" \
        >>"events$1" 2>>"watch$1.log" &
    watchers[$1]=$!
}

# A line that kill -9 has cut off is ended, and is sent again by the next run.
watch_kill() {
    kill -KILL "${watchers[$1]}" || fail "consumer $1 has ended: $(cat "watch$1.log")"
    wait "${watchers[$1]}" 2>/dev/null
    echo >>"events$1"
}

# The state that the events of one consumer amount to, as lines "KEY VALUE...".
mirror() {
    awk -F '"' '
        function number(name) {
            match($0, "\"" name "\":[0-9]+")
            return substr($0, RSTART + length(name) + 3, RLENGTH) + 0
        }
        !/"(hash|last)":[0-9]+(,"reason":"[a-z]+")?}$/ { next }
        $4 == "put" {
            values[$12] = ""; hash[$12] = number("hash"); delete stale[$12]
            for (i = 1; i < NF; i++)
                if ($i == "value") values[$12] = values[$12] " " $(i + 2)
        }
        $4 == "delete" { delete values[$12] }
        $4 == "reset" || $4 == "sweep" {
            first = number("first"); last = number("last")
            for (key in hash) {
                if (hash[key] < first || hash[key] > last) continue
                if ($4 == "reset") stale[key] = 1
                else if (key in stale) delete values[key]
            }
        }
        END { for (key in values) print key values[key] }' "$1"
}

# The bucket in the same form.
stored() {
    "$quorate" dump -b "${1:-data}" --no-marks 2>dump.log | awk -F '"' '$6 == "key" {
        line = $8
        for (i = 1; i < NF; i++)
            if ($i == "value") line = line " " $(i + 2)
        print line
    }' | sort
}

# restore_check TIME: restores the bucket as it was then into the cluster `solo`. A round begins after
# the previous one has been acknowledged.
restore_check() {
    local complete first last
    says 0 -e "$solo" restore backup -b data --to "at$1" --at "$(date -u -d "@${1%???}.${1: -3}" +%FT%T.%3NZ)"
    complete=$(date -d "$(sed -n 's/.*acknowledged before \([^,]*\),.*/\1/p' <<<"$out")" +%s%3N)
    first=$(awk -v time="$complete" '$2 < time { round = $1 } END { print round + 0 }' rounds)
    last=$(awk -v time="$1" '$2 <= time { round = $1 } END { print round + 1 }' rounds)
    QUORATE_ENDPOINTS=$solo stored "at$1" | awk -v first="$first" -v last="$last" '
        { newest[$1] = 0; for (i = 2; i <= NF; i++) if ($i > newest[$1]) newest[$1] = $i }
        newest[$1] > last { print $0 " is from after round " last }
        END {
            for (round = 1; round <= last; round++) {
                for (i = 0; i < 40 && round <= first; i++) wanted["k" (round * 37 + i) % 500] = round
                for (i = 0; i < 8; i++) delete wanted["k" (round * 37 + 250 + i * 3) % 500]
                if (round <= first) wanted["round-" round] = round
            }
            for (key in wanted)
                if (newest[key] < wanted[key]) print key " lacks round " wanted[key]
        }' >differences
    [ "$first" -gt 0 ] || echo 'the point is older than the first round' >>differences
    [ ! -s differences ] || fail "the restore at $1: $(head differences)"
}

# Notes a time to restore, once the backup has a new point.
time_note() {
    local count deadline=$((SECONDS + 120))
    count=$(wc -l <points)
    until [ "$(wc -l <points)" -gt "$count" ]; do
        ((SECONDS < deadline)) || {
            fail "the backup makes no progress: $(cat backup.log)"
            exit 1
        }
        sleep 0.05
    done
    times+=("$(sed -n '$s/.*"time_ms":\([0-9]*\).*/\1/p' points)")
}

plan() {
    soon 0 cluster plan "$@"
    SAYS_SECONDS=120 says 0 cluster plan commit --wait
}

for n in 1 2 3; do
    node_start $n "$QUORATE_BIN/quorate-node"
done
nodes_found 8
: >rounds
write &
writer=$!
rounds 5
soon 0 watch -b data --once
watch_start 0
watch_start 1
: >points
"$quorate" backup backup --follow --interval 200ms -f json >>points 2>backup.log &
watchers[2]=$!
rounds 5

kill -KILL "${node_pids[2]}"
wait "${node_pids[2]}" 2>/dev/null
rounds 5
time_note
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 4 "$QUORATE_BIN/quorate-node"
node_ready 2 4
watch_kill 0
rounds 5
watch_start 0

SOON_HAS='not in the topology' soon 0 cluster status
plan join n4
rounds 5
time_note
watch_kill 1 # its cursor is from before the doubling
plan double
rounds 5
time_note
watch_start 1
rounds 5

touch stop
wait "$writer"
soon 0 verify --wait 30s
for part in 0 1; do
    watch_kill $part
    timeout 60 "$quorate" watch -b data --from snapshot --resync --part $part/2 \
        --cursor cursor$part --once >>events$part || fail "consumer $part does not catch up"
    grep -q '"event":"delete"' events$part || fail "consumer $part saw no delete"
done
kill "${watchers[2]}"
wait "${watchers[2]}" || fail "the backup ends with $?: $(cat backup.log)"
watchers=()
stored >store
[ "$(wc -l <store)" -gt 100 ] || fail "the store has $(wc -l <store) keys"
{ mirror events0 && mirror events1; } | sort | diff - store >differences ||
    fail "the mirror differs from the store: $(head differences)"
solo_start second-site
says 0 -e "$solo" restore backup
QUORATE_ENDPOINTS=$solo stored | diff - store >differences ||
    fail "the last restore point differs from the store: $(head differences)"
for time in "${times[@]}"; do
    restore_check "$time"
done
echo "note: $(wc -l <rounds) rounds, $(cat events? | wc -l) events," \
    "$(cat events? | grep -c '"reason":"[tlu]') resyncs"
[ "$failures" = 0 ]
