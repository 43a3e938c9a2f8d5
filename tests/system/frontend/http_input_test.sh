#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The conditions of RFC 9110, with plain and signed contexts, and the amount in a counter's body.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
cd "${TMPDIR:?}" || exit 1

(umask 077 && head -c 32 /dev/urandom | base64 >key)
solo_start one --http 127.0.0.1:0 --cluster-key key
soon 0 -e "$solo" cluster status
http=$(sed -n 's/^http=//p' one.ports)

# answers STATUS [OPTION...]: requests $path, and sets `out` to the body and `tag` to any ETag.
answers() {
    local status etag
    : >body
    read -r status etag < <(curl -s -m 60 -u root:open-sesame -o body \
        -w '%{http_code} %header{etag}' "${@:2}" "$http$path")
    out=$(<body) tag=${etag:-${tag:-}}
    [ "$status" = "$1" ] || fail "$path ${*:2}: $status instead of $1: $out"
}
put() { answers "$1" -X PUT -d 7 -H "${@:2}"; }

conditions() {
    local old
    path="$1?timeout=30s"
    answers 404 -H 'If-Match: "abc"'
    put 204 'If-None-Match: "abc"'
    old=$tag
    put 412 "If-None-Match: $tag"
    put 412 "If-None-Match: \"abc\", W/$tag"
    put 412 'If-Match: "abc"'
    put 400 'If-Match: ""' # the Go client of 0.6 sends this for a missing context
    has INVALID
    put 412 "If-Match: W/$tag"
    has 'weak tag'
    put 400 "If-Match: $tag, *"
    put 400 'If-Match: "abc'
    put 204 "If-Match: \"a,b\", $tag"
    put 204 "If-Match: $old, $tag"
    put 204 "If-Match: $tag,$old"
    put 412 "If-Match: $old, $old"
    put 204 "If-None-Match: $old"
    put 204 "If-Match: $tag" -H 'If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT'
    answers 200 -H "If-Match: $tag"
    answers 412 -H "If-Match: $old" -H 'Accept: application/json'
    [[ $out == PRECONDITION* ]] || fail "the body of 412: $out"
    answers 304 -H "If-None-Match: $old, W/$tag"
    answers 304 -H 'If-None-Match: *' -H 'If-Match: *'
    answers 200 -H "If-None-Match: $old"
    [ "$out" = 7 ] || fail "the value is $out"
    answers 204 -X DELETE -H "If-Match: $old, $tag"
    put 412 "If-Match: $old, $tag"
}
conditions /kv/b/plain
conditions /counters/b/typed
export QUORATE_ENDPOINTS=$solo
"$QUORATE_BIN/quorate" user add root --timeout 30s <<<open-sesame >/dev/null
says 0 user grant root admin --all
export QUORATE_USER=root QUORATE_PASSWORD=open-sesame
says 0 access on --timeout 30s
says 0 access seal
conditions /kv/b/signed

n=0
while read -r total query body; do
    path="/counters/c/$((n += 1))?timeout=30s$query"
    if [ "$total" = none ]; then
        answers 400 -d "$body"
        path=${path%\?*} answers 404
    else
        answers 200 -d "$body"
        [ "$out" = "$total" ] || fail "$query with '$body' adds $out"
    fi
done <<'END'
-5 & -5
5 & +5
5 & note=x&add=5
-5 & {"add": -5}
-5 & {"decrement": 5}
5 &add=5 5
1 & {}
1 & 0.6.0
3 &add=3 hello
none &add=1 5
2 &add=1&add=2
5 & "5"
none & 1.5
none & 99999999999999999999
none & {"add": null}
none & add=five
2500 & {"order": 17, "amount": 2500}
1 &add=1 {"order": 17, "amount": 2500}
1 &add=1 {"amount": 19.99, "order": 17}
2 &add=2 amount=9.99&currency=
none &add=1 {"amount": 2500}
none & amount=9.99&currency=EUR
END
path='/counters/c/multipart?timeout=30s'
answers 400 -F add=five
answers 200 -F note=x -F add=5
[ "$out" = 5 ] || fail "a multipart form with add=5 adds $out"
path+='&add=1' answers 200 -F amount=9.99 -F currency=EUR
[ "$out" = 6 ] || fail "?add=1 with a multipart form takes 5 to $out"
path=/counters/c/1
answers 200
before=$tag
answers 200 -d 1
answers 200 -H "If-None-Match: $before"
[ "$failures" = 0 ]
