#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate-sim story as its users meet it: stories come out as they stand in their files; a trace
# tells more and changes nothing; mistakes name line and word.
set -u
root=$PWD
# shellcheck source=tests/lib/refused.sh
. tests/lib/refused.sh
study=story
work=${TMPDIR:?}
cd "$work" || exit 1

for story in siblings worked-example change-join; do
    "$sim" story "$root"/tests/scenario/*/"$story.txt" >out || fail "$story"
    cmp out "$root"/tests/scenario/*/"$story.txt" || fail "$story comes out otherwise"
done
"$sim" story - <"$root/tests/scenario/kv/siblings.txt" | cmp - "$root/tests/scenario/kv/siblings.txt" ||
    fail 'standard input'

# Plain commands get their results, and the output is a scenario that comes out unchanged.
printf 'cluster\nput key=k value=red\n# prose\nget key=k' | "$sim" story - >plain || fail 'plain commands'
[ "$(grep -A2 '^get' plain)" = $'get key=k\n----\nn1a:1=red (2 answered, all the same)' ] || fail "$(cat plain)"
"$sim" story plain | cmp - plain || fail 'the results of plain commands are no scenario'

# What is told besides begins with blanks and a time.
told='^ +[0-9]+\.[0-9]{3}  (n[0-9]|  ) '
"$sim" story --trace "$root/tests/scenario/kv/siblings.txt" >out || fail --trace
grep -vE "$told" out | cmp - "$root/tests/scenario/kv/siblings.txt" || fail 'a trace changes the story'
grep -E "$told" out | grep -q 'n2  apply from n1, .*key k' || fail 'a trace without messages'

# wrong TEXT WORD...: the story's second command.
wrong() {
    local text=$1
    shift
    printf 'cluster\n----\n\n%b\n----\n' "$text" >wrong.txt
    refused 2 'wrong.txt: line 4: ' "$@" -- wrong.txt
}
wrong 'frob n1' frob
wrong 'put key=k colour=red' colour=red
wrong 'stop n4' n4
wrong 'put key=k timeout=90s' timeout=90s
wrong 'load via=n7 count=3' n7
wrong "put key=k value=$(printf '%0500d' 0)" 'at most'
printf 'cluster\n----\n\npause n1\nput via=n1 key=k value=red\n----\n' >paused.txt
refused 2 'n1 does not answer' -- paused.txt
{ printf 'cluster\n----\n' && for i in {1..30}; do printf '\nstop n1\nstart n1\n----\n'; done; } >lives.txt
refused 2 '26 starts' -- lives.txt
printf 'cluster\npass 1.5s\n' >fraction.txt
refused 2 1500ms -- fraction.txt
printf 'cluster\nput value=a%%20b encoded\nput value="%%20"\nget\n' | "$sim" story - >out
grep -qF 'n1a:1=a b n1a:2=\"%20\" ' out || fail "only encoded values are decoded: $(cat out)"
for bad in nodes=0 shards=3 replicas=0; do
    echo "cluster $bad" >cluster.txt
    refused 2 'line 1' -- cluster.txt
done
refused 2 'name a scenario' --
refused 2 '/nowhere: cannot be read: No such file' -- /nowhere

exit $failed
