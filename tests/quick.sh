#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# `make quick`: checks the files that differ from BASE, which is the upstream branch or else HEAD.
#   quick.sh UNIT_TEST...
# It always runs the scenarios and a few dozen seeds. The changed files select the static checks, the
# system tests, and those of the given unit and fuzz tests that belong to a changed component.
set -u
cd "$(dirname "$0")/.." || exit 1

# system_tests_of FILE: prints the folders or name prefixes, below tests/system, that test the file.
system_tests_of() {
    case $1 in
    tests/system/*/*_test.*) echo "${1#tests/system/}" ;;
    tests/system/*/*) basename "$(dirname "$1")" ;;
    tests/system/* | tests/lib/*) echo kv ;;
    tests/*) ;;
    docs/guide/deploy.md | docs/guide/secure.md) echo packaging/deploy ;;
    README.md | docs/guide/* | docs/reference/study.md) echo packaging/manual ;;
    *.md) ;;
    node/core/admin/* | node/core/observe/* | node/observe/* | node/report/*) echo admin ;;
    node/core/auth/* | node/io/auth/* | net/*) echo auth ;;
    node/core/conditional/*) echo conditional ;;
    node/core/feed/* | node/store/feed/*) echo client/feed ;;
    node/core/repair/* | node/core/shard/* | node/core/convergence.*) echo repair ;;
    node/core/handoff/* | node/core/corruption/* | node/core/prune/*) echo repair ;;
    node/core/time/*) echo time ;;
    node/core/topology/* | gossip/*) echo topology ;;
    node/core/types/*) echo types ;;
    node/resp/* | node/http/* | node/dynamo/* | node/io/frontend/*) echo frontend ;;
    node/io/*) echo startup ;;
    node/store/*) echo kv repair ;;
    node/* | base/*) echo kv ;;
    client/package/* | deploy/* | Makefile) echo packaging ;;
    client/* | examples/*) echo client ;;
    sim/*) echo sim ;;
    esac
}

# unit_tests_of FILE: prints the paths, below tests, of the tests for the file's component.
unit_tests_of() {
    case $1 in
    *.md) ;;
    base/* | tests/lib/* | node/data/* | Makefile) echo unit/ fuzz/ ;;
    tests/unit/* | tests/fuzz/*) dirname "${1#tests/}" | sed 's#/corpus.*##' ;;
    node/core/*) echo unit/node/core/ ;;
    node/*/*) echo "unit/$(cut -d / -f 1,2 <<<"$1")/" fuzz/ ;;
    sim/* | gossip/* | client/* | net/*) echo "unit/${1%%/*}/" fuzz/ ;;
    esac
}

base=$(git merge-base HEAD "${BASE:-@{upstream\}}" 2>/dev/null || git rev-parse --verify -q "${BASE:-HEAD}") || {
    echo "make quick compares with the git commit ${BASE:-HEAD}, which does not exist here" >&2
    exit 2
}
changed=$({ git diff --name-only "$base" && git ls-files --others --exclude-standard; } | sort -u)

checks=(tests/check/{format,lint,layers,limits,docs,spdx,purity,circles,names}.sh)
! grep -qE '\.(py|js|mjs|ts|go|java)$' <<<"$changed" || checks+=(tests/check/scripts.sh)

mapfile -t prefixes < <(while read -r file; do system_tests_of "$file"; done <<<"$changed" | xargs -n 1 -r | sort -u)
prefixes+=(sim/sim_swarm)
system=() built=() left=()
while read -r test; do
    for prefix in "${prefixes[@]}"; do
        [[ $test == tests/system/"$prefix"* ]] || continue
        [[ $test == *.sh ]] || { test=build/release/${test%.c} && built+=("$test"); }
        system+=("$test")
        continue 2
    done
    left+=("$(basename "$(dirname "$test")")")
done < <(find tests/system -name '*_test.c' -o -name '*_test.sh' | sort)

components=$(while read -r file; do unit_tests_of "$file"; done <<<"$changed" | xargs echo scenario/ |
    xargs printf '/tests/%s\n')
mapfile -t units < <(printf '%s\n' "$@" | grep -F -e "$components")

CHECK_ONLY=$changed tests/run.sh \
    --before 'release build' "make CFG=release cfg-programs cfg-library cfg-helpers ${built[*]}" \
    --meanwhile 'sanitized build' "make CFG=asan ${units[*]}" "${checks[@]}" "${units[@]}" "${system[@]}"
status=$?
echo "Files changed since ${base:0:8}: $(grep -c . <<<"$changed"). BASE=COMMIT compares with another commit."
echo "Left out: formatting and linting of other files, the campaigns, $(($# - ${#units[@]})) unit and fuzz tests,"
printf '%s\n' "${left[@]}" | uniq | xargs echo "and ${#left[@]} system tests in" | sed 's/$/. make test CI=true runs them all./'
exit $status
