#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The tour of `make demo` passes as the container image runs it, stays short, and leaves no files.
set -eu -o pipefail
cd "$(dirname "$0")/../../.."
mapfile -t image < <(sed -n 's/^ENV //p' deploy/container/Containerfile)
mkdir "${TMPDIR:?}"/{bin,tmp}
ln -s "${QUORATE_BIN:?}"/* "$TMPDIR/bin"
cp client/demo.sh "$TMPDIR/bin/quorate-tour"
cd "$TMPDIR"

env -u QUORATE_BIN "${image[@]}" PATH="$PWD/bin:$PATH" TMPDIR="$PWD/tmp" quorate-tour | tee output
set -x
grep -qx 'degraded: n5 is down' output
grep -qx 'degraded: partitioned: n1, n2 | n3, n4, n5' output
grep -q '^docker run ' output
grep -q '^Zipfian load' output
[ "$(wc -l <output)" -le 135 ]
rmdir tmp
