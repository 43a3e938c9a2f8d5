#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Follows the deployment guide and then the security guide, with installed programs. Each machine has
# a network namespace and a home directory, and scp copies between those.
#
# In a "```console hosts" block, "HOST$ COMMAND" must exit with 0, unless its comment says otherwise.
# Any other line must be in its output. <!-- hosts: COMMAND --> causes what the page supposes.
set -u
self=$(realpath "$0")
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
guides=$PWD/docs/guide

if [ "${1:-}" != --inside ]; then
    need ip unshare nsenter
    isolate=(unshare --map-root-user --net --pid --fork --kill-child --mount-proc)
    if ! "${isolate[@]}" sh -c 'ip link add name b0 type bridge && ip link add type veth'; then
        echo 'namespaces with a bridge cannot be created here'
        exit 77
    fi
    make -s CFG=release cfg-install PREFIX="${TMPDIR:?}/usr" >/dev/null || exit 1
    exec "${isolate[@]}" "$self" --inside </dev/null
fi

export PATH=$TMPDIR/usr/bin:$PATH
output=$TMPDIR/output

stop() {
    echo "FAIL: $*"
    tail -n 12 "$output" "$TMPDIR"/10.*/log
    exit 1
}

machine_add() {
    local space=$TMPDIR/net-$1
    mkdir "$TMPDIR/$1" && touch "$space" &&
        unshare --net="$space" sh -ec "ip link add eth0 type veth peer name p$1 netns $$
            ip address add $1/24 dev eth0; ip link set eth0 up; ip link set lo up" &&
        ip link set "p$1" master switch up
}

lose() {
    ip link delete "p$1" && kill -KILL "$(<"$TMPDIR/$1/data/lock")" && rm -r "$TMPDIR/$1/data"
}

scp() { cp "$1" "$2" "$TMPDIR/${3/://}"; }

# on HOST COMMAND
on() {
    if [ "$1" = you ]; then
        eval "$2"
    else
        nsenter --net="$TMPDIR/net-$1" env -i -C "$TMPDIR/$1" PATH="$PATH" bash -c "$2"
    fi >"$output" 2>&1
}

# run HOST COMMAND
run() {
    local deadline=$((SECONDS + 120)) wanted=0 code
    [[ $2 =~ \#.*exit\ code\ ([0-9]+) ]] && wanted=${BASH_REMATCH[1]}
    while :; do
        on "$1" "$2"
        code=$?
        [ "$code" != "$wanted" ] || return 0
        [[ $2 == *'# repeat until'* && $SECONDS -lt $deadline ]] || stop "$1\$ $2: exit code $code"
        sleep 0.5
    done
}

printed() { grep -qF -- "$1" "$output" || stop "the output lacks: $1"; }

# steps PAGE [SECTION]
steps() {
    awk -v only="${2:-}" '
        sub(/^## /, "") { section = $0 }
        only && section != only { next }
        /^```/ { inside = $0 == "```console hosts"; next }
        sub(/^<!-- hosts: /, "") && sub(/ -->$/, "") { print "you$", $0 }
        inside { continues = sub(/\\$/, ""); printf "%s%s", $0, continues ? "" : "\n" }' "$guides/$1"
}

follow() {
    local lines line
    mapfile -t lines < <(steps "$1")
    for line in "${lines[@]}"; do
        if [[ $line =~ ^([a-z0-9.]+)\$\ (.*) ]]; then
            run "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"
        else
            printed "$line"
        fi
    done
}

ip link set lo up && ip link add switch address 02:00:00:00:00:01 up type bridge &&
    ip address add 10.0.0.9/24 dev switch && mkdir "$TMPDIR/you" && cd "$TMPDIR/you" || exit 1
for host in 10.0.0.{1..6}; do machine_add "$host" || exit 1; done

count=$(steps deploy.md 'Start a secure cluster' | grep -vc ' scp ')
((count > 0 && count <= 6)) || stop "a secure cluster takes $count commands"
follow deploy.md

# recover.md and change.md show these steps without secrets, and on one machine.
# starts NAME HOST [OPTION...]
starts() {
    run "$2" "quorate-node --name $1 --secrets $1 --data data --listen $2 --gossip $2 --http $2 \
        --join 10.0.0.1 ${*:3} 2>>log &"
}
run you 'lose 10.0.0.2'
run you 'quorate secrets secrets n2=10.0.0.4 && scp -r secrets/n2 10.0.0.4:'
starts n2 10.0.0.4 --replace n2
export QUORATE_ENDPOINTS=10.0.0.1,10.0.0.3,10.0.0.4
run you 'quorate cluster status    # repeat until it succeeds'
run you 'quorate verify --wait 1m && quorate get greeting --r all'
printed hello
starts n4 10.0.0.5
run you 'quorate cluster plan join n4    # repeat until it succeeds'
run you 'quorate cluster plan commit --wait'
run you 'quorate-members --format plain 10.0.0.1    # repeat until it succeeds'
[ "$(cut -f 1 "$output" | xargs)" = 'n1 n2 n3 n4' ] || stop 'wrong members after the replacement'
! grep -rlF "$(sed -n 2p secrets/ca/ca.key)" "$TMPDIR"/10.*/n? || stop "a node has the CA's key"

# The service's configuration is that of the running n1, apart from its paths.
awk '/^```/ { on = $0 == "```ini"; next } on' "$guides/deploy.md" |
    sed 's,/etc/quorate/,,; s,/var/lib/quorate,data,' >"$TMPDIR/10.0.0.1/node.conf"
run 10.0.0.1 'quorate-node --config node.conf --check'

follow monitor.md
if [ -n "${SCRAPE:-}" ]; then
    # shellcheck source=tests/release/prometheus.sh
    . "$guides/../../tests/release/prometheus.sh"
    exit
fi

follow secure.md
run you 'quorate -e 10.0.0.1 ping --tls-cert secrets/ca/shop.pem    # repeat until exit code 5'
printed revoked
run you 'quorate access check'

# Clients without the secrets: in plaintext, anonymous, and the admin of another cluster.
other=10.0.0.6
scp -r secrets/ca/ca.crt $other:
run $other "quorate secrets own n2=$other"
run $other 'quorate -e 10.0.0.1 get greeting    # exit code 7'
printed 'requires TLS'
run $other 'quorate -e 10.0.0.1 get greeting --tls-ca ca.crt    # exit code 7'
printed 'authentication required'
run $other 'quorate -e 10.0.0.1 get greeting --tls-ca ca.crt --secrets own/admin    # exit code 5'
run $other 'quorate-members 10.0.0.1    # exit code 5'
printed 'keys do not match'

# Nodes without them: with none, with those of another cluster, and with only the gossip key.
# refused WORDS OPTION...
refused() {
    run $other "quorate-node --name stranger --data data --listen $other --gossip $other \
        --join 10.0.0.1 --insecure yes --value-max 64K --log-segment 1M ${*:2} 2>log &"
    run $other "grep '$1' log    # repeat until it succeeds"
    run $other "kill \$(cat data/lock) && flock data/lock rm -r data"
    run $other "! grep 'topology: epoch' log"
}
refused 'gossip keys differ'
refused 'gossip keys differ' --secrets own/n2
scp -r secrets/ca/gossip.key $other:
refused 'does not use TLS' --gossip-key gossip.key
