#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Python client on three real nodes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || {
    echo 'there is no Python 3.11'
    exit 77
}
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh

export PYTHONPATH=$PWD/client/python PYTHONDONTWRITEBYTECODE=1

# runs NAME ARGUMENT...: a program of this folder.
runs() {
    local name=$1
    shift
    echo "== $name"
    python3 "tests/system/client/client_python_$name.py" "$@" || fail "$name ends with $?"
}

for n in 1 2 3; do
    node_start $n "$QUORATE_BIN/quorate-node"
done
nodes_found 16
runs cases
# The loser of these siblings outlives the winner.
says 0 put -b outlived k loser --w all
says 0 put -b outlived k winner --ttl 1h --w all
says 0 bucket set outlived --conflict lww
runs use
[ -z "${PLAIN:-}" ] || exit $((failures > 0))
for library in gevent eventlet; do
    if /usr/bin/python3 -c "import $library" 2>/dev/null; then
        PATH=/usr/bin:$PATH runs $library
    else
        echo "skipped: python3-$library is not installed, so the client is not tested under it"
    fi
done

runs shorten "$("$QUORATE_BIN/../tests/system/free_port_main")" "${node_pids[3]}"
[ "$failures" = 0 ]
