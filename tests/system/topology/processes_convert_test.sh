#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The cluster that release 0.2 (b1c87e17) left behind is converted to two processes per node. Then
# one of its nodes is replaced, one loses its disk, and one returns to a single process. The data
# stays the same throughout.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need xz
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh

commit() {
    says 0 cluster plan commit --wait
    soon 0 cluster status
}

# The dump has contexts, which change, so only the keys and values are compared.
data() { "$QUORATE_BIN/quorate" dump | sed -E 's/"(context|token)":"[^"]*"//g' | grep '"key"' | sort; }
data_is_same() { data | cmp -s - "$TMPDIR/before"; }
table_is_leased() { data | grep -qF '\"Lease\":\"held\"'; }

tar xJf tests/released/b1c87e17/killed.tar.xz -C "$TMPDIR" --exclude ring || exit 1
for n in 4 3 2 1; do start "$n" --processes 2 --log-segment 16M; done
soon 0 cluster status
await 'the new processes wait' rows 4 '^n[1-4]\.2 .*not in the topology'
# The cluster finalizes itself, and then records a lease in the definition of the DynamoDB table.
await 'the table definition is upgraded' table_is_leased
says 0 verify --wait 50s
data >"$TMPDIR/before"
[ "$(wc -l <"$TMPDIR/before")" -gt 500 ] || fail 'the fixture has too few keys'

for n in 1 2 3 4; do soon 0 cluster plan join "n$n"; done
commit
await 'all nodes have two processes' rows 4 ' 2 processes$'
says 0 verify --wait 50s
await 'the data is the same after the conversion' data_is_same
says 0 get without-n3-100 --r all --format raw
has 'n3 was away 100'

start 5 --processes 2
soon 0 cluster plan replace n4 n5
commit
await 'n5 has replaced n4' rows 1 '^n5 .* 2 processes$'
stop 4

kill -KILL "${supervisors[3]}"
ends 3 137
# With the same ports, the cluster accepts the replacement without waiting for 30 s.
rm -r "$TMPDIR"/n3/{,2/}{identity,log,tree} "$TMPDIR/n3/processes"
tries 3 --replace n3 && fail 'one process replaces two'
logged 3 'n3: that node has 2 processes: add --processes 2' || fail "$(tail -n 5 "$TMPDIR/n3.log")"
# The replacement is refused, and takes no identity, while any member sees either process.
deadline=$((SECONDS + 60))
until tries 3 --processes 2 --replace n3; do
    if ((SECONDS > deadline)) || [ -e "$TMPDIR/n3/identity" ]; then
        fail "n3 is not replaced as a whole: $(tail -n 15 "$TMPDIR/n3.log")"
        exit 1
    fi
    sleep 0.3
done
await 'n3 is back' rows 1 '^n3 +alive .* 2 processes$'
soon 0 cluster status

says 0 cluster plan leave n2.2
commit
QUORATE_ENDPOINTS=$(address 2 client)
await 'n2 knows that its second process has left' rows 1 "^n2\.2 .*not in the topology"
stop 2
start 2 --processes 1
soon 0 cluster status
says 0 verify --wait 50s
await 'the data is the same in the end' data_is_same
[ "$failures" = 0 ]
