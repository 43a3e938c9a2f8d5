#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate top, quorate slow and SLOWLOG on real nodes, through every API and with permissions. Then
# the settings that SIGHUP reloads, and the JSON log.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/dynamo.sh
. tests/lib/dynamo.sh
need curl python3
config=$TMPDIR/n1.conf

# again COMMAND...: repeats it until it finds no fault; ends the script after a minute.
again() {
    local before=$failures deadline=$((SECONDS + 60))
    while "$@" >"$TMPDIR/faults"; [ "$failures" != "$before" ]; do
        ((SECONDS < deadline)) || { cat "$TMPDIR/faults" && exit 1; }
        failures=$before
        sleep 0.2
    done
}

# redis COMMAND...: one connection; the replies are in $out, on one line.
redis() {
    exec 9<>"/dev/tcp/127.0.0.1/$redis_port"
    printf '%s\r\n' "$@" QUIT >&9
    out=$(timeout 30 cat <&9 | tr -d '\r' | tr '\n' ' ')
    exec 9<&-
}

fetch() {
    out=$(curl -s --noproxy '*' -m 30 -w ' %{http_code}' "${@:2}" "http://$http$1")
}

matches() {
    grep -Eq -- "$1" <<<"$out" || fail "no line matches '$1' in: $out"
}

logged() {
    out=$(cat "$TMPDIR/n1.log")
    has "$1"
}

through_each_api() {
    redis "SET $1:redis 1"
    fetch "/kv/web/$1:http" -X PUT -d 1
    dynamo_connect "${http#*:}"
    dynamo_ask PutItem "{\"TableName\":\"links\",\"Item\":{\"code\":{\"S\":\"$1:dynamo\"}}}" 200 '{'
}

printf 'log-format = json\nslow-threshold = 1h\n' >"$config"
node_start 1 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --redis 127.0.0.1:0 --config "$config" \
    --repair-keys 7000
node_start 2 "$QUORATE_BIN/quorate-node"
node_start 3 "$QUORATE_BIN/quorate-node"
nodes_found 16
soon 0 cluster status
http=$(sed -n 's/^http=//p' "$TMPDIR/ports1")
redis_port=$(sed -n 's/^redis=.*://p' "$TMPDIR/ports1")
dynamo_connect "${http#*:}"
dynamo_ask CreateTable "$dynamo_links" 200 '"TableName":"links"'

# ---- top

mapfile -t keys < <(yes $'hot\tkey' | head -n 500)
top_names_them() {
    through_each_api top
    says 1 get --r 1 "${keys[@]}"
    says 0 top
    matches '^hot\\x09key +default '
    matches '^top:redis +[$]redis.0 '
    matches '^top:http +web '
    matches '^top:dynamo +[$]table.links '
    has 'One key dominates: hot\x09key in default'
    says 0 top --format json --limit 20
    python3 -m json.tool <<<"$out" >/dev/null || fail "not JSON: $out"
    for api in native redis http dynamodb; do
        has "{\"api\":\"$api\",\"host\":\"127.0.0.1\","
    done
    fetch /top.json
    has '"keys":[{"bucket":"default","key":"hot\tkey",'
}
again top_names_them

# ---- reloading

printf 'log-format = json\nslow-threshold = soon\n' >"$config"
kill -HUP "${node_pids[1]}"
again logged 'n1.conf:2: slow-threshold soon'
soon 0 slow --reset
printf 'log-format = json\nlog-level = warning\nrepair-rate = 1M\nrepair-keys = 500\nwan-rate = 2M\n' >"$config"
kill -HUP "${node_pids[1]}"
again logged 'redis-block-overlap = no, scrub-reads = 100, repair-rate = 1M, repair-keys = 7000, wan-rate = 2M, slow-threshold = 100ms, step-aside = no, log-level = warning, log-format = json'

# ---- slow

# stalled COMMAND...: n2 and n3 pause while it runs.
stalled() {
    kill -STOP "${node_pids[2]}" "${node_pids[3]}"
    (sleep 0.3 && kill -CONT "${node_pids[2]}" "${node_pids[3]}") &
    "$@"
    wait $!
}

slow_names_them() {
    stalled redis 'SET slow:redis 1'
    stalled fetch /kv/web/slow:http -X PUT -d 1
    stalled dynamo_ask PutItem '{"TableName":"links","Item":{"code":{"S":"slow:dynamo"}}}' 200 '{'
    says 0 slow --limit 200
    matches ' replica n[23] +put +web +slow:http +OK +127.0.0.1:[0-9]+ http'
    matches ' [$]redis.0 +slow:redis +OK +127.0.0.1:[0-9]+ redis'
    matches ' [$]table.* OK +127.0.0.1:[0-9]+ dynamodb' # the item, or first the table's description
    says 0 slow --format json
    python3 -m json.tool --json-lines <<<"$out" >/dev/null || fail "not JSON: $out"
    redis 'SLOWLOG GET -1'
    matches '[*]6 :[0-9]+ :[0-9]{10} :[0-9]{6,} [*]8 [$]3 put [$]9 slow:http [$]10 bucket=web '
}
again slow_names_them
soon 0 slow --reset
redis 'SLOWLOG GET -1'
[[ $out != *slow:http* ]] || fail "the log was not emptied: $out"

# ---- a warning names its key

siblings_are_logged() {
    for _ in $(seq 27); do
        fetch '/kv/web/many%0A%22values' -X PUT -d 1
    done
    logged 'key \"many\\x0a\\\"values\" in bucket \"web\"'
}
again siblings_are_logged

# ---- permissions

for user in root watcher app; do
    echo "password of $user" | "$QUORATE_BIN/quorate" user add "$user" >/dev/null || fail "user add"
done
says 0 user grant root admin --all
says 0 user grant watcher read --all
says 0 user grant app read,write web
says 0 access on
as_app() {
    QUORATE_PASSWORD='password of app' says 7 top --user app
    has 'lacks read permission for all buckets'
    QUORATE_PASSWORD='password of app' says 7 slow --user app
    redis 'AUTH app "password of app"' 'SLOWLOG LEN'
    has NOPERM
    fetch /top.json -u 'app:password of app'
    has ' 403'
    fetch /history.json -u 'app:password of app'
    has '"points":['
    fetch /metrics -u 'app:password of app'
    has 'quorate_members_alive 3'
    [[ $out != *quorate_bucket_requests_total* ]] || fail 'app sees the names of buckets'
}
again as_app
export QUORATE_USER=watcher QUORATE_PASSWORD='password of watcher'
as_watcher() {
    fetch /kv/web/top:http -u 'app:password of app'
    says 0 top --limit 20
    matches '^app@127.0.0.1 +http '
    says 7 slow --reset
    fetch /metrics -u 'watcher:password of watcher'
    has 'quorate_bucket_requests_total{bucket="web",kind="write"}'
}
again as_watcher

node_stop 3
SOON_HAS='n3: the requests that it received are not included' soon 3 top
node_stop 1
python3 -m json.tool --json-lines <"$TMPDIR/n1.log" >/dev/null || fail 'a log line is not JSON'
logged 'audit: user=\"app\"'
[[ $out != *'access is on: clients must'* ]] || fail 'a line at level info was logged'
[ "$failures" = 0 ]
