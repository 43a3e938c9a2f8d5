#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Every client keeps the failure contract of client/failures.md: see contract/cases.txt.
# CONTRACT_ONLY='partition outage' selects some of the faults in contract/faults.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || {
    echo 'there is no Python 3.11'
    exit 77
}
# shellcheck source=tests/lib/go.sh
. tests/lib/go.sh

folder=$PWD/tests/system/client/contract
if command -v go >/dev/null; then
    (cd examples/go && go_with_flags build -o "$TMPDIR/adapter" "$folder/adapter.go") || exit 1
fi
export PYTHONPATH=$PWD/client/python PYTHONDONTWRITEBYTECODE=1 PATH=$PATH:/usr/sbin
isolate=(unshare --net --mount)
[ "$(id -u)" = 0 ] || isolate+=(--map-root-user)
if "${isolate[@]}" sh -c 'ip link add type bridge && ip link add type veth' 2>/dev/null; then
    exec "${isolate[@]}" python3 "$folder/run.py" --isolated
fi
exec python3 "$folder/run.py"
