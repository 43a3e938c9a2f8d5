# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: Apache-2.0
#
# What applications.sh, operations.sh and instructions.sh share: the generator and the report.
# shellcheck source=tests/bench/lib.sh
. tests/bench/lib.sh

part=$(basename "$0" .sh) write=${1:-}
sources=$PWD/tests/bench/applications generator=$PWD/build/peers/applications/applications
kept=build/bench/$part results=build/bench/$part/results
apps=${APPS:-sessions limiter leaderboard transfers} players=${PLAYERS:-100000}
export GOGC=400 GOMAXPROCS=1 # for the generator, whose idle threads would spin on the servers' cores

step() { echo "bench: $SECONDS s: $*" >&2; }

# choose VARIABLE WORDS CHOICES
choose() {
    local word
    for word in $2; do
        [[ " $3 " == *" $word "* ]] || bench_fail "$1 cannot have $word: choose from $3"
    done
}

generator_build() {
    go version 2>/dev/null | grep -qE 'go1\.(2[6-9]|[3-9][0-9])' || bench_conda go go-nocgo
    mkdir -p "${generator%/*}" && cp "$sources"/{*.go,go.mod} "${generator%/*}"
    CGO_ENABLED=0 GOMAXPROCS='' go build -C "${generator%/*}" -mod=mod -buildvcs=false ||
        bench_fail 'cannot build the generator'
}

# Installs what $systems need, and begins the results with a line that names their versions.
begin() {
    local versions=()
    choose APPS "$apps" 'sessions limiter leaderboard transfers'
    generator_build
    if [[ $systems == *valkey* ]]; then
        bench_conda valkey valkey-server
        versions+=("$(valkey-server --version | awk '{ print "Valkey", substr($3, 3) }').")
    fi
    if [[ $systems == *kvrocks* ]]; then
        bench_conda kvrocks kvrocks
        versions+=("$(kvrocks --version | awk '{ print "Kvrocks", $3 }').")
    fi
    rm -rf "$kept" && mkdir -p "$kept"
    echo "${versions[@]}" "$@" "The machine: $(bench_machine)." >"$results"
}

tables() { PYTHONPATH=tests/bench/ycsb python3 -B "$sources/tables.py" "$1" "$results"; }

# Prints the tables, and with --write also updates the manual, even with bad results.
report() {
    tables "$part" | tee "$output" || bench_fail 'the report failed'
    [ "$write" != --write ] || bench_page "$part"
    tables verdict || bench_fail "the logs are in $kept"
}
