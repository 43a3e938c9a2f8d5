#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# For `make coverage`: runs CI's simulator campaigns, the scenarios and the lessons in the coverage
# build, and reports which deterministic code they executed. Unit and system tests do not count.
set -euo pipefail
shopt -s globstar
cd "$(dirname "$0")/.."

build=build/coverage
report=$build/report
export QUORATE_BIN=$PWD/$build/bin
TMPDIR=$(mktemp -d)
export TMPDIR
trap 'rm -r "$TMPDIR"' EXIT

# Delete the counters of earlier runs, and the objects of sources that no longer exist.
rm -rf "$report" "$build"/obj/**/*.gcda
for notes in "$build"/obj/**/*.gcno; do
    source=${notes#"$build"/obj/}
    [ -e "${source%.gcno}.c" ] || rm -f "$notes" "${notes%.gcno}.o"
done
mkdir "$report"

run() {
    "$@" >"$TMPDIR/output" 2>&1 && return
    cat "$TMPDIR/output" >&2
    echo "failed: $*" >&2
    exit 1
}

for campaign in tests/campaign/sim_*_test.sh tests/system/sim/{bootstrap,lanes,tenants}_test.sh; do
    [[ $campaign != *asserts* ]] || continue # it repeats seeds in another build
    echo "Running $campaign" >&2
    run "$campaign"
done
echo 'Running the scenarios and lessons' >&2
for scenario in tests/scenario/**/*.txt sim/scenario/lessons/*.txt; do
    run "$QUORATE_BIN/quorate-sim" story "$scenario"
done

# The simulator replaces the store's files, threads and LMDB, so those are excluded.
echo "Writing $report/index.html" >&2
gcovr --root . --filter 'node/(core|data|dynamo|resp|store|turn|wire)/' --filter 'gossip/[^/]*$' \
    --exclude 'node/store/.*(lmdb.*|_files?|aside|direct|/os|worker)\.[ch]$' \
    --json "$report/coverage.json" --html-details "$report/index.html" \
    --no-html-details-syntax-highlighting "$build/obj"
python3 tests/coverage_summary.py "$report/coverage.json" | tee "$report/summary.txt"
