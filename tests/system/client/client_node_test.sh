#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The client in Node.js, installed by npm as people install it: the cases that all clients share;
# its example; and writes while nodes are killed and stopped.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/links.sh
. tests/lib/links.sh
need node npm git
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/shorten.sh
. tests/lib/shorten.sh

# install_into FOLDER PACKAGE: without npm's registry.
install_into() {
    mkdir -p "$TMPDIR/$1"
    npm install --offline --no-audit --no-fund --prefix "$TMPDIR/$1" "$2"
}

# What is tested is packed from here; the repository must do as well, with what is committed.
install_client() {
    local packed repository=$PWD
    packed=$(client/package/npm.sh "$TMPDIR") &&
        install_into app "$TMPDIR/$packed" &&
        links_work "$TMPDIR/app/node_modules/quorate/README.md" &&
        links_work "$TMPDIR/app/node_modules/quorate/client/node/README.md" || return 1
    [ -e .git ] || return 0
    # npm takes half a minute for the whole repository, so only `make release-check` uses that.
    if [ "${THOROUGH:-}" != yes ]; then
        repository=$TMPDIR/repository
        git init -q "$repository" &&
            git archive HEAD ':(glob)*' client/node | tar x -C "$repository" &&
            git -C "$repository" add . &&
            git -C "$repository" -c user.name=test -c user.email=test@example.com commit -qm test ||
            return 1
    fi
    install_into other "git+file://$repository" && node -e "require('$TMPDIR/other/node_modules/quorate')"
}

# acknowledged_more COUNT: waits until so many more writes were acknowledged.
acknowledged_more() {
    local until=$(($(cat "$TMPDIR/count") + $1))
    while [ "$(cat "$TMPDIR/count")" -lt "$until" ]; do
        kill -0 "$load" 2>/dev/null || return 1
        sleep 0.05
    done
}

install_client >"$TMPDIR/npm.log" 2>&1 || {
    cat "$TMPDIR/npm.log"
    exit 1
}
export NODE_PATH=$TMPDIR/app/node_modules
grep -qx '# quorate for Node.js' "$NODE_PATH/quorate/README.md" || fail "not the client's README"

for n in 1 2 3; do
    node_start $n "$QUORATE_BIN/quorate-node"
done
nodes_found 16
node tests/system/client/client_node_cases.js || fail 'the cases'
node tests/system/client/client_node_mistakes.js || fail 'programming mistakes'
node tests/system/client/client_node_lookup.js || fail 'the probe of a name'
# The loser of these siblings outlives the winner.
says 0 put -b outlived k loser --w all
says 0 put -b outlived k winner --ttl 1h --w all
says 0 bucket set outlived --conflict lww
node tests/system/client/client_node_watch.js || fail 'the change feed'

# All examples of the README, as one program, twice.
sed -n '/^```js$/,/^```$/{/^```/!p}' client/node/README.md >"$TMPDIR/app/hello.mjs"
for n in 1 2; do
    [ "$(node "$TMPDIR/app/hello.mjs")" = "hello"$'\n'"uploading with fencing number $n"$'\ntea 2\nred' ] ||
        fail 'the examples of client/node/README.md'
done
[ -z "${PLAIN:-}" ] || exit $((failures > 0))

echo 0 >"$TMPDIR/count"
node tests/system/client/client_node_load.js "$TMPDIR/count" &
load=$!
for victim in 1 2 3; do
    acknowledged_more 300
    kill -KILL "${node_pids[victim]}"
    wait "${node_pids[victim]}" 2>/dev/null
    acknowledged_more 300
    node_start $victim "$QUORATE_BIN/quorate-node"
    node_ready $victim
    acknowledged_more 300
    kill -STOP "${node_pids[victim]}"
    acknowledged_more 300
    kill -CONT "${node_pids[victim]}"
done
kill "$load"
wait "$load" || fail 'a promise was broken'

# keys_agree STATE: the keys of a bucket are those that the command line lists.
keys_agree() {
    local program="const { Client } = require('quorate');
        (async () => {
            for await (const key of new Client().bucket('puts').keys())
                console.log(key);
        })();"
    node -e "$program" >"$TMPDIR/keys" || fail "keys, $1"
    timeout 60 "$QUORATE_BIN/quorate" keys -b puts | cmp - "$TMPDIR/keys" || fail "keys, $1"
}

keys_agree 'all nodes well'
kill -STOP "${node_pids[3]}"
for key in 1-1 2-2 3-3; do
    says 0 del -b puts $key --timeout 20s
done
says 0 put -b puts new value --timeout 20s
keys_agree 'one hangs'
kill -CONT "${node_pids[3]}"
keys_agree 'it is back, and behind'
grep -qx -e 1-1 -e 2-2 -e 3-3 "$TMPDIR/keys" && fail 'keys that were deleted'
grep -qx new "$TMPDIR/keys" || fail 'a new key is missing'

shorten_check node examples/node/shorten.js
[ "$failures" = 0 ]
