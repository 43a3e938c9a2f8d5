#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `quorate watch` and /watch over HTTP: events, cursors, gaps, bad input, slow readers, permissions
# and shutdown.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1

quorate=$QUORATE_BIN/quorate
https=() reader=''
trap '[ -z "$reader" ] || kill "$reader" 2>/dev/null; nodes_end' EXIT
head -c 32 /dev/urandom | base64 >cluster.key
chmod 600 cluster.key

start() {
    local n
    for n in 1 2 3; do
        node_start $n "$QUORATE_BIN/quorate-node" --http "${https[n]}" --cluster-key cluster.key \
            --stall-timeout 10m "$@"
    done
}

lacks() {
    [[ $out != *"$1"* ]] || fail "'$1' in: $out"
}

# appears PATTERN: waits until the running reader has received it, and puts all it has in $out.
appears() {
    local deadline=$((SECONDS + 60))
    until grep -q "$1" stream; do
        ((SECONDS < deadline)) || {
            fail "no '$1' in: $(tail -c 600 stream)"
            exit 1
        }
        sleep 0.05
    done
    out=$(cat stream)
}

reader_end() {
    kill "$reader" 2>/dev/null
    wait "$reader"
    reader=''
}

# streams NODE TARGET [ARGUMENT...]: starts a reader, and waits for its first cursor.
streams() {
    [ -z "$reader" ] || reader_end
    : >stream
    curl -sNi "http://${https[$1]}/watch/$2" "${@:3}" >>stream &
    reader=$!
    appears '"event":"cursor".*}'
}

# refused STATUS WORDS TARGET [ARGUMENT...]
refused() {
    out=$(curl -si --max-time 30 "http://${https[1]}/watch/$3" "${@:4}")
    has "HTTP/1.1 $1 "
    has "$2"
}

check_events() {
    says 0 put -b shop eu/old 0
    soon 0 watch -b shop eu/ --cursor cursor --once
    lacks '"event"'
    says 0 put -b shop eu/1 $'two\nlines' --ttl 1h
    says 0 put -b shop us/1 elsewhere
    says 0 del -b shop eu/old --w all
    cp cursor before
    says 0 watch -b shop eu/ --cursor cursor --once
    has '{"event":"put","bucket":"shop","key":"eu/1","values":[{"value":"two\nlines",'
    has '{"event":"delete","bucket":"shop","key":"eu/old","hash":'
    lacks us/1
    says 0 watch -b shop eu/ --cursor cursor --once --marks 1s
    has '{"event":"mark","time_ms":'
    lacks '"key"'
    says 0 put -b outlived k loser
    says 0 put -b outlived k winner --ttl 1h --w all
    says 0 bucket set outlived --conflict lww
    SOON_HAS='"later":' soon 0 watch -b outlived --from snapshot --once
    has '"values":[{"value":"winner",'
    has '"later":[{"value":"loser",'
    says 0 hash put cart tea 2
    says 0 watch -b "\$redis.0" --from snapshot --once
    has '"reason":"snapshot"}'
    has '"key":"cart","type":"hash","field":"tea","values":[{"value":"2",'
    has '"event":"sweep"'
}

# The file must not move past events that were not written.
check_cursor_file() {
    cp before cursor
    "$quorate" watch -b shop eu/ --cursor cursor --once >/dev/full 2>/dev/null
    [ $? = 8 ] || fail 'a full disk is not reported'
    says 0 watch -b shop eu/ --cursor cursor --once --emit-cursors
    has '"key":"eu/1"'
    has '{"event":"cursor","cursor":"'
    cmp -s before cursor || fail 'the cursor file has changed'
    says 2 watch -b shop us/ --cursor cursor
    : >empty
    says 2 watch --cursor empty
    has 'contains no cursor'
    head -c 40 before >short
    says 2 watch -b shop eu/ --cursor short
    says 8 watch --cursor missing/cursor
    has 'cannot write the cursor file'
    says 2 watch --part 2/2
    has 'give I/N'
}

check_http() {
    local id
    streams 1 'shop?prefix=eu%2F' --data-binary @before
    has 'Content-Type: text/event-stream'
    appears '^data: {"event":"delete","bucket":"shop","key":"eu/old"'
    streams 2 'live?marks=100ms'
    appears '"event":"mark"'
    id=$(sed -n 's/^id: //p' stream | head -n 1)
    says 0 put -b live k 'while connected'
    appears 'while connected'
    reader_end
    says 0 put -b live other 'while away'
    streams 2 live -H "Last-Event-ID: $id"
    appears 'while away'
    lacks '"event":"reset"'
    refused 410 'GAP trimmed:' live -H "Last-Event-ID: $id"
    refused 200 $'id:\ndata: {"event":"error","code":"GAP"' live -H "Last-Event-ID: $id" \
        -H 'Accept: text/event-stream'
    streams 1 'live?resync=true' -H "Last-Event-ID: $id"
    appears 'while away'
    has '"event":"reset"'
    refused 400 'from: give' 'live?from=then'
    refused 400 'unknown parameter' 'live?cursor=x'
    refused 400 'part: give' 'live?part=1'
    refused 400 'give /watch/BUCKET' live/k
    refused 400 'text of a cursor' live -d '?'
    refused 400 INVALID live --data-binary @before
    refused 405 'Allow: GET, POST' live -X PUT
}

# 24 MB do not fit the socket buffers, so the node must hold back what the reader does not take. A
# value that is written and deleted meanwhile is never sent.
check_slow_reader() {
    local i line
    head -c 250000 /dev/zero | tr '\0' '\1' >large # six times as large in JSON
    exec 3<>"/dev/tcp/${https[1]/://}"
    printf 'GET /watch/large HTTP/1.1\r\nHost: localhost\r\n\r\n' >&3
    read -r line <&3
    [[ $line == 'HTTP/1.1 200'* ]] || fail "$line"
    for i in $(seq 16); do
        says 0 put -b large "k$i" @large --timeout 30s
    done
    streams 1 'large?prefix=unread&marks=500ms' # a reader that keeps up sees it
    says 0 put -b large unread 'never seen'
    appears 'never seen'
    for i in 1 2; do
        : >stream
        appears '"event":"mark"'
    done
    reader_end
    says 0 del -b large unread --w all
    says 0 put -b large last 'the end'
    timeout 60 sed '/the end/q' <&3 >stream || fail 'a slow reader loses its stream'
    exec 3>&-
    grep -q 'never seen' stream && fail 'the node buffers events for a reader that does not read'
}

check_permissions() {
    local id token
    echo secret-of-root >password
    "$quorate" user add root <password >/dev/null || fail 'user add'
    says 0 user add ann --no-password
    says 0 user grant root read,write,admin --all
    says 0 user grant ann read shop --prefix eu/
    says 0 user key ann --format json
    [[ $out =~ \"id\":\"([^\"]*).*\"token\":\"([^\"]*) ]] || fail "$out"
    id=${BASH_REMATCH[1]} token=${BASH_REMATCH[2]}
    streams 1 shop
    export QUORATE_USER=root QUORATE_PASSWORD_FILE=$PWD/password
    soon 0 access on
    until grep -q '"code":"DENIED"' stream; do
        says 0 put -b shop eu/2 "$SECONDS" --blind overwrite
        kill -0 "$reader" 2>/dev/null || break
    done
    appears '"event":"error","code":"DENIED"'
    refused 401 DENIED shop
    refused 403 DENIED shop -H "Authorization: Bearer $token"
    streams 1 'shop?prefix=eu/&marks=100ms' -H "Authorization: Bearer $token"
    says 0 user remove-key ann "$id"
    appears 'the bearer token was revoked'
    QUORATE_USER='' says 7 watch -b shop
}

# Without a change log, every change is a gap.
check_shutdown_and_gap() {
    streams 3 shop -u root:secret-of-root
    node_stop 1 2 3
    appears '"event":"error","code":"SHUTDOWN"'
    start --feed-max 0
    node_ready 1 2 3
    soon 0 watch -b gap --cursor stale --once
    soon 0 put -b gap k missed --w all
    cp stale before
    soon 7 watch -b gap --cursor stale --once
    has 'GAP trimmed:'
    cmp -s before stale || fail 'a gap moves the cursor'
    refused 410 'GAP trimmed:' gap -u root:secret-of-root --data-binary @stale
    soon 0 watch -b gap --cursor before --once --resync
    has '"reason":"trimmed"'
    has missed
}

for n in 1 2 3; do
    https[n]=127.0.0.1:$("$QUORATE_BIN/../tests/system/free_port_main")
done
start
nodes_found 4
soon 0 cluster status
check_events
check_cursor_file
check_http
check_slow_reader
check_permissions
check_shutdown_and_gap
[ "$failures" = 0 ]
