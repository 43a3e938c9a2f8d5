#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# In simulated clusters, reads and forwarded requests go to the replicas that answer fastest, and a
# returning node gets no requests before it is ready.
set -u
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
cd "${TMPDIR:?}" || exit 1

# play NAME [OPTION...] <<script: its series is NAME.csv.
play() {
    local name=$1
    shift
    { echo 'keys 200' && cat; } >"$name.txt"
    "$sim" cluster --script "$name.txt" --csv "$name.csv" "$@" >/dev/null 2>"$name.err" ||
        fail "$name: $(cat "$name.err")"
}

# worst NAME COLUMN NODE FROM TO: the highest value in that time, or nothing.
worst() {
    awk -F, -v column="$2" -v node="$3" -v from="$4" -v to="$5" '
        NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next }
        $at["node"] == node && $at["at"] >= from && $at["at"] < to && $at[column] != "" {
            if (!seen++ || $at[column] + 0 > most) most = $at[column] + 0
        }
        END { if (seen) print most }' "$1.csv"
}

# holds EXPRESSION WHAT: the expression is awk's.
holds() {
    awk "BEGIN { exit !($1) }" || fail "$2: not $1"
}

# Two of three replicas are in zone a, which is 40 ms from zone b.
play zones --every 1s <<'END'
nodes 3
zone a n1 n2
zone b n3
delay a b 40ms
rate 1000
seconds 3
END
for node in n1 n2; do
    holds "$(worst zones read_p99 $node 1 3) < 2" "$node reads in its own zone"
done
holds "$(worst zones read_p50 all 1 3) < 1" 'the median read'

# Nodes that own no replica of a key forward to one in their own zone. At R=1 that is all it takes.
play forwarded --every 1s <<'END'
nodes 6
zone a n1 n2 n3
zone b n4 n5 n6
delay a b 40ms
route any
r 1
read-share 1
rate 300
warm-up 10
seconds 2
END
holds "$(worst forwarded read_p99 all 0 2) < 2" 'forwarded reads'

# Hedges do not hide a paused replica: they cost each read their delay.
play paused --every 500ms <<'END'
nodes 3
rate 2000
read-share 1
seconds 2
timeout 100
at 500ms pause n3
END
for node in n1 n2; do
    holds "$(worst paused read_p99 $node 1 2) < 1" "$node passes over the paused replica"
done

play return --every 500ms <<'END'
nodes 3
rate 5000
seconds 4
at 1s kill n3 for=2s
END
holds "$(worst return reads n3 3.5 4) > 500" 'n3 serves again'
for column in read_p99 write_p99; do
    holds "$(worst return $column all 3 4) < 2 * $(worst return $column all 0 1)" \
        "$column while n3 returns"
done

exit $failed
