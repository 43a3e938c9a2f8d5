#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate secrets, the setting of that name, and the messages of a node that uses it.
# packaging/deploy_test.sh runs a whole cluster with them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
other_name=$PWD/deploy/container/quorate-secrets
cd "$TMPDIR" || exit 1
PATH=$QUORATE_BIN:$PATH

# changes FILES CODE ARGUMENT...: the command writes new contents to exactly these files.
changes() {
    local before changed
    before=$(cksum s/*/*)
    says "${@:2}"
    changed=$(cksum s/*/* | grep -vxF "$before" | cut -d ' ' -f 3 | xargs)
    [ "$changed" = "$1" ] || fail "${*:3} changes '$changed' instead of '$1'"
}

for wrong in n2 n2= =127.0.0.1 n2=127.0.0.1:7400 'n2=127.0.0.1,' 'n2=127.0.0.1 127.0.0.2' \
    n2=127.0.0.256 {ca,admin,n1,../n2}=127.0.0.1; do
    says 2 secrets s n1=127.0.0.1 "$wrong"
done
says 2 secrets s
says 2 secrets n1=127.0.0.1 n2=127.0.0.1
[ ! -e s ] || fail 'a refused command has written files'

says 0 secrets s n1=127.0.0.1 n2=127.0.0.1
[ -z "$(find s -perm /077 ! -name 'ca.cr?')" ] || fail 'other users can read a secret'
[ "$(echo s/*/{ca.key,admin.pem})" = 's/ca/ca.key s/admin/admin.pem' ] || fail 'a key was copied'
changes '' 0 secrets s
changes 's/admin/admin.pem s/n1/node.pem' 0 secrets s n1=127.0.0.1 admin
changes '' 2 secrets s/n1 n1=127.0.0.1
head -c 32 /dev/urandom | base64 >>s/ca/cluster.key
changes 's/n1/cluster.key s/n2/cluster.key' 0 secrets s
mv s/ca offline
changes '' 7 secrets s n3=127.0.0.1

"$other_name" shared shared-ca 127.0.0.1 >/dev/null || fail 'quorate-secrets fails'
[ "$(cd shared && echo *)" = 'admin.hash admin.pem ca.crl ca.crt cluster.key gossip.key node.pem' ] ||
    fail "quorate-secrets creates $(echo shared/*)"

says 0 cert revoke shared/admin.pem --dir shared-ca
says 0 secrets --shared shared-ca shared 127.0.0.1 127.0.0.2
has 'kept shared/node.pem, valid for 365 days'
has 'lacks the host 127.0.0.2'
has 'kept shared/ca.crl, which differs'

node_check() { out=$(quorate-node --data data --listen :0 --gossip :0 --check "$@" 2>&1); }
QUORATE_NODE_TLS=offered node_check --peer-proof no --tls-cert s/n2/node.pem --secrets s/n1
has 'tls = offered'
has 'tls-cert = s/n2/node.pem'
has 'tls-require-eku = yes'
[[ $out != *peer-proof* ]] || fail "secrets overrides an explicit default: $out"
for file in s/n1/*; do
    mv "$file" absent
    node_check --secrets s/n1 --bootstrap n1,n2,n3 && fail "a node would start without $file"
    has "$file"
    mv absent "$file"
done

for line in $'name =\xc2\xa0n1' $'bootstrap = n1\xc2\xa0# first' $'zone\xe2\x80\xaf= a'; do
    echo "$line" >pasted.conf
    node_check --config pasted.conf && fail "'$line' is accepted"
    has 'pasted.conf:1: the line has a no-break space'
done
echo $'name = n1 # a\xc2\xa0comment' >pasted.conf
node_check --config pasted.conf || fail "a comment is refused: $out"

founder=(--bootstrap 'n1,n2' --bootstrap-replicas 2 --bootstrap-shards 4)
login=(--secrets s/n1 --user admin --password-file password --timeout 30s)
cut -d : -f 2 s/admin/admin.login >password
echo 'secrets = s/n1' >n1.conf
start 1 --config n1.conf "${founder[@]}"
logged 1 'HTTP at https://' || fail 'the log gives an address that the node refuses'
says 3 --secrets s/admin cluster status
has 'no cluster yet'
[[ $out != *'see quorate cluster status'* ]] || fail "the status refers to itself: $out"
says 3 get key "${login[@]}" --timeout 2s
has 'no cluster yet'
for port in client http; do
    out=$(quorate-members --secrets s/admin "$(address 1 $port)" 2>&1)
    has 'not a gossip port'
done

start 2 --secrets s/n2 "${founder[@]}"
soon 0 cluster status --secrets s/admin
says 0 put key value "${login[@]}"
says 7 get key --secrets s/n1 --tls-cert s/n1/node.pem
kill -HUP "${supervisors[1]}"
await 'n1 reloads' logged 1 'reloaded the certificates'
! logged 1 'requires a restart' || fail 'a reload forgets what secrets implies'

rtt_is() {
    quorate-members --secrets s/admin "$(address 1 gossip)" |
        awk '$1 == "NAME" { end = index($0, "RTT") + 2 } $1 == "n2" { print substr($0, 1, end) }' |
        grep -E "$1\$"
}
await 'a live member has a round-trip time' rtt_is 'alive .*ms'
stop 2
await 'a stopped member has none' rtt_is 'stopped .* -'

# A node that has missed the last two steps of a key rotation can still read the refusal.
{ head -c 32 /dev/urandom | base64 && cat s/n1/gossip.key; } >s/n2/gossip.key
start 2 --secrets s/n2
await 'n2 names the cause' logged 2 'gossip keys differ'
stop 2
stop 1
[ "$failures" = 0 ]
