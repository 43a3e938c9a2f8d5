#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Consumers of the change feed on real nodes: under load, through a kill -9 of a node and of a
# consumer, a join and a doubling, a mirror built from `quorate watch` equals the store.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
node_count=4
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

quorate=$QUORATE_BIN/quorate
writer='' watchers=()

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
    "$quorate" dump -b data --no-marks 2>dump.log | awk -F '"' '$6 == "key" {
        line = $8
        for (i = 1; i < NF; i++)
            if ($i == "value") line = line " " $(i + 2)
        print line
    }' | sort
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
rounds 5

kill -KILL "${node_pids[2]}"
wait "${node_pids[2]}" 2>/dev/null
rounds 5
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 4 "$QUORATE_BIN/quorate-node"
node_ready 2 4
watch_kill 0
rounds 5
watch_start 0

SOON_HAS='not in the topology' soon 0 cluster status
plan join n4
rounds 5
watch_kill 1 # its cursor is from before the doubling
plan double
rounds 5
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
watchers=()
stored >store
[ "$(wc -l <store)" -gt 100 ] || fail "the store has $(wc -l <store) keys"
{ mirror events0 && mirror events1; } | sort | diff - store >differences ||
    fail "the mirror differs from the store: $(head differences)"
echo "note: $(wc -l <rounds) rounds, $(cat events? | wc -l) events," \
    "$(cat events? | grep -c '"reason":"[tlu]') resyncs"
[ "$failures" = 0 ]
