#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Packs what is built in build/release as Debian packages, in FOLDER.
#   deb.sh 0.1.0 build/deb
set -eu
cd "$(dirname "$0")/../.."
umask 022
version=$1
folder=$2
place=$folder/quorate-$version
[ ! -e .git ] || SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH="${SOURCE_DATE_EPOCH:-$(stat -c %Y Makefile)}" QUORATE_SOURCES="$PWD"
export DEB_BUILD_OPTIONS="${DEB_BUILD_OPTIONS:+$DEB_BUILD_OPTIONS }noautodbgsym"

rm -rf "$place"
mkdir -p "$place"
cp -R client/package/debian "$place/"
cp deploy/systemd/quorate.service "$place/debian/"
for unit in quorate-backup.service quorate-backup.timer; do
    cp deploy/systemd/$unit "$place/debian/quorate.$unit"
done
maintainer=$(sed -n 's/^Maintainer: //p' "$place/debian/control")
cat >"$place/debian/changelog" <<END
quorate ($version) unstable; urgency=medium

  * Version $version. See /usr/share/doc/quorate/CHANGELOG.md.

 -- $maintainer  $(date -uR -d "@$SOURCE_DATE_EPOCH")
END
cd "$place"
# Nothing is compiled here, so that a compiler's packages need not be there.
dpkg-buildpackage --build=binary --no-sign --no-check-builddeps >../log 2>&1 || {
    tail -n 20 ../log >&2
    exit 1
}
ls ../*.deb | sed "s|^\.\.|$folder|"
