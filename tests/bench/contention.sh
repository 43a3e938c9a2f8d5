#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# DynamoDB transactions on three hot items. Fails if many clients commit less than half as much as one,
# or if a call takes ten seconds. RUNS (5) runs of DURATION (10) seconds give the medians.
#   contention.sh            48 clients and three nodes on loopback; BACKOFF=0 retries at once
#   contention.sh regions    12 clients in three regions, 80 ms apart, against one in us; needs root
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh
duration=${DURATION:-10}

# in_region NODE MODE CLIENTS AMOUNT
in_region() {
    net_in "${wan_region_of[$1]}" python3 tests/lib/contend.py "${@:2}" "$(wan_address "$1"):7403"
}

# compete CLIENTS: each process prints its commits and its longest call.
compete() {
    if [ "$many" = 48 ]; then
        python3 tests/lib/contend.py rate "$1" "$duration" "${addresses[@]}"
    elif [ "$1" = 1 ]; then
        in_region 4 rate 1 "$duration"
    else
        in_region 1 rate 4 "$duration" &
        in_region 4 rate 4 "$duration" &
        in_region 7 rate 4 "$duration" &
        wait -n && wait -n && wait -n
    fi
}

if [ "${1:-}" = regions ]; then
    QUORATE_BIN=$bench_bin many=12
    # shellcheck source=tests/lib/wan.sh
    . tests/lib/wan.sh
    trap 'net_end; bench_end' EXIT
    wan_begin 40
    wan_found
    wan_spread
    echo "Milliseconds in the home region: $(in_region 1 times 1 9)"
    echo "Milliseconds elsewhere: $(in_region 4 times 1 9)"
else
    many=48
    cluster_start contention 3 --http 127.0.0.1:0
    mapfile -t addresses < <(sed -n 's/^http=//p' "$cluster_dir"/n?.ports)
fi
for _ in $(seq "${RUNS:-5}"); do
    for clients in 1 "$many"; do
        compete "$clients" | awk -v clients="$clients" '{ sum += $1; if ($2 > most) most = $2 }
            END { print clients, sum, most }' >>"$bench_dir/runs" || exit 1
    done
done
sort -k2n "$bench_dir/runs" | awk -v many="$many" -v seconds="$duration" '
    { commits[$1, runs[$1]++] = $2; if ($3 > longest) longest = $3 }
    END {
        one = commits[1, int(runs[1] / 2)]; all = commits[many, int(runs[1] / 2)]
        printf "Commits/s: %.2f by 1 client, %.2f by %d; ratio %.2f; longest call %d ms\n",
            one / seconds, all / seconds, many, all / one, longest
        exit 2 * all < one || longest >= 10000
    }'
