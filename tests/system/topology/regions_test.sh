#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cluster without regions gains one. With the first region stopped, the second serves `local`
# requests through every client. The status, a plan and the status page describe the regions.
set -u
export QUORATE_NODE_STEP_ASIDE=no # a busy machine must not change routes or add warnings
cd "$(dirname "$0")/../../.." || exit 1
node_count=5
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/agents.sh
. tests/lib/agents.sh
need curl redis-cli python3 node
unset QUORATE_REGION

# prints TEXT COMMAND...: the command's output contains the text.
prints() {
    out=$(timeout 60 "${@:2}" 2>&1)
    has "$1"
}

dynamo() {
    prints "$1" curl -sS "http://$http/" -H "X-Amz-Target: DynamoDB_20120810.$2" -d "$3"
}

for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
nodes_found 4
says 0 put old value
node_start 4 "$QUORATE_BIN/quorate-node" --region us
node_start 5 "$QUORATE_BIN/quorate-node" --region us --http 127.0.0.1:0 --redis 127.0.0.1:0
node_ready 4 5 || exit 1
http=$(sed -n 's/^http=//p' "$TMPDIR/ports5")
redis=$(sed -n 's/^redis=.*://p' "$TMPDIR/ports5")
us=127.0.0.1:${node_clients[4]}

soon 0 cluster plan join n4
has 'n4 will own nothing until the step copies gives region us a count'
soon 0 cluster plan join n5
says 2 cluster plan copies eu=3,us=3
has 'us=3 requires that many nodes in region us'
says 0 cluster plan copies eu=3,us=2
has 'region  us: 2 replicas instead of 0'
has 'losing eu stops requests at quorum and each, conditional writes, bucket changes and plans'
has 'until its nodes return or are replaced'
has 'losing us stops its local requests and all writes at level each'
soon 0 cluster plan commit --wait
SOON_HAS='region  us: 2 replicas, 2 of 2 members up; to eu *ms, lag 0 writes' soon 0 cluster status
has 'region  eu (home): 3 replicas, 3 of 3 members up'
says 0 cluster status --format json
has '"name":"us","replicas":2,"members":2,"loss_stops_quorum":false'
prints '"name":"eu","replicas":3,"members":3,"loss_stops_quorum":true' curl -sS "http://$http/cluster.json"
prints '"region":"us","lag":' "$QUORATE_BIN/quorate-members" -f json "127.0.0.1:${node_gossips[5]}"

# coordinators PATTERN LANGUAGE...: of the local reads of these clients.
coordinators() {
    local language key
    for language in "${@:2}"; do
        for key in {1..30}; do
            agent_says "$language" "$1" where "$key" || break
        done
    done
}
QUORATE_REGION=us agents_start "127.0.0.1:${node_clients[1]}"
coordinators 'n[45]' "${languages[@]}"
QUORATE_REGION=asia agents_start "$us"
coordinators 'INVALID*region*' "${languages[@]}"
agents_start "$us"
coordinators 'n[45]' "${languages[@]:1}"
agents_stop

says 2 get old --r each
says 2 get old --region asia
has "no member of the cluster is in the client's region"
says 2 keys --r local
says 0 put both value --w each --explain
has 'w 4, pw 0 of 5 replicas'
dynamo '"TableName":"items"' CreateTable '{"TableName":"items","BillingMode":"PAY_PER_REQUEST",
    "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
    "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]}'
dynamo '{}' PutItem '{"TableName":"items","Item":{"id":{"S":"one"}}}'
says 0 bucket set --default -c local
has 'w         local'
says 0 verify --wait 60s

# The endpoints are all in eu, and the client still asks us.
QUORATE_REGION=us says 0 get old --explain
[[ $out == *'coordinated by n'[45]* ]] || fail "another region has coordinated: $out"

kill -STOP "${node_pids[@]:1:3}"
export QUORATE_ENDPOINTS=$us
says 0 get both
says 0 put cli value --region us
says 0 del old
prints value curl -sS "http://$http/kv/default/cli?r=local"
prints OK redis-cli -p "$redis" set text value
prints 2 redis-cli -p "$redis" hset hash a 1 b 2
prints 3 redis-cli -p "$redis" hincrby hash b 1
prints 1 redis-cli -p "$redis" expire text 1000
prints hash redis-cli -p "$redis" keys '*'
prints 2 redis-cli -p "$redis" del text hash
dynamo '"one"' GetItem '{"TableName":"items","Key":{"id":{"S":"one"}}}'
PYTHONPATH=client/python prints "b'value'" python3 -Bc 'import quorate
client = quorate.Client()
client.put("python", "value", w="local")
print(client.get("python", r="local").value)'
prints value node -e 'const client = new (require("./client/node").Client)();
client.put("node", "value", {w: "local"}).then(() => client.get("node", {r: "local"}))
    .then((entry) => console.log(String(entry.value)))'
SOON_HAS='to eu no link, lag [1-9]' soon 3 cluster status

kill -CONT "${node_pids[@]:1:3}"
soon 0 verify --wait 60s
says 1 get old --region eu
says 0 get python --region eu
exit $((failures > 0))
