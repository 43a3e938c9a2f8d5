#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# 200 clients transfer amounts between the fields of two hashes with one tag, so the sum of all
# fields is 0 at every restore point. ROLLS=1 adds a rolling restart, with four points for each node.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need redis-cli redis-benchmark
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
cd "${TMPDIR:?}" || exit 1

transfer="local n = math.random(99)
redis.call('HINCRBY', KEYS[1], ARGV[1], -n)
redis.call('HINCRBY', KEYS[n % 2 + 1], ARGV[2], n)
redis.call('INCR', KEYS[3])"
times=()
SAYS_SECONDS=120

load_stop() {
    kill "${node_pids[9]}" 2>/dev/null
    wait "${node_pids[9]}" 2>/dev/null
    node_pids[9]=
}

load_start() {
    redis-benchmark -h 127.0.0.1 -p "${url##*:}" -c 200 -r 10000 -l -q \
        EVAL "$transfer" 3 '{bank}a' '{bank}b' '{bank}count' __rand_int__ __rand_int__ >load.log 2>&1 &
    node_pids[9]=$!
}

transfers() {
    until redis-cli -u "$url" GET '{bank}count' | sed 's/^$/0/;q' | grep -x '[0-9]\+'; do sleep 0.1; done
}

# Each point has several pages of changes. redis-benchmark exits at its first error, such as a timeout.
point_take() {
    local goal=$(($(transfers) + 3000)) deadline=$((SECONDS + 120))
    while (($(transfers) < goal && SECONDS < deadline)); do
        kill -0 "${node_pids[9]}" 2>/dev/null || {
            echo "restarting the clients after: $(grep -ao 'Error.*' load.log)"
            load_start
        }
        sleep 0.05
    done
    says 0 backup files --format json
    has '"whole_commits":true'
    [[ $out =~ \"time\":\"([^\"]+) ]] && times+=("${BASH_REMATCH[1]}")
    echo "$out"
}

url=${redis_urls[2]}
load_start
for ((i = 0; i < ${POINTS:-3}; i++)); do point_take; done
for n in ${ROLLS:+1 2 3}; do
    load_stop
    soon 0 cluster can-stop "n$n" --wait 30s
    url=${redis_urls[n % 3 + 1]}
    load_start
    kill "${node_pids[n]}"
    point_take
    wait "${node_pids[n]}" || fail "n$n ends with $?"
    point_take
    node_start "$n" "$QUORATE_BIN/quorate-node" --redis "${redis_urls[n]#*//}"
    node_ready "$n" || exit 1
    point_take
    point_take
done
load_stop
node_stop 1 2 3

previous=0
for i in "${!times[@]}"; do
    solo_start "copy$i" --redis 127.0.0.1:0
    copy=$! url=redis://$(sed -n 's/^redis=//p' "copy$i.ports")
    says 0 -e "$solo" restore files --atomic --at "${times[i]}"
    [[ $out != *'in part'* ]] || fail "a warning for a whole point: $out"
    read -r fields sum < <(printf 'HVALS {bank}%s\n' a b | redis-cli -u "$url" |
        awk '{ sum += $1 } END { print NR, sum }')
    count=$(transfers)
    echo "point $i: $count transfers, $fields fields, sum $sum"
    ((sum == 0 && fields > 1000 && count > previous)) || fail "point $i is torn or stale"
    previous=$count
    kill "$copy" && wait "$copy"
done
[ "$failures" = 0 ]
