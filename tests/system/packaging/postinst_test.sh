#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# An upgrade of the Debian package does not restart a node that could not start again. The script
# and the node are real; the service manager and the user accounts are stand-ins.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
if [ "${1:-}" != --inside ]; then
    need ip unshare
    unshare --map-root-user --net true || exit 77
    exec unshare --map-root-user --net tests/system/packaging/postinst_test.sh --inside
fi
ip link set lo up && ip address add 10.77.0.1/24 dev lo || exit 1
sed "s|/usr/bin/quorate-node|$TMPDIR/quorate-node|; s|/var/lib/quorate|$TMPDIR|g; s|^#DEBHELPER#|echo restarted|" \
    client/package/debian/quorate.postinst >"$TMPDIR/postinst"
cd "$TMPDIR" && mkdir bin || exit 1
printf '#!/bin/sh\n' >bin/adduser
printf '#!/bin/sh\ncat pid\n' >bin/systemctl
printf '#!/bin/sh\nshift 3\nexec "$@"\n' >bin/runuser
chmod +x bin/*

# configures CODE WORDS
configures() {
    out=$(PATH=$PWD/bin:$PATH sh postinst configure 1.2.0 2>&1)
    [ $? = "$1" ] || fail "the exit code is not $1: $out"
    has "$2"
}

install "$QUORATE_BIN/quorate-node" .
echo 0 >pid
configures 0 restarted
printf '%s\n' 'data = data' 'value-max = 64K' 'log-segment = 1M' 'insecure = yes' >node.conf
QUORATE_NODE_LISTEN=10.77.0.1 ./quorate-node --config node.conf --port-file n1.ports 2>n1.log &
echo $! >pid
trap 'kill "$(<pid)"; wait' EXIT
await_ports n1 $!
sed -i /insecure/d node.conf
configures 0 restarted # it already runs the installed program

install "$QUORATE_BIN/quorate-node" .
configures 1 'dpkg --configure quorate'
has 'insecure = yes'
[[ $out != *restarted* ]] || fail 'the node was restarted'
echo 'insecure = yes' >>node.conf
configures 0 restarted
[ "$failures" = 0 ]
