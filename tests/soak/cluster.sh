#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Five real nodes serve all APIs, three feed consumers and a continuous backup for MINUTES (60), with
# RATE (50) native requests per second. They start on release 1.2 and are upgraded. One is then down
# for OUTAGE (300) seconds. Then they are killed, restarted, slowed, paused and balanced and their disks hang,
# while a sixth node joins and leaves. n1 never exits after its upgrade, so that a leak can show. The
# load includes a session store, a rate limiter, a leaderboard and tagged transfers. It takes about ten
# minutes to reach a steady state, so a run of under 30 minutes can fail the check for growth.
#
# The run continues after a failure, and ends with one verdict for each check. It keeps its files if
# a check fails or KEEP is set. It copies its programs first, so the tree can be rebuilt meanwhile.
set -u
cd "$(dirname "$0")/../.." || exit 1
TMPDIR=$(mktemp -d) SAYS_SECONDS=600
export TMPDIR
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/released.sh
. tests/lib/released.sh
need python3 curl
mkdir "$TMPDIR"/{old,new} && cp "$released"/quorate{,-node} "$TMPDIR/old" &&
    cp "$QUORATE_BIN"/quorate{,-node} "$TMPDIR/new" && cp tests/soak/load.py "$TMPDIR" &&
    "${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$TMPDIR/slow_disk.so" tests/bench/slow_disk.c &&
    cd "$TMPDIR" || exit 1
QUORATE_BIN=$TMPDIR/new began=$EPOCHSECONDS
base=$(python3 load.py ports) || exit 1
for n in {1..6}; do
    node_clients[n]=$((base + n)) node_peers[n]=$((base + 10 + n)) node_gossips[n]=$((base + 20 + n))
done
QUORATE_ENDPOINTS=127.0.0.1:$((base + 1)),127.0.0.1:$((base + 2)),127.0.0.1:$((base + 3))
declare -A slots=([load]=100 [bench]=101 [web]=102 [redis]=103 [backup]=104 [sample]=105 [strict]=106)
declare -A buckets=([web]=web [redis]=\$redis.0 [strict]=\$redis.1) counts=()
bench=(old/quorate bench mixed=50 --strict --keys 2000 --connections 5 --depth 8 --timeout 10s)
watch=(new/quorate watch --from snapshot --resync)
cycle=('plan join n6' crash slow pause hang 'plan balance' restart crash 'plan leave n6' pause hang)

# patiently COMMAND...: repeats the command for up to five minutes, until it succeeds.
patiently() {
    local deadline=$((SECONDS + 300))
    until out=$(timeout "$SAYS_SECONDS" "$@" 2>&1 </dev/null); do
        ((SECONDS < deadline)) || { fail "$*: $out" && return 1; }
        sleep 1
    done
}

# start NUMBER [FOLDER]. The buffers and logs are small, so that they are full after the first quarter.
start() {
    SLOW_DISK=$TMPDIR/hung$1 LD_PRELOAD=$TMPDIR/slow_disk.so node_start "$1" "${2:-new}/quorate-node" \
        --http "127.0.0.1:$((base + 30 + $1))" --redis "127.0.0.1:$((base + 40 + $1))" \
        --gossip-profile lan --memory 16M --memtable 512K --value-max 1M --log-segment 4M --feed-max 512K
    # A node is sampled once it is ready, because the brief peak during startup would hide a leak.
    patiently sh -c "test -s ports$1 || ! kill -0 $!" && node_ready "$1" &&
        echo "${node_pids[$1]}" >"pid$1"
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
    [ -n "$pid" ] || return 1
    kill "-$2" "$pid"
    wait "$pid"
}

has_exited() {
    [ -n "${node_pids[$1]:-}" ] && ! kill -0 "${node_pids[$1]}" 2>/dev/null
}

check_processes() {
    local name n
    for name in "${!slots[@]}"; do
        has_exited "${slots[$name]}" || continue
        fail "$name has exited: $(tail -n 3 "$name.log")"
        node_pids[${slots[$name]}]=
    done
    for n in {1..6}; do
        has_exited "$n" || continue
        fail "n$n has exited: $(tail -n 3 "n$n.log")"
        start "$n"
    done
}

step() {
    printf '%(%T)T %5d s  %s\n' -1 $((EPOCHSECONDS - began)) "$*"
    "$@" && counts[$1]=$((${counts[$1]:-0} + 1))
    rm -f ports?.sick
    sleep 6
    check_processes
}

# The write-ahead log is much larger than the data, so data_kib shows the other files without it.
sample() {
    local n pid descriptors
    while sleep 10; do
        for n in {1..6}; do
            [ -s "pid$n" ] || continue
            pid=$(<"pid$n") descriptors=("/proc/$pid/fd"/*)
            {
                echo "descriptors ${#descriptors[@]}"
                grep ^RssAnon "/proc/$pid/status"
                du -k --max-depth 1 "n$n"
                curl -s --max-time 2 "127.0.0.1:$((base + 30 + n))/metrics"
            } | awk -v now="$EPOCHSECONDS" -v node="n$n" '
                function put(name, value) { print now, name, value, node }
                $1 == "descriptors" { put($1, $2) }
                $1 == "RssAnon:" { put("memory_kib", $2) }
                $1 == "quorate_keys" { put("keys", $2) }
                node == "n1" && /^quorate_memory_used_bytes/ {
                    split($1, label, "\""); put("n1_kib:" label[2], int($2 / 1024))
                }
                $2 == node "/log" { wal = $1 }
                $2 == node { put("disk_kib", $1); put("data_kib", $1 - wal) }'
        done >>samples
    done
}

# prepare_fault NUMBER: waits until the cluster can spare the node. It tells load.py to send a burst
# of requests into the fault, and then to avoid the node.
prepare_fault() {
    patiently new/quorate cluster can-stop "n$1" --wait 5m && touch imminent && sleep 0.7 &&
        touch "ports$1.sick"
}

restart() {
    prepare_fault "$1" && node_stop "$1" && start "$1"
}

upgrade() {
    restart "$1"
}

# crash NUMBER [SECONDS]
crash() {
    prepare_fault "$1" || return
    { kill -KILL "${node_pids[$1]}" && wait "${node_pids[$1]}"; } 2>/dev/null
    sleep "${2:-$((RANDOM % 15))}"
    start "$1"
}

outage() {
    crash "$1" "${OUTAGE:-300}"
}

# Only the longer pauses let gossip declare the node dead.
pause() {
    prepare_fault "$1" && kill -STOP "${node_pids[$1]}" || return
    sleep $((1 + RANDOM % 14))
    kill -CONT "${node_pids[$1]}"
}

# The node's syncs block until some time after it has reported the stall.
hang() {
    prepare_fault "$1" || return
    echo 1000000 >"hung$1"
    patiently sh -c "curl -sS 127.0.0.1:$((base + 30 + $1))/metrics | grep '^quorate_disk_stalled.* 1$'"
    sleep $((RANDOM % 12))
    rm "hung$1"
}

# The node keeps its clients, and is paused repeatedly until some time after it has stepped aside.
slow() {
    local left=120
    patiently new/quorate cluster can-stop "n$1" --wait 5m || return
    while ((left-- > 0)); do
        kill -STOP "${node_pids[$1]}" && sleep 0.6 && kill -CONT "${node_pids[$1]}" && sleep 1 || return
        ((left != 10)) || { fail "n$1 is not reported as slow" && return 1; }
        if ((left > 10)) && new/quorate cluster status | grep -q "n$1 is slow"; then
            left=10
        fi
    done
}

plan() {
    patiently new/quorate cluster plan "$@" --timeout 30s && grep -q '^staged' <<<"$out" &&
        says 0 cluster plan commit --wait --timeout 30s
}

# verdict TEXT COMMAND...: passes if the command succeeds without calling `fail`.
verdict() {
    local before=$failures result=FAIL
    "${@:2}" && [ "$failures" = "$before" ] && result=pass
    echo "$result  $1" >>verdicts
}

check_faults() {
    local name
    for name in upgrade outage crash restart slow pause hang plan; do
        printf '%-14s %8d\n' "$name" "${counts[$name]:-0}"
        [ -n "${counts[$name]:-}" ] || fail "the run had no $name"
    done
}

check_bench() {
    job_end bench INT
    [ $? = 130 ] || fail "bench: $(cat bench.log)"
    cat bench.out
}

check_feeds() {
    local name
    for name in "${!buckets[@]}"; do
        job_end "$name" TERM
        "${watch[@]}" -b "${buckets[$name]}" --cursor "$name.cursor" --once --timeout 30s >"$name.rest" ||
            fail "the consumer of $name cannot catch up"
        python3 load.py mirror "$name" || fail "the feed of $name has wrong values"
    done
}

check_backup() {
    job_end backup TERM
    says 0 backup backup --timeout 30s
    says 0 backup verify backup --against-cluster --timeout 30s
}

check_restore() {
    solo_start restored --http 127.0.0.1:0 --redis 127.0.0.1:0
    says 0 -e "$solo" restore backup --timeout 30s
    python3 load.py verify restored.ports
}

check_alarms() {
    ! grep ALARM n?.log | grep -v 'the disk is stalled'
}

echo "from $(old/quorate-node --version) to $(new/quorate-node --version); files: $TMPDIR"
for n in {1..5}; do
    start "$n" old || exit 1
done
patiently old/quorate cluster init --nodes 5 --shards 32 --if-absent &&
    patiently old/quorate cluster status && patiently old/quorate bucket set web --conflict lww &&
    patiently old/quorate bucket set "${buckets[strict]}" --strict yes &&
    patiently python3 load.py create ports1 && patiently "${bench[@]}" --load-only || exit 1
job load python3 load.py run ports{1..5}
job bench "${bench[@]}" --check --distribution zipf --theta 1.2 --rate "${RATE:-50}" --duration 7d
for name in "${!buckets[@]}"; do
    job "$name" "${watch[@]}" -b "${buckets[$name]}" --cursor "$name.cursor"
done
job backup new/quorate backup backup --follow
job sample sample
sleep 10
for n in {1..5}; do
    step upgrade "$n"
done
step outage 3
step start 6
for ((turn = 0; EPOCHSECONDS < began + ${MINUTES:-60} * 60; turn++)); do
    read -ra action <<<"${cycle[turn % ${#cycle[@]}]}"
    case ${action[0]} in
    crash | restart) action+=($((2 + RANDOM % 4))) ;;
    slow | pause | hang) action+=($((1 + RANDOM % 5))) ;;
    esac
    step "${action[@]}"
done

ended=$EPOCHSECONDS
job_end sample TERM
verdict 'every step succeeded, and no process exited by itself' test "$failures" = 0
verdict 'HTTP, Redis and DynamoDB clients saw no lost write, wrong result or torn transaction' job_end load TERM
cat load.out load.log
verdict 'strict native reads were correct and current' check_bench
verdict 'over 80% of the writes of each kind were acknowledged' python3 load.py progress
verdict 'the replicas have converged' says 0 verify --wait 5m --timeout 30s
verdict 'the cluster has every acknowledged write' python3 load.py verify ports{1..5}
verdict 'the feeds delivered the final HTTP and Redis values' check_feeds
verdict 'the backup is intact and equals the cluster' check_backup
verdict 'the restored backup has every acknowledged write' check_restore
verdict 'no alarm was raised, except for stalled disks' check_alarms
verdict 'keys, disk, memory and other resources stopped growing' python3 load.py growth "$began" "$ended"
verdict 'every kind of fault was injected' check_faults
verdict 'the nodes stopped cleanly' node_stop {1..6}
cat verdicts
if grep -q ^FAIL verdicts; then
    echo "the soak test failed; files: $TMPDIR"
    exit 1
fi
[ -n "${KEEP:-}" ] || trap 'nodes_end; rm -rf "$TMPDIR"' EXIT
echo 'the soak test passed'
