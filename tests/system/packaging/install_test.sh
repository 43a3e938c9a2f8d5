#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What `make install` and `make dist` leave behind: programs that start, pages, a library that a
# program finds by pkg-config, sources that are complete.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
prefix=$TMPDIR/usr
export PKG_CONFIG_PATH=$prefix/lib/pkgconfig LD_LIBRARY_PATH=$prefix/lib

fail() {
    echo "$*"
    exit 1
}

there() {
    local file
    for file in "$@"; do
        [ -s "$prefix/$file" ] || fail "$file is not installed"
    done
}

# compiled NAME FLAG... <SOURCE
compiled() {
    local name=$1
    shift
    # shellcheck disable=SC2046
    gcc -Wall -Werror -x c - -x none -o "$TMPDIR/$name" "$@" $(pkg-config --cflags --libs quorate) ||
        fail "$name is not compiled"
}

check_install() {
    make CFG=release cfg-install PREFIX="$prefix" >"$TMPDIR/log" 2>&1 || fail "$(cat "$TMPDIR/log")"
    there bin/quorate{,-node,-members,-sim} include/quorate{,_plan}.h lib/libquorate.{a,so,so.0} \
        share/bash-completion/completions/quorate share/quorate/{scripts/rolling,lessons/3-siblings}.txt
    grep -q "LD_LIBRARY_PATH=$prefix/lib" "$TMPDIR/log" || fail 'not said: where the library is'
    "$prefix/bin/quorate" --version >/dev/null || fail 'quorate does not start'
    command -v scdoc >/dev/null || return
    there share/man/man1/quorate{,-node,-members,-sim}.1 share/man/man3/libquorate.3
}

check_awkward_path() {
    local private
    (umask 077 && make CFG=release cfg-install DESTDIR="$TMPDIR/my stage" PREFIX='/my programs') >"$TMPDIR/log" 2>&1 ||
        fail "$(cat "$TMPDIR/log")"
    private=$(find "$TMPDIR/my stage" ! -perm -o=r)
    [ -z "$private" ] || fail "others cannot read $private"
    eval "set -- $(PKG_CONFIG_PATH="$TMPDIR/my stage/my programs/lib/pkgconfig" pkg-config --cflags quorate)"
    [ "$1" = '-I/my programs/include' ] || fail "pkg-config gives $1"
}

# The program in the manual, and one that runs: both as a reader would, and linked statically.
check_library() {
    # shellcheck disable=SC2046
    awk '/^# /{ on = $2 == "EXAMPLE" } /^```/{ code = !code; next } on && code' \
        client/man/libquorate.3.scd | compiled example
    compiled list <examples/c/list.c
    # shellcheck disable=SC2046
    compiled static-list "$prefix/lib/libquorate.a" $(pkg-config --static --libs-only-l quorate) \
        <examples/c/list.c
    cluster_begin 1
    "$TMPDIR/list" "${clients[0]}" shopping milk && "$TMPDIR/list" "${clients[0]}" shopping tea |
        grep -q milk || fail 'the list does not have what was added'
    cluster_end || fail 'the cluster did not end well'
}

# What is built already stands in for the compiler, behind sources that are made to look older: it is
# out of date only where one is missing. Linked without LTO, which takes a minute and shows nothing.
check_sources() {
    local archive
    archive=$(client/package/dist.sh quorate-test | tail -n 1)
    tar -xf "$archive" -C "$TMPDIR" && rm "$archive" &&
        find "$TMPDIR/quorate-test" -type f -exec touch -d @0 {} + || fail 'no archive'
    mkdir -p "$TMPDIR/quorate-test/build/release" &&
        cp -a build/release/{obj,lib,bin,flags,sources} "$TMPDIR/quorate-test/build/release/" ||
        fail 'no copy'
    make -C "$TMPDIR/quorate-test" CFG=release LTO= cfg-programs cfg-library || fail 'does not build'
    [ "$("$TMPDIR/quorate-test/build/release/bin/quorate" --version)" = "$(build/release/bin/quorate --version)" ] ||
        fail 'the archive does not know its commit'
}

check_install
check_awkward_path
check_library
check_sources
