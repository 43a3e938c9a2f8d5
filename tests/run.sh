#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Runs test programs and counts their test functions.
#   tests/run.sh [--before NAME COMMAND]... [--meanwhile NAME COMMAND]... PROGRAM...
#
# It prints one line per program, the program's lines that begin with `skipped: `, and the end of its
# output when it fails. With V=1 or THOROUGH=yes, it adds the lines that begin with `note: `. The run ends
# with its slowest programs, the time of each phase, the reason for each failure, and the line
# `N passed, N failed, N skipped`. The status is non-zero when anything failed or nothing ran. With
# NO_SKIP=yes, a skipped test fails, as the linters, type checkers and browser tests always do with CI=true.
#
# The commands of --before run together, before any program. The programs of the class `alone` in
# classes.txt follow, one at a time. Two lanes then run at once:
# - Programs that start real processes mostly wait, so SYSTEM_JOBS (4) of them run at a time.
# - The commands of --meanwhile build what the other programs need. Those programs only compute, and
#   follow TEST_JOBS (one per processor) at a time.
# With CI=true or THOROUGH=yes, the machine must have no other work. The second lane then starts at once,
# and has the lowest priority, so that it gets only the time that the other tests leave.
#
# A program gets QUORATE_BIN (folder of the programs under test), an empty folder TMPDIR of its
# own (kept when it fails) and TEST_TIMEOUT (900) seconds; what it leaves running is killed.
# System tests get a long QUORATE_CLI_TIMEOUT, unless they run alone.
# SYNC_DELAY=MS delays every sync of the release programs. LEFT_OUT is a line for the summary.
set -u
cd "$(dirname "$0")/.." || exit 1
timeout_seconds=${TEST_TIMEOUT:-900}
export CMOCKA_MESSAGE_OUTPUT=stdout
unset NOTIFY_SOCKET # of a service manager that runs the tests: no node under test speaks for them
# With handle_segv=2 and handle_sigill=2, a crash prints the sanitizer's stack instead of cmocka's one line.
asan_options=detect_stack_use_after_return=1:strict_string_checks=1:handle_segv=2:handle_sigill=2
# CI saves time with short allocation stacks, and reuses freed memory after 16 MiB instead of 256.
# It also reuses the frames of returned functions after 64 KiB per size class, so that they stay in the cache.
[ "${CI:-}:${THOROUGH:-}" != true: ] || asan_options+=:malloc_context_size=4:quarantine_size_mb=16:max_uar_stack_size_log=16
export ASAN_OPTIONS=${ASAN_OPTIONS:-$asan_options}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}

# Sums cmocka's closing lines (a program may run several groups): "passed failed skipped groups".
cmocka_counts() {
    awk '/^\[  PASSED  \] [0-9]+ test/ { passed += $4; groups++ }
         /^\[  FAILED  \] [0-9]+ test/ { failed += $4 }
         /^\[  SKIPPED \] [0-9]+ test/ { skipped += $4 }
         END { print passed + 0, failed + 0, skipped + 0, groups + 0 }' "$1"
}

# record_time KIND NAME START: sets seconds to the time since START, and records it with the CPU time
# of this shell's children. Each program and phase therefore runs in a shell of its own.
record_time() {
    seconds=$(awk -v a="${3/,/.}" -v b="${EPOCHREALTIME/,/.}" 'BEGIN { printf "%.1f", b - a }')
    times >"$results/times.$BASHPID"
    awk -F '[ms ]+' -v row="$1 $seconds" -v name="$2" \
        'NR == 2 { printf "%s %.1f %s\n", row, ($1 + $3) * 60 + $2 + $4, name }' \
        "$results/times.$BASHPID" >>"$results/times"
}

# Runs "$@" with its output in $log, in a process group of its own; sets status and seconds.
run_limited() {
    local started=$EPOCHREALTIME group
    timeout -k 10 "$timeout_seconds" "$@" </dev/null >"$log" 2>&1 &
    group=$!
    # Whatever ends this script must end the test as well.
    # shellcheck disable=SC2064
    trap "kill -KILL -- -$group 2>/dev/null; exit 130" INT TERM
    wait "$group"
    status=$?
    trap - INT TERM
    kill -KILL -- "-$group" 2>/dev/null
    record_time program "$label" "$started"
}

# A C program: its summary lines count, and they must agree with its exit status.
judge_program() {
    local groups
    read -r passed failed skipped groups < <(cmocka_counts "$log")
    why="$failed of $((passed + failed)) tests failed"
    if [ "$failed" -gt 0 ]; then
        return
    elif [ "$status" = 124 ] || [ "$status" = 137 ]; then
        failed=1 why="stopped after $timeout_seconds s"
    elif [ "$status" -ne 0 ]; then
        failed=1 why="exit status $status"
    elif [ "$groups" = 0 ]; then
        failed=1 why='no summary line'
    fi
}

# A script is one test: 0 passed, 77 skipped with its last line as the reason, else failed.
judge_script() {
    passed=0 failed=0 skipped=0
    case $status in
    0) passed=1 ;;
    77) skipped=1 ;;
    124 | 137) failed=1 why="stopped after $timeout_seconds s" ;;
    *) failed=1 why="exit status $status" ;;
    esac
}

# What a failed program complains of: cmocka's lines, or the last one.
complaint() {
    grep -hE '^\[ +(ERROR|LINE) +\] ---' "$log" | head -n 4 | grep . || tail -n 1 "$log"
}

report() {
    local count=$((passed + skipped)) noun=tests
    [ "$count" = 1 ] && noun=test
    if [ "$failed" -gt 0 ]; then
        echo "FAIL $label ($why, $seconds s)"
        (echo "failed: $label ($why)" && complaint | sed 's/^/     | /') >>"$results/failed"
        tail -n 60 "$log" | sed 's/^/     | /'
        echo "     its whole output: $log"
        [ -n "$(ls -A "$TMPDIR")" ] && echo "     its files: $TMPDIR"
    elif [ "$passed" = 0 ] && [ "$skipped" -gt 0 ]; then
        echo "skip $label ($(tail -n 1 "$log"))"
    else
        echo "ok   $label ($count $noun, $seconds s)"
        sed -n 's/^skipped: /     | &/p' "$log"
        [ -z "${V:-}${THOROUGH:-}" ] || sed -n 's/^note: /     | /p' "$log"
    fi
}

# Runs one program and appends "passed failed skipped" to the results.
run_one() {
    local program=$1 results=$2 folder=build/release label log status seconds
    local passed failed skipped why='' arguments=()
    label=${program#*tests/}
    case $program in build/*) folder=${program%%/tests/*} ;; esac
    log=$folder/log/$label.log
    mkdir -p "$(dirname "$log")"
    export QUORATE_BIN=${QUORATE_BIN:-$PWD/$folder/bin}
    TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/quorate-test.XXXXXX") || exit 1
    export TMPDIR
    case $label in fuzz/*) arguments=("tests/fuzz/corpus/$(basename "$label" _fuzz)") ;; esac
    # Detecting the use of a returned function's stack takes a fifth of a test's time. For these folders,
    # CI leaves that to the scenarios and to sim_asserts_test.sh.
    if [[ ${CI:-}:${THOROUGH:-} == true: && $label =~ ^unit/(sim|node/(core|data|store))/ ]]; then
        ASAN_OPTIONS+=:detect_stack_use_after_return=0
    fi
    [[ $label != system/* ]] || export QUORATE_CLI_TIMEOUT=${QUORATE_CLI_TIMEOUT-20s}
    if [ -n "${SYNC_DELAY:-}" ] && [ "$folder" = build/release ]; then
        export SLOW_DISK=$PWD/$log.delay LD_PRELOAD=$PWD/$folder/tests/bench/slow_disk.so
        echo "$SYNC_DELAY" >"$SLOW_DISK"
    fi

    run_limited "./$program" "${arguments[@]}"
    case $program in
    *.sh) judge_script ;;
    *) judge_program ;;
    esac
    case ${CI:-}:$label in
    true:check/lint.sh | true:check/scripts.sh | true:*/page_test.sh | true:*/explore_test.sh) NO_SKIP=yes ;;
    esac
    if [ "${NO_SKIP:-}" = yes ] && [ "$skipped" -gt 0 ] && [ "$failed" = 0 ]; then
        failed=$skipped skipped=0 why='could not run'
    fi
    # One writer at a time keeps the lines of programs that run side by side apart.
    (
        flock 9
        echo "$passed $failed $skipped" >>"$results/counts"
        report
    ) 9>>"$results/counts"
    if [ "$failed" -eq 0 ]; then
        rm -rf "$TMPDIR"
    else
        rmdir "$TMPDIR" 2>/dev/null
    fi
    return 0
}

# run_programs JOBS PROGRAM...
run_programs() {
    [ $# -gt 1 ] || return 0
    printf '%s\0' "${@:2}" | MAKEFLAGS='' xargs -0 -n 1 -P "$1" tests/run.sh --one "$results"
}

# phase NAME COMMAND...: runs the command and records its time.
phase() (
    local started=$EPOCHREALTIME status
    "${@:2}"
    status=$?
    record_time phase "$1" "$started"
    exit $status
)

# step NAME COMMAND: runs a command of --before or --meanwhile. It shares the terminal, so a pipe
# makes it report its progress in whole lines.
step() {
    echo "...  $1"
    phase "$1" bash -o pipefail -c "{ $2; } | sed -u 's/^/     /'" && return
    echo "failed: $1" | tee -a "$results/failed"
    return 1
}

has_machine() { [ "${CI:-}" = true ] || [ "${THOROUGH:-}" = yes ]; }
give_way() { ! has_machine || renice -n 19 -p $BASHPID >/dev/null; }

waiting_lane() {
    run_programs 1 "${lengthy[@]}" &
    [ ${#waiting[@]} = 0 ] || phase 'real processes' run_programs "${SYSTEM_JOBS:-4}" "${waiting[@]}"
    wait
}

computing_lane() {
    local i
    for ((i = 0; i < ${#meanwhile[@]}; i += 2)); do
        (give_way && step "${meanwhile[@]:i:2}") || return
    done
    [ ${#sockets[@]} = 0 ] || {
        until [ -e "$results/alone-ended" ]; do sleep 1; done # These keep their priority.
        phase 'unit tests with sockets' run_programs 2 "${sockets[@]}"
    } &
    give_way
    [ $((${#computing[@]} + ${#short[@]})) = 0 ] || phase 'static checks, unit tests and simulations' \
        run_programs "${TEST_JOBS:-$(nproc)}" "${computing[@]}" "${short[@]}"
    wait
}

run_lanes() {
    if has_machine; then computing_lane & fi
    [ ${#alone[@]} = 0 ] ||
        QUORATE_CLI_TIMEOUT='' phase 'real processes, one test at a time' run_programs 1 "${alone[@]}"
    touch "$results/alone-ended"
    if ! has_machine; then computing_lane & fi
    (waiting_lane)
    wait
}

# background COMMAND...: starts it in a process group of its own, which an interrupt ends.
background() {
    set -m
    "$@" </dev/null &
    groups+=("-$!")
    set +m
}

# Appends each program to the array of its first class in classes.txt, or else to `short`.
choose_lanes() {
    local program name rules rule
    mapfile -t rules < <(awk '/^[a-z]/ && $1 != "plain" { gsub(/%/, "*"); for (i = 2; i <= NF; i++) print $1, $i }' \
        tests/classes.txt)
    for program in "$@"; do
        name=${program#*tests/} name=${name%.sh}
        for rule in "${rules[@]}" 'short *'; do
            # shellcheck disable=SC2053
            [[ ${name%_test} != ${rule#* } ]] || break
        done
        local -n lane=${rule% *}
        lane+=("$program")
    done
}

# print_times KIND TITLE: prints the rows of that kind from standard input.
print_times() {
    printf '%9s %9s  %s\n' seconds 'CPU time' "$2"
    awk -v kind="$1" '$1 == kind { printf "%9.0f %9.0f ", $2, $3; $1 = $2 = $3 = ""; print substr($0, 3) }'
}

summarize() {
    local ended
    ended=$(wc -l <"$results/counts")
    if [ "$1" -gt 1 ]; then
        grep '^program' "$results/times" | sort -k 2,2nr | head -n 10 |
            print_times program 'slowest programs'
        print_times phase 'phases, which overlap' <"$results/times"
        printf '%9d %9s  the whole run; build/times lists every program\n' $SECONDS ''
        cp "$results/times" build/times
    fi
    [ -z "${LEFT_OUT:-}" ] || echo "$LEFT_OUT"
    cat "$results/failed"
    if [ "$ended" -ne "$1" ]; then
        echo "only $ended of $1 test programs came to an end"
        echo '0 1 0' >>"$results/counts"
    fi
    awk '{ passed += $1; failed += $2; skipped += $3 }
         END { if (passed + failed + skipped == 0) print "no test ran"
               printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
               exit failed > 0 || passed + failed + skipped == 0 }' "$results/counts" &&
        [ ! -s "$results/failed" ]
}

# The wrapper of a version manager such as pyenv takes longer than most of the scripts that it starts.
python_unwrap() {
    [ "$(head -c 2 "$(command -v python3)" 2>/dev/null)" = '#!' ] || return
    PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH
}

run_all() {
    local before=() meanwhile=() computing=() short=() sockets=() waiting=() alone=() lengthy=() groups=() i
    while :; do
        case ${1:-} in
        --before) before+=("$2" "$3") ;;
        --meanwhile) meanwhile+=("$2" "$3") ;;
        *) break ;;
        esac
        shift 3
    done
    choose_lanes "$@"
    python_unwrap
    [ "$(ulimit -n)" -ge 4096 ] || ulimit -Sn 4096 # Some tests open thousands of connections.
    mkdir -p build
    results=$(mktemp -d build/results.XXXXXX) || exit 1
    touch "$results"/{counts,failed,times}
    trap 'rm -rf "$results"' EXIT
    trap 'kill -- "${groups[@]}" 2>/dev/null; exit 130' INT TERM
    # These stay in the terminal's process group, because sudo may ask for a password.
    for ((i = 0; i < ${#before[@]}; i += 2)); do
        (trap - INT && step "${before[@]:i:2}") &
    done
    wait
    if [ ! -s "$results/failed" ]; then
        background run_lanes
        wait
    fi
    trap - INT TERM
    summarize $#
}

if [ "${1:-}" = --one ]; then
    run_one "$3" "$2"
else
    run_all "$@"
fi
