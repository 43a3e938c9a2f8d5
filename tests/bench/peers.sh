#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Compares quorate with Valkey (a primary and two replicas) and etcd (three members), which it installs
# under build/peers. All have three replicas, and the same values, connections and durability.
#   make bench PARTS=peers      ROUNDS=3 DURATION=10 CONNECTIONS=64 DEPTH='1 16' SIZE=100 KEYS=20000 MEMTABLE=8M
#                               steps: durable, conditional, reads, and on request interval
#
# The systems take turns, in reverse order in every second round. A round of quorate's writes is
# meant to reach a checkpoint, and the report shows how many each node completed.
# DURATION is the seconds of each measurement. A run takes about twelve minutes.
#
# Raw results stay in build/bench/peers. The report merges all complete runs of the same sources
# and settings, so ROUNDS=0 only repeats the report. --write puts it into the manual.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

rounds=${ROUNDS:-3} connections=${CONNECTIONS:-64} depths=${DEPTH:-1 16} size=${SIZE:-100}
seconds=${DURATION:-10} keys=${KEYS:-20000} memtable=${MEMTABLE:-8M} steps=${PARTS:-durable conditional reads}
shared=(--connections "$connections" --value-size "$size" --keys "$keys" --warm-up 0.3 --timeout 10s)
declare -A endpoints pids # by target

for step in $steps; do
    [[ $step =~ ^(durable|conditional|interval|reads)$ ]] ||
        bench_fail "peers has no step $step: choose durable, conditional, interval or reads"
done

wants() { [[ " $steps " == *" $1 "* ]]; }

# ---- servers ------------------------------------------------------------------------------------

# valkey_start TARGET APPENDFSYNC
valkey_start() {
    valkey_replicate "$1" "$2"
    endpoints[$1]=$valkey_endpoint pids[$1]=$(joined "${valkey_pids[@]}")
    bench_load --protocol redis --endpoint "${endpoints[$1]}" "${shared[@]}" --depth 16
}

# quorate_start TARGET DURABILITY
quorate_start() {
    cluster_start "$1" 3 --durability "$2" --memtable "$memtable" --redis 127.0.0.1:0 --http 127.0.0.1:0
    endpoints[$1]=$cluster_endpoints pids[$1]=$cluster_watch
    bench_load --endpoint "$cluster_endpoints" "${shared[@]}" --depth 16
}

servers_start() {
    quorate_start quorate sync
    endpoints[quorate.redis]=$(sed -n 's/^redis=//p' "$cluster_dir"/n?.ports | paste -sd ,)
    valkey_start valkey always
    etcd_start
    "$bench_programs/etcd_main" load "$etcd_leader" "$connections" "$keys" "$size" 1 \
        >"$bench_dir/load.out" 2>&1 || bench_fail 'etcd: loading failed' "$bench_dir/load.out"
    bench_load --protocol redis --endpoint "${endpoints[quorate.redis]}" "${shared[@]}" --depth 16
    wants interval || return 0
    quorate_start quorate_interval interval=1000
    valkey_start valkey_interval everysec
}

# Prints the checkpoint counter of each node of a target.
checkpoints() {
    local port
    [[ $1 == quorate* ]] || return 0
    sed -n 's/^http=.*://p' "$bench_dir/${1%.*}"/n?.ports | while read -r port; do
        {
            printf 'GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n' >&0
            awk '/^quorate_checkpoints_total/ { print $2 }'
        } <>"/dev/tcp/127.0.0.1/$port"
    done
}

# ---- rounds -------------------------------------------------------------------------------------

# Prints a round: the target, work and options of each measurement.
# Neighbours are compared. etcd's client does not pipeline, nor can WAIT.
# The report keeps the faster of Valkey's two ways to wait for a durable write.
plan() {
    if wants durable && [ "$depth" = 1 ]; then
        echo 'etcd put
              quorate put write --w 2
              valkey put write --wait 1 --fsync
              valkey put-wait-first write --wait 1 --fsync --wait-first'
    elif wants durable; then
        echo 'quorate put write --w 2
              valkey put write --wait 1 --fsync
              valkey put-wait-first write --wait 1 --fsync --wait-first
              quorate.redis put write'
    fi
    ! wants reads || echo 'quorate.redis get read
                           quorate get-r1 read --r 1
                           valkey get read
                           quorate get read --r 2'
    [ "$depth" = 1 ] || return 0
    ! wants reads || echo 'etcd get'
    ! wants conditional || echo 'quorate txn write --conditional
                                 etcd txn
                                 quorate txn-one-key write --conditional
                                 etcd txn-one-key'
    ! wants interval || echo 'quorate_interval put write --w 2
                              valkey_interval put write --wait 1'
}

# measure TARGET WORK OPTION...: appends a line of result.awk to the raw results, followed
# by the fewest checkpoints that a node completed.
measure() {
    local target=$1 work=$2 options=("${@:3}") keys=$keys before
    progress "depth $depth, round $round of $rounds: $target $work"
    [[ $work != *-one-key ]] || keys=1
    [[ ! $target =~ valkey|redis ]] || options+=(--protocol redis)
    before=$(checkpoints "$target")
    if [ "$target" = etcd ]; then
        bench_take "$depth" "etcd $work" "$round" "$bench_programs/etcd_main" "${work%-one-key}" "$etcd_leader" \
            "$connections" "$keys" "$size" "$(calc "$seconds + 0.99" %d)" "$(joined "${etcd_pids[@]}")"
    else
        bench_run "$depth" "$target $work" "$round" "${shared[@]}" "${options[@]}" --depth "$depth" --keys "$keys" \
            --duration "$seconds" --endpoint "${endpoints[$target]}" --watch "${pids[${target%.*}]}"
    fi
    checkpoints "$target" | paste - <(echo "$before") | awk '{ print $1 - $2 }' | sort -n | head -n 1 |
        paste "$bench_dir/run.row" - >>"$bench_dir/raw"
    [[ $work == get* ]] || sleep "${SETTLE:-0.3}"
}

measure_all() {
    local depth round words orders=(tac cat)
    servers_start
    for round in $(seq "$rounds"); do
        for depth in $depths; do
            while read -ra words -u 3; do
                measure "${words[@]}"
            done 3< <(plan | "${orders[round % 2]}")
        done
    done
    progress ''
}

bench_conda valkey valkey-server
etcd_install
{
    printf '#\t%s\t%s\t' "$(valkey-server --version | awk '{ print $1, substr($3, 3) }')" \
        "$(etcd --version | awk 'NR == 1 { print $1, $3 }')"
    echo "$keys keys, values of $size bytes, $connections connections, pipelines of ${depths##* }," \
        "\`--memtable $memtable\`, rounds of $seconds s"
} >"$bench_dir/raw"
results=build/bench/peers
series=$results/$(find base net gossip node -name '*.[ch]' | sort | xargs cat "$bench_dir/raw" |
    cat - <(echo "$steps $depths $bench_bin") | cksum | cut -d ' ' -f 1)
mkdir -p "$results"
bench_machine
if [ "$rounds" != 0 ]; then
    times=$(bench_times)
    measure_all
    cp "$bench_dir/raw" "$series-$(date -u +%Y%m%dT%H%M%S).tsv"
    echo "CPU steal time: $(bench_stolen "$times")%"
fi
compgen -G "$series-*.tsv" || bench_fail "$results has no run of these sources and settings"
python3 tests/bench/summary.py "$results" "$series"-*.tsv | tee "$output" || bench_fail 'the report failed'
[ "${1:-}" = --write ] || exit 0
printf '\nThe machine: %s.\n' "$(bench_machine)" >>"$output"
bench_page peers
cp "$results/peers.svg" docs/reference/
