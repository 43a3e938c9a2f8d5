#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Three nodes with two processes each form a cluster, and each acts as one node. Killing a process,
# or all supervisors at once, loses no acknowledged write and leaves no process behind.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh

page() { curl -sS --max-time 10 "http://$(address 1 http)$1"; }
page_has() { page "$1" | grep -qF -- "$2"; }
acknowledged() { [ "$(wc -l <"$TMPDIR/acknowledged")" -ge "$1" ]; }
# An orphan may remain as a zombie if process 1 does not collect it.
is_gone() { ! grep -q '^State:[[:space:]]*[^Z[:space:]]' "/proc/$1/status"; }
has_restarted() { [ "$(pid_of "$1" "$2")" != "$3" ]; }

more_writes() {
    await 'writes are acknowledged' acknowledged $(($(wc -l <"$TMPDIR/acknowledged") + 15))
}

write_until_stopped() {
    local i
    for ((i = 0; ; i++)); do
        [ -e "$TMPDIR/writing" ] && kill -0 $$ || return 0
        "$QUORATE_BIN/quorate" put "key$i" "value$i" >/dev/null 2>&1 && echo "key$i"
        sleep 0.03
    done >>"$TMPDIR/acknowledged"
}

# ---- bootstrap, status, metrics, readiness

echo 'slow-threshold = 100' >"$TMPDIR/config"
for n in 1 2 3; do
    start "$n" --processes 2 --bootstrap n1,n2,n3 --bootstrap-shards 16 --config "$TMPDIR/config"
done
soon 0 cluster status
await 'each node has one row' rows 3 '^n[123] +alive .* 16 .* 2 processes$'
await 'no process has a row of its own' rows 0 '^n[123]\.2 '
says 0 cluster init --nodes 3 --if-absent
has ': 3 nodes'
says 2 cluster plan leave n3
has 'a replication factor of 3'
out=$("$QUORATE_BIN/quorate-members" "$(address 1 gossip)" --wait 3 --timeout 60s --format json)
[ "$(grep -o '"processes":2' <<<"$out" | wc -l)" = 3 ] || fail "quorate-members: $out"
await 'n1 is ready' page_has /readyz ok
await 'the metrics have both processes' page_has /metrics 'quorate_shards_owned{process="2"} 8'
[ -z "$(page /metrics | grep '^# TYPE' | sort | uniq -d)" ] || fail 'a metric has two headings'
says 0 compact
[ "$(grep -c ' after' <<<"$out")" = 2 ] || fail "compact: $out"

# An event stream resumes at whichever process accepts the connection.
stream_head() {
    local fd
    exec {fd}<>"/dev/tcp/127.0.0.1/$(address 1 http | cut -d: -f2)" || return 1
    printf 'GET /watch/b HTTP/1.1\r\nHost: localhost\r\n%b\r\n' "${1:+Last-Event-ID: $1\r\n}" >&"$fd"
    timeout 20 sed '/^id: /q' <&"$fd"
    exec {fd}>&-
}
event_id=$(stream_head '' | sed -n 's/^id: //p')
for _ in $(seq 10); do
    out=$(stream_head "${event_id:?}")
    has 'HTTP/1.1 200'
done

# Both processes take connections on the one Redis port.
redis_serves() {
    local fd reply
    exec {fd}<>"/dev/tcp/127.0.0.1/$(address 1 redis | cut -d: -f2)" || return 1
    printf 'PING\r\n' >&"$fd" && read -r -t 10 reply <&"$fd"
    exec {fd}>&-
    [[ $reply = +PONG* ]] && page /metrics | grep -q "^quorate_redis_commands_total{process=\"$1\"} [1-9]"
}
await 'process 1 serves Redis clients' redis_serves 1
await 'process 2 serves Redis clients' redis_serves 2

echo 'slow-threshold = 77' >"$TMPDIR/config"
kill -HUP "${supervisors[1]}"
reloads() { [ "$(grep -c "\[$1\] SIGHUP: .* = 77ms" "$TMPDIR/n1.log")" = "$2" ]; }
await 'process 1 reloads' reloads 1 1
await 'process 2 reloads' reloads 2 1

# ---- killing

touch "$TMPDIR/writing" "$TMPDIR/acknowledged"
write_until_stopped &
writer=$!
for process in 2 1; do
    more_writes
    pid=$(pid_of 1 "$process")
    kill -KILL "$pid"
    await "process $process restarts" has_restarted 1 "$process" "$pid"
    await "process $process gets the reloaded settings" reloads "$process" 2
done
logged 1 'process 2 was killed by signal 9: restarting it' || fail 'the restart is not logged'
await 'n1 is ready again' page_has /readyz ok

# A process that hangs makes the node unready. It does not survive its supervisor either.
kill -STOP "$(pid_of 1 2)"
is_unready() { curl -sS --max-time 1 "http://$(address 1 http)/readyz" | grep -q 'not serving'; }
await 'n1 is not ready' is_unready
more_writes
pids=()
for n in 1 2 3; do pids+=("$(pid_of "$n" 1)" "$(pid_of "$n" 2)"); done
kill -KILL "${supervisors[@]}"
rm "$TMPDIR/writing"
for n in 1 2 3; do ends "$n" 137; done
rm "$TMPDIR"/ports?
for n in 1 2 3; do start "$n"; done # the directory has the number of processes
for pid in "${pids[@]}"; do
    is_gone "$pid" 2>/dev/null || fail "process $pid outlived its supervisor"
done
wait "$writer"
SOON_HAS='2 processes' soon 0 cluster status
soon 0 dump
while read -r key; do
    has "\"value${key#key}\""
done <"$TMPDIR/acknowledged"

# ---- stopping

# A service manager signals every process, which is still one request to stop.
kill -TERM "$(pid_of 1 1)" "$(pid_of 1 2)" "${supervisors[1]}"
ends 1 0
! logged 1 'second stop signal' || fail 'one signal counted as two'
stop 2
[ "$(grep -c 'everything is on disk' "$TMPDIR/n2.log")" = 2 ] || fail 'n2 did not stop cleanly'
launch 2 --processes 1
ends 2 2
logged 2 'n2.2 is a member and has data' || fail 'no reason for refusing fewer processes'

# ---- ports that are taken

launch 4 --processes 2 --redis "$(address 3 redis)"
ends 4 8
logged 4 'cannot listen for Redis clients' || fail 'two nodes share a Redis port'
free_port() { "$QUORATE_BIN/../tests/system/free_port_main"; }
low=$(free_port) high=$(free_port)
((low < high)) || low=$high high=$(free_port)
launch 4 --processes 2 --listen "127.0.0.1:$low" --http "127.0.0.1:$high" \
    --process-port-step $((high - low))
ends 4 8
logged 4 'another process-port-step' || fail "no advice on the port: $(cat "$TMPDIR/n4.log")"
is_gone "$(pid_of 4 1)" 2>/dev/null || fail 'the first process outlived a failed start'
[ ! -e "$TMPDIR/ports4" ] || fail 'a node that failed to start reported that it is ready'

# The port also belongs to n3 while its processes are waiting for their restart.
kill -STOP "${supervisors[3]}"
for process in 1 2; do
    kill -KILL "$(pid_of 3 "$process")"
    await "process $process has ended" is_gone "$(pid_of 3 "$process")"
done
rm "$TMPDIR/n4.log"
if tries 4 --processes 2 --redis "$(address 3 redis)"; then
    fail 'two nodes share a Redis port'
    stop 4
fi
logged 4 'cannot listen for Redis clients' || fail "no reason: $(cat "$TMPDIR/n4.log")"
kill -KILL "${supervisors[3]}"
ends 3 137

# ---- a node cannot be rebuilt from its own processes

start 5 --processes 2
soon 0 cluster init --nodes 1 --replicas 1 --shards 4
stop 5
launch 5 --rebuild
ends 5 8
logged 5 'no other node to rebuild from' || fail "a lone node rebuilds: $(cat "$TMPDIR/n5.log")"

# Advice names the node's directory, even if the data of a later process is corrupt.
yes | head -c 65536 1<>"$TMPDIR/n5/2/tree/data.mdb"
tries 5 && fail 'a process starts with a corrupt data file'
logged 5 'with its usual settings and --rebuild' || fail "advice: $(tail -n 5 "$TMPDIR/n5.log")"
[ "$failures" = 0 ]
