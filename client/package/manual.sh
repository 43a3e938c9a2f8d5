#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# manual.sh FOLDER: copies the manual, the deployment files and the examples to FOLDER, and every file
# that a copied page links to. All keep their paths, so that the links work.
set -eu
mkdir -p "${1:?usage: manual.sh FOLDER}"
folder=$(realpath "$1")
cd "$(dirname "$0")/../.."

# Prints the paths from standard input, and the targets of the links in those that are pages.
with_targets() {
    while read -r file; do
        echo "$file"
        case $file in
        *.md) grep -oE '\]\([^):# ]+[)#]' "$file" | sed "s|^..|$(dirname "$file")/|; s|.\$||" ;;
        esac
    done | xargs -d '\n' realpath --canonicalize-existing --relative-to=. | sort -u
}

before=
files=$(find ./*.md docs deploy examples -type f ! -path '*/node_modules/*' ! -path '*/__pycache__/*' &&
    find client gossip node sim -name '*.md' ! -path '*/node_modules/*')
while [ "$files" != "$before" ]; do
    before=$files
    files=$(echo "$files" | with_targets)
done
echo "$files" | xargs -d '\n' cp -R --parents -t "$folder"
