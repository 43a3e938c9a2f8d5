#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The packages of `make deb`: what is in them, and what lintian and systemd say of them.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need dh dpkg-buildpackage scdoc
folder=$TMPDIR/deb root=$TMPDIR/root

fail() {
    echo "$*"
    exit 1
}

client/package/deb.sh 1.2.3 "$folder" || fail 'no packages'
for package in "$folder"/quorate_1.2.3_*.deb "$folder"/libquorate-dev_1.2.3_*.deb; do
    dpkg-deb -x "$package" "$root" || fail "$package cannot be unpacked"
done
for file in usr/bin/quorate-node usr/share/man/man1/quorate.1.gz usr/include/quorate.h \
    usr/share/bash-completion/completions/quorate usr/share/quorate/lessons/3-siblings.txt \
    etc/quorate/node.conf usr/share/doc/quorate/docs/{guide/upgrade,internals/scenarios}.md; do
    [ -s "$root/$file" ] || fail "$file is in no package"
done
while read -r page; do
    for link in $(grep -oP '\]\(\K[^):# ]+(?=[)#])' "$page"); do
        [ -e "${page%/*}/$link" ] || fail "a dead link in ${page#"$root"}: $link"
    done
done < <(find "$root/usr/share/doc" -name '*.md')
zcmp -s "$root/usr/share/doc/quorate/changelog.gz" CHANGELOG.md || fail 'the changelog is not the real one'
find "$root" -name quorate-backup.timer | grep -q . || fail 'the backup timer is in no package'
ldd "$root/usr/bin/quorate-node" | grep sodium && fail 'the node depends on libsodium'
[ "$(dpkg-deb --info "$folder"/quorate_*.deb conffiles)" = /etc/quorate/node.conf ] ||
    fail 'not the one configuration file'

if command -v lintian >/dev/null; then
    lintian --allow-root --fail-on error "$folder"/*.changes || fail 'lintian finds errors'
else
    echo 'note: without lintian'
fi
if command -v systemd-analyze >/dev/null; then
    # The program is not installed here.
    find "$root" -path '*/systemd/system/quorate.service' -exec cat {} + |
        sed "s|=/usr/bin/quorate-node |=$root/usr/bin/quorate-node |" >"$TMPDIR/quorate.service"
    grep -q "=$root/usr/bin/quorate-node " "$TMPDIR/quorate.service" || fail 'no unit'
    # It ends with 0 also when it leaves out a line that it does not understand.
    systemd-analyze verify --man=no "$TMPDIR/quorate.service" 2>&1 | grep quorate.service &&
        fail 'the unit is not well'
else
    echo 'note: without systemd-analyze'
fi
exit 0
