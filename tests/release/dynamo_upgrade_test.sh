#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Competing DynamoDB calls stay linearizable while three nodes of release 1.2 are upgraded.
# They are killed, so that this build recovers their open proposals.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
need python3
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

progresses() {
    local from
    from=$(wc -l <"$TMPDIR/progress")
    until [ "$(wc -l <"$TMPDIR/progress")" -ge $((from + 5)) ]; do
        kill -0 "${node_pids[4]}" 2>/dev/null || exit 1
        sleep 0.05
    done
}

# roll SIGNAL FOLDER
roll() {
    local n
    for n in 1 2 3; do
        kill "-$1" "${node_pids[n]}"
        wait "${node_pids[n]}" 2>/dev/null
        progresses
        node_start $n "$2/quorate-node" --http "${http[n]}"
        node_ready $n || exit 1
        soon 0 cluster status
        progresses
    done
}

# set_ttl true|false
set_ttl() {
    dynamo_connect "${http[1]#*:}"
    dynamo_ask UpdateTimeToLive \
        '{"TableName":"hot","TimeToLiveSpecification":{"AttributeName":"e","Enabled":'"$1"'}}' 200 "$1"
    progresses
}

http=()
for n in 1 2 3; do
    http[n]=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
    node_start $n "$released/quorate-node" --http "${http[n]}"
done
nodes_found 16
python3 tests/lib/contend.py check 3 1 "${http[@]}" || exit 1 # creates the table
mkfifo "$TMPDIR/stop"
: >"$TMPDIR/progress"
python3 tests/lib/histories.py "${http[@]}" <>"$TMPDIR/stop" >>"$TMPDIR/progress" &
node_pids[4]=$!
progresses
set_ttl true
roll KILL "$QUORATE_BIN"
SOON_HAS='Lease*held' soon 0 dump -b "\$tables" --format json
progresses
set_ttl false
echo 1<>"$TMPDIR/stop"
wait "${node_pids[4]}" || fail 'the history is not linearizable'
node_pids[4]=
tail -n 1 "$TMPDIR/progress"
says 0 verify --wait 60s
[ "$failures" = 0 ]
