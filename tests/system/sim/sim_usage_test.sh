#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What the commands of quorate-sim share: units, the terminal's width, and the limit on threads.
set -u
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=cluster
cd "${TMPDIR:?}" || exit 1

# figures ARGUMENT...: the rows without their recorded options.
figures() {
    "$sim" "$@" --repetitions 1 --format csv | cut -d, -f1-37
}

# same COMMAND BARE WITH-UNITS
same() {
    # shellcheck disable=SC2086
    if ! figures $1 $2 >bare.csv || [ ! -s bare.csv ] || ! figures $1 $3 | cmp -s - bare.csv; then fail "$1 $3 differs from $2"; fi
}

small='cluster -s static -n 3 -S 4 --keys 100 --rate 200 --theta 0 --probes 2'
same "$small" '--seconds 1.5 --warm-up 0.1 --timeout 1100 --disk-us 500 --service-us 30 --t 1,2 --hedge 2 --drift 500 --read-share 0.5 --kill 3@0.5..1 --client-leg 0.1ms' \
    '--seconds 1500ms --warm-up 100ms --timeout 1.1s --disk-us 0.5ms --service-us 30us --t 1ms,2000us --hedge 2ms --drift 0.5s --read-share 50% --kill 3@500ms..1s --client-leg 100us'
same 'placement loss staleness --trials 100 -s static' '--outage 0.4 --t 1,1000 --p 0.999' '--outage 40% --t 1ms,1s --p 99.9%'
same 'conflicts --strategy lww -S 4 --rate 2' '--partition 6 --clock-skew -60k --remove-share 0.1' '--partition 0.1m --clock-skew -1m --remove-share 10%'
"$sim" check --seeds 1 --show --hours 30m --limit 2m --min-sensitivity 50% >out || fail 'check refuses units'
refused 2 milliseconds -- --timeout 5%
refused 2 percentage -- --read-share 1s
refused 2 whole -- --timeout 500us
refused 2 --nodes -- --nodes 3s

# The bounded scheme admits no key beyond its bound.
[ "$(figures placement --scheme bounded -n 10 --vnodes 1 --replicas 1 --keys 100 --theta 0 --bound 1.1,1.2,1.5 |
    awk -F, '$21 == "keys" && $22 == "all" && $23 == "peak/average" { printf "%s ", $26 }')" = '1.1 1.2 1.5 ' ] || fail 'the bound is exceeded'

# A narrow terminal gets every figure that a pipe gets, within its width.
printf '%s\n' 'nodes 3' 'shards 4' 'keys 50' 'rate 100' 'seconds 1' 'compare r=1, r=2 step-aside' >script.txt
python3 - "$sim" "$small" <<'PYTHON' || fail 'tables on a terminal'
import collections, os, pty, re, subprocess, sys

for command in ("placement --scheme static,ring,static-balanced --theta 0,0.99,1.2 --keys 1k --repetitions 2",
                f"{sys.argv[2]} -r 1,2 -w 1,2 --repetitions 2", "cluster --script script.txt",
                "conflicts -S 4 --keys 5 --rate 5 --seconds 8 --partition 0,5 --repetitions 2",
                "gossip -n 4,5 --loss 0 --pause 5 --gossip-timing probe-interval=500ms,1s --repetitions 2"):
    words = [sys.argv[1], *command.split(), "--no-color"]
    ours, theirs = pty.openpty()
    subprocess.run(["stty", "cols", "80"], stdin=theirs, check=True)
    child, text = subprocess.Popen(words, stdout=theirs), b""
    os.close(theirs)
    try:
        while part := os.read(ours, 65536):
            text += part
    except OSError:
        pass
    assert child.wait() == 0
    narrow, wide = (collections.Counter(re.findall(r"\d+\.\d+", one)) for one in (text.decode(), subprocess.check_output(words).decode()))
    assert max(map(len, text.decode().splitlines())) <= 80 and not wide - narrow and "…" not in text.decode(), text.decode()
PYTHON

# One of these repetitions fits into the memory limit, and eight do not. Sanitizers cannot start under the limit.
if (ulimit -d 400000 && "$sim" --version) >/dev/null 2>&1; then
    (ulimit -d 400000 && "$sim" cluster -s static -n 3 --keys 1k --value-bytes 10k --theta 0 --rate 100 --probes 0 \
        --repetitions 8 --threads 8 >out) || fail 'many threads run out of memory'
fi

exit $failed
