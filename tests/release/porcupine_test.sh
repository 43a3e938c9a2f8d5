#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Porcupine checks histories of native conditional writes, a DynamoDB item, a Redis lock, and Redis
# scripts, watched blocks and pops. Three nodes of release 0.6 are upgraded, downgraded and upgraded
# again. Each is then killed, paused and partitioned, and loses a link. Finally all replicas move
# while those faults recur. Clients share their node's namespace, so the minority gets requests too.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
PATH=$PWD/build/tools/bin:$PATH
need go curl
/usr/bin/python3 -c 'import botocore, redis' 2>/dev/null ||
    net_skip 'needs python3-botocore and python3-redis (make release-check installs them)'
net_begin 6
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
released_build 63d01e6e quorate-node quorate
old=$PWD/build/released/63d01e6e new=$QUORATE_BIN apis=(native dynamo lock)
export AWS_EC2_METADATA_DISABLED=true CGO_ENABLED=0
cp -R tests/release/porcupine "$TMPDIR/" || exit 1
(cd "$TMPDIR/porcupine" && go build -mod=mod -o ../check .) || exit 1

# start N FOLDER
start() {
    QUORATE_BIN=$2 net_node "$1" --redis "10.77.0.$1:6379" --http "10.77.0.$1:7403"
}

# answered API LINES PATTERN: whether a request after that many lines matches.
answered() {
    awk "NR > $2 && /$3/ { found = 1 } END { exit !found }" "$TMPDIR/$1.history"
}

# progresses [PATTERN]: waits for a successful write, or another new request, in every history.
progresses() {
    local api pattern=${1:-written}
    local -A lines
    for api in "${apis[@]}"; do lines[$api]=$(wc -l <"$TMPDIR/$api.history"); done
    for api in "${apis[@]}"; do
        net_wait "$api: $pattern" 60 answered "$api" "${lines[$api]}" "$pattern"
    done
}

serves() {
    progresses "10\.77\.0\.$1.*(written|refused)"
    progresses
}

# roll SIGNAL FOLDER
roll() {
    local n
    for n in 1 2 3; do
        echo "SIG$1 to node $n, which restarts from $2"
        kill "-$1" "${net_pids[n]}" || exit 1
        wait "${net_pids[n]}" 2>/dev/null
        progresses
        start $n "$2"
        serves $n
    done
}

# The faults. Each takes the number of a node.
crash() {
    kill -KILL "${net_pids[$1]}" || exit 1
    wait "${net_pids[$1]}" 2>/dev/null
    start "$1" "$new"
}

# pause N [COMMAND]: the command runs before the node resumes.
pause() {
    kill -STOP "${net_pids[$1]}" || exit 1
    sleep 1.5
    "${2:-:}"
    kill -CONT "${net_pids[$1]}"
}

# The node's packets to the next one go to a hardware address that no host has.
lose_link() {
    local entry=("10.77.0.$(($1 % 3 + 1))" dev e0)
    net_in "$1" ip neigh replace "${entry[@]}" lladdr 02:00:00:00:00:01 || exit 1
    sleep 3
    "${2:-:}"
    net_in "$1" ip neigh del "${entry[@]}"
}

# admin N ARGUMENT...
admin() {
    net_wait "${*:2}" 120 net_in "$1" "$new/quorate" -e "10.77.0.$1:7400" "${@:2}"
}

# replace N FAULT: all replicas of node N move to a new node, and the fault hits N meanwhile. Its
# clients stay, and it forwards their requests.
replace() {
    local heir=$(($1 + 3)) member=$(($1 == 1 ? 2 : 4))
    echo "replacing node $1 under the fault $2"
    start $heir "$new"
    admin $member cluster plan replace "n$1" "n$heir"
    admin $member cluster plan commit
    "$2" "$1"
    admin $member cluster plan show --wait
    serves "$1"
}

# rejects MESSAGE: the checker must fail on standard input.
rejects() {
    local output
    ! output=$("$TMPDIR/check" 2>&1) && [[ $output = "$1"* ]] && return
    echo "FAIL: expected '$1', but got '$output'"
    return 1
}

for n in 1 2 3; do start $n "$old"; done
net_wait 'the cluster' 60 net_in 1 "$old/quorate" -e 10.77.0.1:7400 cluster init --nodes 3 --if-absent
net_wait 'the table' 60 net_in 1 curl -f --noproxy '*' http://10.77.0.1:7403 \
    -H 'X-Amz-Target: DynamoDB_20120810.CreateTable' -d '{"TableName":"items",
    "BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"k","KeyType":"HASH"}],
    "AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"}]}'
for api in "${apis[@]}"; do : >"$TMPDIR/$api.history"; done
for n in 1 2 3; do
    PYTHONPATH=client/python ip netns exec "$net_prefix$n" \
        /usr/bin/python3 -B tests/release/porcupine/record.py 10.77.0.$n &
    net_pids[n + 6]=$!
done
for n in 1 2 3; do serves $n; done
roll TERM "$new"
roll KILL "$old"
roll KILL "$new"
touch "$TMPDIR/upgraded" # from now on, scripts, watched blocks and pops are linearizable too
apis+=(programs)
roll KILL "$new"
for n in 1 2 3; do
    echo "node $n is paused, loses a link and is partitioned"
    pause $n progresses
    serves $n
    lose_link $n progresses
    serves $n
    net_move b1 $n || exit 1
    sleep $((n == 3 ? 7 : 2)) # gossip needs about six seconds to declare a node dead
    progresses
    net_move b0 $n
    serves $n
done
replace 1 lose_link
replace 2 crash
replace 3 pause
touch "$TMPDIR/stop"
bad=0
for n in 7 8 9; do
    wait "${net_pids[n]}" || bad=1
    unset "net_pids[n]"
done
for api in "${apis[@]}"; do
    history=$TMPDIR/$api.history
    echo -n "note: $api: "
    "$TMPDIR/check" <"$history" || bad=1
    # The corrupted history has a conditional write that succeeds twice.
    awk '1; /expect.*written/ && !done++' "$history" | rejects 'not linearizable' || bad=1
    sed 's/written/unknown/' "$history" | rejects 'too few' || bad=1
done
[ $bad = 0 ]
