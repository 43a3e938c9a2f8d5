#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Replaces the placeholders for the repository and the maintainer, and the passages that explain them.
# This is needed only once, so the script also removes itself and its test.
set -euo pipefail
cd "$(dirname "$0")/../.."

refuse() {
    echo "set_address.sh: $1; nothing was changed" >&2
    exit 2
}

[ $# = 2 ] || refuse "usage: set_address.sh github.com/OWNER/NAME 'MAINTAINER <ADDRESS>'"
repository=$(sed -E 's#^https://##; s#^git@github\.com:#github.com/#; s#(\.git)?/?$##' <<<"$1")
[[ $repository =~ ^github\.com/[A-Za-z0-9_-]+/[A-Za-z0-9._-]+$ ]] || refuse "'$1' is not of the form github.com/OWNER/NAME"
mailbox='^[^<>[:cntrl:]]+ <[^<>@[:space:]]+@[^<>@[:space:]]+>$'
[[ $2 =~ $mailbox ]] || refuse "'$2' is not of the form 'MAINTAINER <ADDRESS>'"
[[ $repository != */OWNER/* && $2 != *YOUR@ADDRESS* ]] || refuse 'replace OWNER and YOUR@ADDRESS with your own'
command -v gofmt >/dev/null || refuse 'gofmt is not installed (make deps-extra)'
{ [ -e .git ] && git diff --quiet HEAD; } || refuse 'run this in a git checkout without uncommitted changes'

git rm -q client/package/set_address.sh tests/system/packaging/set_address_test.sh
sed -i -e '/ are placeholders\. /,/^For each release:$/{/^For each release:$/!d}' \
    -e 's/The project has no public address yet\. //' CONTRIBUTING.md
sed -i -e 's/^.* is not a real host, .*/Add it to your module:/' -e '/^git config .*insteadOf/d' \
    -e 's/^GOPRIVATE=[^ ]* //' client/go/README.md
sed -i "/^Maintainer: /c Maintainer: ${2//\\/\\\\}" client/package/debian/control
git grep -lzF quorate.example | xargs -0 sed -i -E "s#quorate\.example(/quorate(\.git)?)?#$repository#g"
git diff -z --name-only -- '*.go' | xargs -0 gofmt -w # The new path can change the order of imports.

git status --short --untracked-files=no
echo 'Review these changes with "git diff HEAD", and commit them with "git commit -a".'
