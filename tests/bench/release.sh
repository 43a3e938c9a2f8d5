#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Measures a release, and writes the benchmarks page, its chart and the README's table. It needs root
# and a quiet machine, and uses Valkey, etcd and Kvrocks from the PATH.
#   make bench-release          SECTIONS='tls load' repeats only those sections
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

# Runs the section's script, or the named one, and copies its output to the page under a line about the machine.
capture() {
    local machine
    machine=$(bench_machine)
    {
        printf '%s\n\n' "$machine"
        "tests/bench/${1:-$section}.sh" | grep -vxF "$machine"
    } | cat -s | tee "$output" && bench_page "${1:-$section}.sh${1:+ $section}"
}

for section in ${SECTIONS:-peers uncached space scale grow regions tls processes load ordered}; do
    case $section in
    peers) ROUNDS=3 DURATION=1 SETTLE=0.3 tests/bench/peers.sh --write ;;
    uncached) WORKS='read a write' DURATION=4 capture ;;
    space) WORKS=space capture uncached ;;
    scale)
        PARTS='size nodes values overload' SIZES='10000 1000000' NODES='3 9' DURATION=1 IDLE=1 OVERLOAD=3 AFTER=3 \
            tests/bench/scale.sh --write
        ;;
    grow) PARTS='join double' KEYS=200000 DOUBLE_KEYS=200000 QUIET=3 AFTER=3 tests/bench/grow.sh --write ;;
    regions) DURATION=3 capture ;;
    tls) PARTS='read write' ROUNDS=7 DURATION=1 capture ;;
    processes) ROUNDS=3 DURATION=1 capture ;;
    load) KEYS=200000 capture ;;
    ordered) LARGE=20000 OTHERS=50000 DELETED=5000 capture ;;
    *) bench_fail "SECTIONS: there is no section $section" ;;
    esac || bench_fail "the section $section failed"
done
