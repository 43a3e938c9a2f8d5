#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Packets to the peer port of n3 are dropped. Although the cluster is idle, n3 finds out that it is
# cut off. It still accepts writes at W=1, the others stay ready, and n3 returns by itself.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
need curl
net_begin 3 a

quorate() { net_in a "${QUORATE_BIN:?}/quorate" -e 10.77.0.3:7400 "$@"; }
readyz() { net_in a curl -si --noproxy '*' -m 10 "http://10.77.0.$1:7403/readyz" | grep "$2"; }

for n in 1 2 3; do
    net_node $n --http "10.77.0.$n:7403"
done
net_wait 'cluster init' 60 quorate cluster init --nodes 3 --shards 8 --if-absent
net_wait 'a write' 60 quorate put --w all first value
net_wait 'equal replicas' 60 quorate verify

for n in 1 2; do
    net_drop $n to 10.77.0.3 ipproto tcp dport 7402 || exit 1
done
began=$SECONDS
net_wait 'the verdict' 60 readyz 3 '^Quorate-Avoid: cut-off'
echo "note: n3 was cut off after $((SECONDS - began)) s"
readyz 3 '^HTTP/1.1 503' && readyz 1 '^HTTP/1.1 200' && readyz 2 '^HTTP/1.1 200' || exit 1
net_wait 'a write at W=1' 20 quorate put --w 1 second value
QUORATE_DISCOVER=no quorate put --if-absent third value 2>&1 | grep 'gets no answers' || exit 1
for n in {1..8}; do
    quorate -e 10.77.0.1:7400 -e 10.77.0.2:7400 put "key$n" value --timeout 20s || exit 1
done

net_heal 1 2
net_wait 'the return of n3' 60 readyz 3 '^HTTP/1.1 200'
