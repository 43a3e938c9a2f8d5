#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The explorer listens only on 127.0.0.1, unless --bind says otherwise. With the options of the
# guide, it works as the first process of a container. The test has its own network namespace.
set -u
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need curl ip unshare
if [ "${1-}" != inside ]; then
    unshare --map-root-user --net --pid --fork true || exit 77
    exec unshare --map-root-user --net "$0" inside
fi
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=explore
cd "${TMPDIR:?}" || exit 1
ip link set lo up

# serve OPTION...: starts the server as process 1, and sets its outer process ID.
serve() {
    coproc unshare --pid --fork --kill-child "$sim" explore --port 7480 "$@"
    read -r url <&"${COPROC[0]}"
    [ "$url" = http://127.0.0.1:7480/ ] || fail "it printed '$url'"
    server=$(pgrep -P $!)
}

answers_at() {
    curl -fs --noproxy '*' -H 'Host: localhost:8000' -H 'Origin: http://localhost:8000' -d cluster \
        "http://$1:7480/run" | grep -q frames
}

serve
answers_at 127.0.0.1 || fail 'no answer on 127.0.0.1'
answers_at 127.0.0.2 && fail 'it listens on other addresses by default'
kill "$server" && wait
serve --bind 0.0.0.0
answers_at 127.0.0.2 || fail 'a published port would not reach it'
kill "$server" && wait

refused 2 'IPv4 address' -- --bind 127.0.0.1:80
refused 8 'cannot create' -- --export absent/site

exit $failed
