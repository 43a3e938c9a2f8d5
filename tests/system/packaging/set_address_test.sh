#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The first step of publishing, on a copy: the checks still pass, and no placeholder remains.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
# shellcheck source=tests/check/files.sh
. tests/check/files.sh
need git go gofmt

fail() {
    echo "$*"
    exit 1
}

refuses() {
    client/package/set_address.sh "$@"
    { [ $? = 2 ] && git diff --quiet HEAD; } || fail "not refused: $*"
}

mkdir "${TMPDIR:?}/my copy" && all_files | tar -c -T - | tar -x -C "$TMPDIR/my copy" && cd "$TMPDIR/my copy" &&
    git init -q && git -c core.compression=0 add -f . &&
    git -c gc.auto=0 -c user.name=test -c user.email=test@example.com commit -qm test || exit 1

maintainer="R&D / Acme's #1 team <team@example.com>"
refuses github.com/acme/store
refuses github.com/OWNER/quorate "$maintainer"
refuses acme "$maintainer"
refuses github.com/acme/store team@example.com
# This owner sorts before the other imports of the Go files.
client/package/set_address.sh https://github.com/acme/store.git "$maintainer" || fail 'the script fails'

git grep -E 'quorate\\?\.(example|invalid)|set_address\.sh|no public address|not a real host' && fail 'a placeholder remains'
grep -iE 'placeholder|insteadOf|GOPRIVATE' README.md CONTRIBUTING.md client/*/README.md && fail 'an instruction remains'
grep -q '^For each release:$' CONTRIBUTING.md || fail 'the steps of a release are gone'
grep -qxF 'go get github.com/acme/store/client/go' client/go/README.md || fail 'no go get'
grep -qxF "Maintainer: $maintainer" client/package/debian/control || fail 'the maintainer'
grep -qF '"repository": "https://github.com/acme/store",' package.json || fail "the packages' repository"
(cd examples/go && GOPROXY=off GOTOOLCHAIN=local go list -buildvcs=false -deps) |
    grep -xF github.com/acme/store/client/go || fail 'the Go example does not find the client'
CHECK_ONLY=$(git diff --name-only -- '*.go') tests/check/scripts.sh && tests/check/docs.sh
