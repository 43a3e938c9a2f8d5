#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [--write] [PART[:STEP,...]]...: runs the parts of `make bench`, and keeps the output of each
# in build/bench/PART.md. A part is a script in this folder, which gets its steps in PARTS.
# With --write, the comparisons with other stores also update the manual and the README.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

write='' queue=() failed=()
known=$(find tests/bench -name '*.sh' -executable ! -name run.sh -exec basename -s .sh {} + | sort | xargs)
for part in "$@"; do
    case $part in
    --write) write=yes ;;
    disk | rates | calls | space) queue+=("nodes:$part") ;; # as released
    *)
        [[ " $known " == *" ${part%%:*} "* ]] || bench_fail "there is no part ${part%%:*}; the parts are: $known"
        queue+=("$part")
        ;;
    esac
done

mkdir -p build/bench
for part in "${queue[@]:-nodes}"; do
    IFS=: read -r name steps <<<"$part"
    options=()
    [[ ! $write || ! $name =~ ^(peers|ycsb|failures|applications|operations|clients)$ ]] || options=(--write)
    if ! PARTS=${steps//,/ } "tests/bench/$name.sh" "${options[@]}" | tee "build/bench/$name.md"; then
        failed+=("$name")
    elif [ "${#options[@]}" != 0 ]; then
        bench_readme
    fi
done
[ "${#failed[@]}" = 0 ] || bench_fail "failed: ${failed[*]}"
