#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The files of `make release-files`: each package is installed outside the checkout, and runs the first
# example of its README or manual page. deb_root_test.sh installs the server's package with apt.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need dh dpkg-buildpackage scdoc npm ip actionlint

fail() {
    echo "$*"
    exit 1
}

# example LANGUAGE <PAGE
example() { awk -v start="\`\`\`$1" 'on && /^```/ { exit } on; $0 == start { on = 1 }'; }

if [ "${1:-}" != --inside ]; then
    actionlint .github/workflows/*.yml || fail 'actionlint rejects a workflow'
    version=$(sed -n 's/^  "version": "\(.*\)",$/\1/p' package.json)
    (umask 077 && client/package/release.sh "$version" "${TMPDIR:?}/my files") || fail 'no files'
    # The examples use fixed ports.
    exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc tests/release/files_test.sh --inside
fi

sed -n '/^# EXAMPLE/,$p' client/man/libquorate.3.scd | example '' >"$TMPDIR/example.c"
files="$TMPDIR/my files" root=$TMPDIR/root
{ cd "$files" && sha256sum --check SHA256SUMS && [ "$(wc -l <SHA256SUMS)" = 5 ]; } || fail 'wrong checksums'
cd "$TMPDIR" && ip link set lo up || exit 1
for package in "$files"/*.deb; do
    dpkg-deb -x "$package" "$root" || fail "$package cannot be unpacked"
done
PATH=$root/usr/bin:$PATH

{ example demo <"$root/usr/share/doc/quorate/README.md" | quorate demo >demo.log 2>&1 && grep -q blue demo.log; } ||
    fail "the README's demo: $(cat demo.log)"

quorate-node --dev --listen 127.0.0.1:7411 2>node.log &
quorate-node --dev --listen 127.0.0.1:7400 --gossip 127.0.0.1:0 --http 127.0.0.1:0 --redis 127.0.0.1:0 2>>node.log &
for port in 7411 7400; do
    until quorate -e 127.0.0.1:$port ping &>/dev/null; do
        ((SECONDS < 600)) || fail "no node: $(cat node.log)"
        sleep 0.1
    done
done

library=$(dirname "$root"/usr/lib/*/libquorate.so)
{ gcc example.c -I"$root/usr/include" -L"$library" -lquorate -o example && LD_LIBRARY_PATH=$library ./example &&
    [ "$(quorate -e 127.0.0.1:7400 get -b users ada)" = countess ]; } || fail 'the C example'

{ /usr/bin/python3 -m venv venv && venv/bin/pip install -q --no-index "$files"/*.whl; } || fail 'the wheel does not install'
[ "$(cat venv/lib/*/site-packages/quorate-*/METADATA | example python | venv/bin/python)" = countess ] || fail 'the Python example'

{ mkdir application && cd application && echo '{}' >package.json &&
    npm install --silent --offline --no-audit "$files"/*.tgz; } || fail 'the npm package does not install'
example js <node_modules/quorate/README.md >hello.mjs
[ "$(QUORATE_ENDPOINTS=127.0.0.1:7411 node hello.mjs)" = hello ] || fail 'the Node.js example'
