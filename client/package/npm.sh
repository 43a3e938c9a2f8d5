#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# npm.sh FOLDER: writes the npm package of the Node.js client to FOLDER and prints its file name.
# npm always takes the README beside package.json, so the package is staged with the client's.
set -eu
folder=$(realpath "${1:?usage: npm.sh FOLDER}")
cd "$(dirname "$0")/../.."
stage=$(mktemp -d)
trap 'rm -r "$stage"' EXIT
mkdir -p "$folder"
cp -R --parents package.json LICENSE client/node "$stage"
cp -R examples/node "$stage/client/node/example"
# Links that leave the package lead to this release in the repository.
root=$(node -p 'const p = require("./package.json"); p.repository + "/blob/v" + p.version')
sed "s#](\.\./\.\./#]($root/#g; s#](\.\./#]($root/client/#g" client/node/README.md |
    tee "$stage/client/node/README.md" | sed 's#](index\.d\.ts#](client/node/index.d.ts#g' >"$stage/README.md"
npm pack --silent --pack-destination "$folder" "$stage"
