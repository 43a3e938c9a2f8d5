#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What is written in other languages than C and shell: linters find nothing, and types are right. If a
# program is missing, the other parts still run, and the check then counts as skipped (77).
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/check/files.sh
. tests/check/files.sh

bad=0 missing=''
chosen=$(all_files | only_chosen)

# part PROGRAM ENDINGS: whether a file with one of these endings needs checking, and the program is installed.
part() {
    grep -qE "\.($2)\$" <<<"$chosen" || return 1
    command -v "$1" >/dev/null && return
    missing+=" $1"
    return 1
}

# script_files ENDING
script_files() {
    all_files | grep "\.$1\$"
}

# A program that uses all types, in a folder with the package, and with as much of Node.js's own types
# as it wants.
check_types() {
    local folder code
    folder=$(mktemp -d) || return 1
    mkdir -p "$folder/node_modules/quorate/client" "$folder/node_modules/@types/node"
    cp package.json "$folder/node_modules/quorate/"
    cp -R client/node "$folder/node_modules/quorate/client/"
    cp tests/check/client_node.ts "$folder/"
    cat >"$folder/node_modules/@types/node/index.d.ts" <<'END'
declare class Buffer extends Uint8Array {
    toString(encoding?: string): string;
}
END
    tsc --noEmit --strict --target es2020 --module commonjs --moduleResolution node \
        "$folder/client_node.ts" | sed "s|^.*client_node\.ts|tests/check/client_node.ts|"
    code=${PIPESTATUS[0]}
    rm -r "$folder"
    return "$code"
}

# Debian's eslint looks for its parts where only Debian's Node.js does by itself.
if part eslint js; then
    script_files js | xargs -d '\n' env NODE_PATH=/usr/share/nodejs \
        eslint --env browser --format unix --no-eslintrc --config tests/check/eslint.json || bad=1
fi
if part tsc 'ts|json'; then
    check_types || bad=1
fi
if part flake8 py; then
    script_files py | xargs -d '\n' flake8 --max-line-length 100 || bad=1
fi
if part gofmt go; then
    script_files go | grep -v '/gossip_member\.go$' | xargs -d '\n' gofmt -d | grep . && bad=1
fi
if part checkstyle java; then
    script_files java | xargs -d '\n' checkstyle -c tests/check/checkstyle.xml || bad=1
fi
if part mypy 'py|pyi'; then
    MYPYPATH=client/python mypy --strict --cache-dir build/mypy --no-error-summary \
        client/python/quorate examples/python client/python/setup.py \
        tests/model/deferred.py || bad=1
fi

[ $bad = 0 ] || exit 1
[ -z "$missing" ] || { echo "not installed:$missing (make deps-extra)" && exit 77; }
