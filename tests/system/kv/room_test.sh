#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Full disks, made of small file systems in memory. One node: deletes make room, and it starts again
# while nothing is free. One node of three whose disk is full: no put fails. Needs the right to mount.
set -u
cd "$(dirname "$0")/../../.." || exit 1
if [ -z "${ROOM_INSIDE:-}" ]; then
    unshare -m true 2>/dev/null || {
        echo 'no right to mount a file system here'
        exit 77
    }
    ROOM_INSIDE=1 exec unshare -m "$0"
fi
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh

quorate=${QUORATE_BIN:?}/quorate
free_port=$QUORATE_BIN/../tests/system/free_port_main
cd "${TMPDIR:?}" || exit 1
value=$(head -c 96000 /dev/urandom | base64 -w 0)
pids=()

# disk NAME SIZE: a directory with so much room.
disk() {
    mkdir "$1" && mount -t tmpfs -o "size=$2" none "$1" || {
        echo 'a file system cannot be mounted here'
        exit 77
    }
}

# node NAME CLIENT_PORT GOSSIP_PORT [OPTION...]
node() {
    local name=$1 client=127.0.0.1:$2 gossip=127.0.0.1:$3
    shift 3
    "$QUORATE_BIN/quorate-node" --data "$name" --name "$name" --listen "$client" \
        --gossip "$gossip" --peer 127.0.0.1:0 --memtable 2M --log-segment 2M --value-max 128K \
        "$@" 2>>"$name.log" &
    pids+=($!)
    for _ in $(seq 200); do
        "$quorate" ping -e "$client" >/dev/null 2>&1 && return
        sleep 0.05
    done
    fail "$name does not start: $(tail -n 3 "$name.log")"
}

finish() {
    kill -KILL "${pids[@]}" 2>/dev/null
    wait
}
trap finish EXIT

# records PREFIX COUNT: large values.
records() {
    for number in $(seq "$2"); do
        printf '%s%d\t%s\n' "$1" "$number" "$value"
    done
}

# until_ok WORDS...: what WORDS say works before long.
until_ok() {
    for _ in $(seq 100); do
        "$quorate" "$@" >until 2>&1 && return
        sleep 0.1
    done
    fail "quorate $*: $(cat until)"
}

# pause_with_reserve NAME PID: pauses the node while it has its reserve or a spare log segment.
# A checkpoint releases both, and the node takes the space back a second later. If another file
# takes it first, deletes may not help (see the known bugs).
pause_with_reserve() {
    for _ in $(seq 300); do
        kill -STOP "$2"
        [ -n "$(find "$1/log" -name ballast -o -name 'spare-*')" ] && return
        kill -CONT "$2"
        rm -f "$1/rest" # the checkpoint may have left too little for a new reserve
        sleep 0.1
    done
    fail "$1 does not restore its reserve: $(ls "$1/log")"
}

# ---- deletes make room, and a start needs none --------------------------------------------------

disk alone 52m
client=$("$free_port")
gossip=$("$free_port")
export QUORATE_ENDPOINTS=127.0.0.1:$client
node alone "$client" "$gossip"
says 0 cluster init --nodes 1 --replicas 1
head -c 4M /dev/zero >alone/rest
records f 500 | "$quorate" load --continue-on-error - >load 2>&1
stored=$(sed -n 's/^\([0-9]*\) written.*/\1/p' load)
[ "${stored:-0}" -gt 100 ] && [ "$stored" -lt 500 ] || fail "not full: $(tail -n 1 load)"
# A last checkpoint may still give some room back.
for _ in $(seq 50); do
    stored=$((stored + 1))
    "$quorate" put "g$stored" "$value" >put 2>&1 || break
done
grep -q 'the disk is full' put || fail "not refused for a full disk: $(cat put)"

"$quorate" dump --format tsv >held 2>&1 || fail "dump: $(tail -n 1 held)"
cut -f 1 held >keys
[ "$(wc -l <keys)" -ge "$stored" ] || fail "of $stored values $(wc -l <keys) are there"
pause_with_reserve alone "${pids[0]}"
head -c 100000000 /dev/zero >>alone/rest 2>/dev/null # whatever was left
kill -KILL "${pids[0]}"
wait "${pids[0]}" 2>/dev/null
pids=()
node alone "$client" "$gossip"
"$quorate" dump --format tsv 2>&1 | cut -f 1 | cmp -s - keys || fail 'a restart shows other keys'

awk 'NR % 4' keys >gone
while read -r key; do
    "$quorate" del "$key" >del 2>&1 || fail "del $key: $(cat del)"
done <gone
until_ok put more "$value"
records again $((stored / 3)) | "$quorate" load - >load 2>&1 || fail "no room: $(tail -n 1 load)"
says 0 get "$(sed -n 4p keys)"
[ "$out" = "$value" ] || fail 'a value has changed'
kill -TERM "${pids[0]}"
wait "${pids[0]}" || fail "the node ends with $?: $(tail -n 3 alone.log)"
pids=()

# ---- a file system that reports no blocks is not full -------------------------------------------

mkdir ram
mount -t ramfs none ram || fail 'ramfs cannot be mounted'
node ram "$client" "$gossip"
until_ok cluster init --nodes 1 --replicas 1
records f 50 | "$quorate" load - >load 2>&1 || fail "ramfs counts as full: $(tail -n 1 load)"
kill -TERM "${pids[0]}"
wait "${pids[0]}" || fail "the node ends with $?: $(tail -n 3 ram.log)"
pids=()

# ---- one full disk of three ---------------------------------------------------------------------

disk small 24m
ports=()
for _ in 1 2 3 4 5 6; do
    ports+=("$("$free_port")")
done
export QUORATE_ENDPOINTS=127.0.0.1:${ports[0]},127.0.0.1:${ports[2]},127.0.0.1:${ports[4]}
node small "${ports[0]}" "${ports[1]}"
node second "${ports[2]}" "${ports[3]}" --join "127.0.0.1:${ports[1]}"
node third "${ports[4]}" "${ports[5]}" --join "127.0.0.1:${ports[1]}"
until_ok cluster init --nodes 3 --replicas 3
records f 300 | "$quorate" load - >load 2>&1 || fail "a put failed: $(tail -n 1 load)"
grep -q '^300 written, 0 failed' load || fail "a put failed: $(tail -n 1 load)"
# It has room for some more each time that it has tidied up, until repair has filled that, too.
for ((i = 0; i < 300; i++)); do
    "$quorate" cluster status >status 2>&1
    [ $? = 3 ] && grep -q DISK_FULL status && break
    sleep 0.1
done
[ "$i" -lt 300 ] || fail "a full disk is not shown: $(cat status)"
for number in $(seq 20); do
    says 0 put "small$number" value -e "127.0.0.1:${ports[0]}" # its own clients too
done
says 0 get small20 --r 2
[ "$failures" -eq 0 ] || exit 1
