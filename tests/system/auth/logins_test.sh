#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What each port does before a client has authenticated, and what the audit trail records.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need curl python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1

# audited PATTERN: the log has exactly one such line.
audited() {
    [ "$(grep -cE -- " info audit: $1\$" n1.log)" = 1 ] ||
        fail "not one line '$1' in: $(grep audit: n1.log | tail -n 4)"
}

# status WANTED PATH [OPTION...]
status() {
    local wanted=$1 path=$2 got
    shift 2
    got=$(curl -s -m 60 -o body -w '%{http_code}' "$@" "http://$http$path")
    [ "$got" = "$wanted" ] || fail "$path $*: $got instead of $wanted: $(cat body)"
}

node_start 1 "$QUORATE_BIN/quorate-node" --http 127.0.0.1:0 --redis 127.0.0.1:0
node_ready 1 || exit 1
export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
http=$(sed -n 's/^http=//p' ports1) redis=$(sed -n 's/^redis=//p' ports1)
from='from=127\.0\.0\.1:[0-9]+'

# ---- changes -------------------------------------------------------------------------------------

"$QUORATE_BIN/quorate" cluster init --nodes 1 --replicas 1 --shards 16 --admin root \
    <<<open-sesame >/dev/null || exit 1
export QUORATE_USER=root QUORATE_PASSWORD=open-sesame
says 0 access on
says 0 user add 'a"b' --no-password
says 0 user add ada --no-password
says 2 user grant ada admin ''
says 2 user grant ada read people --prefix ''
says 0 user grant ada read,write people --prefix a:
says 0 user grant ada write --all
says 1 user revoke ada read people
has 'ada has write on all buckets; read,write on people with prefix a:'
says 0 user key ada
read -r id secret token < <(awk '{ printf "%s ", $NF }' <<<"$out")
says 0 bucket set people --conflict lww --w all
says 7 cluster plan abort
status 200 / -u root:open-sesame -H 'X-Amz-Target: DynamoDB_20120810.CreateTable' -d '{
    "TableName":"links","AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"}],
    "KeySchema":[{"AttributeName":"k","KeyType":"HASH"}],"BillingMode":"PAY_PER_REQUEST"}'

by="user=\"root\" port=client $from"
audited "user=\"\" port=client $from result=OK action=\"cluster init\" nodes=1 shards=16 replicas=1"
audited "$by result=OK action=\"access on\""
audited "$by result=OK action=\"user add\" name=\"a\\\\x22b\""
audited "$by result=OK action=\"user grant\" name=\"ada\" rights=read,write bucket=\"people\" prefix=\"a:\""
audited "$by result=NOT_FOUND action=\"user revoke\" name=\"ada\" rights=read bucket=\"people\""
audited "$by result=OK action=\"user key\" name=\"ada\" id=\"$id\""
audited "$by result=OK action=\"bucket set\" bucket=\"people\" conflict=lww w=all"
audited "$by result=PRECONDITION action=\"cluster plan abort\""
audited "user=\"root\" port=http $from result=OK action=\".*CreateTable\" bucket=\".table.links\""

# ---- refusals ------------------------------------------------------------------------------------

bearer=(-H "Authorization: Bearer $token")
status 403 "/kv/\$redis.0/pin?add=0" -X POST "${bearer[@]}"
audited "user=\"ada\" port=http $from result=DENIED reason=\"add: ada .* read .*\""
status 400 / "${bearer[@]}" -H 'X-Amz-Target: DynamoDB_20120810.Scan' -d '{"TableName":"links"}'
audited "user=\"ada\" port=http $from result=DENIED reason=\"ada .* read .*table.links.*\""
status 401 /metrics -H "Authorization: Bearer $id.hunter2"
audited "user=\"\" port=http $from result=LOGIN_FAILED reason=\"wrong bearer token.*\""
audited "user=\"\" port=http $from result=DENIED reason=.*"
status 400 / -H 'X-Amz-Target: DynamoDB_20120810.ListTables' -d '{}'
audited "user=\"\" port=http $from result=LOGIN_FAILED reason=\"MissingAuth.*\""
QUORATE_USER='' says 7 get k
grep -qE "audit: user=\"\" port=client $from result=DENIED" n1.log || fail 'a denied get is not logged'
QUORATE_PASSWORD=hunter2 says 7 get k
grep -qE "audit: $by result=LOGIN_FAILED" n1.log || fail 'a wrong password is not logged'
status 401 /metrics -u hunter2:root
audited "user=\"\" port=http $from result=LOGIN_FAILED reason=\"wrong name or password\""
status 401 /metrics -u ada:hunter2
audited "user=\"ada\" port=http $from result=LOGIN_FAILED reason=\"wrong name or password\""
status 403 /kv/people/a:1 "${bearer[@]}" -H 'Origin: https://example.com' -d v
audited "user=\"ada\" port=http $from result=DENIED reason=\"a web page of another origin .*\""
status 403 /healthz -H 'Host: example.com'
audited "user=\"\" port=http $from result=DENIED reason=\"unknown host name.*\""

# ---- large requests, and a full queue of logins --------------------------------------------------

head -c 300000 /dev/zero >large
status 204 /kv/people/a:1 -u root:open-sesame -T large
status 204 /kv/people/a:2 "${bearer[@]}" -T - <large
python3 "$root/tests/system/auth/logins_use.py" "$QUORATE_ENDPOINTS" "$http" "$redis" ||
    fail 'logins_use.py'
[ "$(grep -cE "user=\"\" port=client $from result=DENIED" n1.log)" = 2 ] || # one is the get above
    fail 'a large request without a login is not logged'
grep -qE "port=redis $from result=DENIED" n1.log || fail 'NOAUTH is not logged'
grep -qE "user=\"root\" port=redis $from result=LOGIN_FAILED" n1.log || fail 'AUTH is not logged'

node_stop 1
grep -F -e open-sesame -e hunter2 -e "$secret" n1.log && fail 'the log has a secret'
[ "$failures" = 0 ]
