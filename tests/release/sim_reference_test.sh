#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Published numbers, made again with few repetitions; `make sim-reference` is the full setting.
set -u
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
# shellcheck disable=SC2034
study=reproduce
cd "${TMPDIR:?}" || exit 1

"$sim" reproduce --quick --format csv --report page.html >all.csv || fail 'numbers were missed'
grep ',no,' all.csv
[ "$(wc -l <all.csv)" -gt 150 ] || fail 'few numbers'
grep -q '</html>' page.html || fail 'the page has no end'

# ---- the same bytes, with any number of threads; a part of the list
"$sim" reproduce --quick --threads 3 dynamo-1 >three.txt || fail 'one table'
"$sim" reproduce --quick --threads 1 dynamo-1 >one.txt
cmp one.txt three.txt || fail 'threads change the result'
grep -q '^10 numbers: ' one.txt || fail 'dynamo-1 is two tables of five numbers'

refused 2 'lamping-veach' -- karger
refused 8 'No such file' -- dynamo-1 --quick --report missing/page.html

exit $failed
