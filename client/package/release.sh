#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# release.sh VERSION FOLDER: fills a new FOLDER with everything that a release publishes. The programs
# in build/release must be built. SHA256SUMS is written last.
set -eu
version=${1:?usage: release.sh VERSION FOLDER}
mkdir "${2:?usage: release.sh VERSION FOLDER}"
folder=$(realpath "$2")
cd "$(dirname "$0")/../.."
umask 022
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

client/package/dist.sh "quorate-$version" | sed '$d'
mv "build/quorate-$version.tar.gz" "$folder"

# A package needs the libraries of the system that built it, so its name says which.
system=$(. /etc/os-release && echo "$ID${VERSION_ID:-}")
client/package/deb.sh "$version" "$stage/deb" >/dev/null
for package in "$stage"/deb/*.deb; do
    name=${package##*/}
    mv "$package" "$folder/${name%_*}_${system}_${name##*_}"
done

# The clients are packed from the archive, which has no files that git does not track.
tar -xf "$folder/quorate-$version.tar.gz" -C "$stage"
/usr/bin/python3 -m build --wheel --no-isolation --outdir "$folder" "$stage/quorate-$version/client/python" \
    >"$stage/log" 2>&1 || { cat "$stage/log" >&2 && exit 1; }
"$stage/quorate-$version/client/package/npm.sh" "$folder" >/dev/null

cd "$folder"
sha256sum -- * >"$stage/SHA256SUMS"
mv "$stage/SHA256SUMS" .
ls -d "$folder"/*
