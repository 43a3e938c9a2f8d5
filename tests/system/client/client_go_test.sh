#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Go client: go vet, and its tests under the race detector. The Go shortener, built outside the
# checkout from a git URL, must lose no acknowledged link while each node is killed in turn.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need go git curl
# shellcheck source=tests/lib/five_nodes.sh
. tests/lib/five_nodes.sh
# shellcheck source=tests/lib/go.sh
. tests/lib/go.sh

# Follows the client's README, with a repository of the working tree's files.
build_outside() (
    set -e
    export GIT_CONFIG_GLOBAL=$TMPDIR/gitconfig
    git config --global url."file://$TMPDIR/quorate".insteadOf https://quorate.example/quorate
    git config --global protocol.allow never
    git config --global protocol.file.allow always
    mkdir -p "$TMPDIR/quorate" "$TMPDIR/app/readme"
    cp -R --parents client/go "$TMPDIR/quorate"
    cp examples/go/shorten.go "$TMPDIR/app"
    awk '/^```/ { inside = $0 == "```go"; next } inside' client/go/README.md |
        sed "s/127.0.0.1:7402/${node_webs[1]}/" >"$TMPDIR/app/readme/main.go"
    cd "$TMPDIR/quorate"
    git init -q
    git add .
    git -c user.name=test -c user.email=test@example.com commit -qm test
    cd ../app
    go mod init shorten
    go get quorate.example/quorate.git/client/go
    go_with_flags build -o .. ./...
)

# Appends "NAME URL" to the file links for each acknowledged link, until the file stop exists.
post_links() {
    local i=0 name
    until [ -e "$TMPDIR/stop" ]; do
        i=$((i + 1))
        name=$(curl -sf -d "https://example.com/$i" "$shortener/") &&
            echo "$name https://example.com/$i" >>"$TMPDIR/links"
    done
}

await_more_links() {
    local wanted=$(($(wc -l <"$TMPDIR/links") + 15)) deadline=$((SECONDS + 60))
    until [ "$(wc -l <"$TMPDIR/links")" -ge $wanted ]; do
        ((SECONDS < deadline)) || { fail "no progress: $(tail "$TMPDIR/shortener.log")" && exit 1; }
        sleep 0.1
    done
}

(cd client/go && go_with_flags test -vet=off -c -o "$TMPDIR/client.test") || exit 1

(cd "$TMPDIR" && "$QUORATE_BIN/quorate" cert init && "$QUORATE_BIN/quorate" cert node n 127.0.0.1) || exit 1
five_settings=(--tls offered --tls-ca "$TMPDIR/ca.crt" --tls-cert "$TMPDIR/n.pem")
five_begin
endpoints=$(IFS=, && echo "${node_webs[*]}")
if [ -n "${PLAIN:-}" ]; then # only the tests with real nodes, which have long timeouts
    names=$(grep -oP '^func \KTest\w+' client/go/cluster_test.go | paste -sd '|')
    QUORATE_TEST_HTTP=$endpoints "$TMPDIR/client.test" -test.run "$names" && [ "$failures" = 0 ]
    exit
fi
QUORATE_TEST_HTTP=$endpoints "$TMPDIR/client.test" || fail 'the tests of the client'
(cd client/go && go_with_flags vet) && (cd examples/go && go_with_flags vet) || exit 1

build_outside
[ -x "$TMPDIR/shorten" ] || exit 1
[ "$("$TMPDIR/readme" && "$TMPDIR/readme")" = $'[]\n["book"]' ] || fail 'the example of the README'
shortener_start "$endpoints" "$TMPDIR/shorten"
[ "$(statuses "$shortener/missing")" = 404 ] || fail 'a missing link'
[ "$(statuses -d nowhere "$shortener/")" = 400 ] || fail 'an invalid URL'

: >"$TMPDIR/links"
post_links &
poster=$!
node_pids+=("$poster")
for n in 1 2 3 4 5; do
    await_more_links
    five_kill $n
    await_more_links
    five_start $n
    soon 0 cluster status
done
touch "$TMPDIR/stop"
wait "$poster"
unset 'node_pids[-1]'
sed "s|\(.*\) .*|-o /dev/null $shortener\1|" "$TMPDIR/links" | xargs curl -s -w '%{redirect_url}\n' |
    diff - <(cut -d ' ' -f 2 "$TMPDIR/links") || fail 'acknowledged links were lost'
echo "note: $(wc -l <"$TMPDIR/links") links were acknowledged during five kills"
read -r name _ <"$TMPDIR/links"
[ "$(curl -s "$shortener$name/visits")" = 1 ] || fail 'the count of visits'

export QUORATE_PASSWORD=only-for-this-test
"$QUORATE_BIN/quorate" user add root <<<"$QUORATE_PASSWORD"
says 0 user grant root admin --all
"$QUORATE_BIN/quorate" user add app <<<"$QUORATE_PASSWORD"
says 0 user grant app read,write app
says 0 user key app --format json
token=$(sed -n 's/.*"token":"\([^"]*\)".*/\1/p' <<<"$out")
soon 0 access on --user root
QUORATE_TEST_HTTPS=$endpoints QUORATE_TEST_CA=$TMPDIR/ca.crt QUORATE_TEST_TOKEN=$token \
    "$TMPDIR/client.test" -test.run Secure || fail 'TLS and users'
says 0 access off --user root

five_outage
shortener_check_outage Go
[ "$failures" = 0 ]
