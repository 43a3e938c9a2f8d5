#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The build follows the usual variables and asks only for what it uses. A small part of the tree is enough.
set -eu
cd "$(dirname "$0")/../../.."
unset CI WERROR V MAKELEVEL MAKEFLAGS CPPFLAGS CFLAGS
mkdir -p "${TMPDIR:?}"/{base,net,gossip,node,client,sim,build/src/{llhttp,lua-cjson},headers,pc} \
    "$TMPDIR"/tests/{unit,scenario,system,release}
cp --parents Makefile libraries.mk package.json tests/deps.sh "$TMPDIR"
cd "$TMPDIR"
trap 'cat log; echo "line $LINENO failed"' ERR

compile() { make CFG=release V=1 build/release/obj/base/probe.o "$@" >log 2>&1; }
check() { env "$@" >log 2>&1; }
fails() { ! "$@"; }
# The new source can get the same timestamp as the last object.
probe_write() { rm -f build/release/obj/base/probe.o && cat >base/probe.c; }

echo 'typedef char level[_FORTIFY_SOURCE == 3 ? 1 : -1];' | probe_write
compile WERROR=yes CPPFLAGS=-D_FORTIFY_SOURCE=3
CC='cc -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3' compile WERROR=yes
echo '#include <stdio.h>' | probe_write
compile WERROR=yes CFLAGS=-O0

# A warning stops only a strict build, and both kinds share their objects.
compile CFLAGS=-O0
fails grep -q probe.c log
echo 'static int unused;' | probe_write
fails compile WERROR=yes
compile
grep -q unused-variable log

# A library in a folder of its own is found through pkg-config.
echo 'typedef int elsewhere;' >headers/lmdb.h
printf '%s\n' 'Name: lmdb' 'Description: test' 'Version: 0.9' "Cflags: -I$PWD/headers" >pc/lmdb.pc
printf '#include <lmdb.h>\nelsewhere probe;\n' | probe_write
fails compile
compile PKG_CONFIG_PATH="$PWD/pc"

# Only the tests need cmocka.
echo '#error missing' >headers/cmocka.h
check CPPFLAGS=-Iheaders tests/deps.sh --check
fails check CPPFLAGS=-Iheaders tests/deps.sh --check tests
grep -q 'missing.* libcmocka-dev' log
fails check CC=no-such-compiler tests/deps.sh --check
grep -q 'CC=no-such-compiler' log
fails check LLHTTP_SOURCE=pc tests/deps.sh --check
grep -q 'has no src/llhttp.c' log
