# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# For tests that build Go programs. All of them use the same flags, one at a time, so that the standard
# library is compiled only once: for the race detector, and without optimization. GOGC saves the compiler
# a fifth of its time.

export GOFLAGS='-modcacherw -buildvcs=false' GOMODCACHE=${TMPDIR:?}/modules GOTOOLCHAIN=local \
    GOPROXY=off GOPRIVATE=quorate.example GONOPROXY=quorate.example GOSUMDB=off GORACE=halt_on_error=1

# go_with_flags COMMAND ARGUMENT...
go_with_flags() {
    GOGC=400 flock "${QUORATE_BIN:?}/../../go.lock" go "$1" -race '-gcflags=all=-N -l -dwarf=false' "${@:2}"
}
