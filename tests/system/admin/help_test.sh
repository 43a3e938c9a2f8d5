#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Every --help fits 80 columns, lists all options, and starts with examples that work as printed.
# They use the default ports, so the test has its own network namespace. The examples that need much
# CPU time run only with QUORATE_SCALE=full, which tests/release/help_examples_test.sh sets.
set -u
if [ -z "${HELP_INSIDE:-}" ]; then
    unshare -n ip link set lo up 2>/dev/null || {
        echo 'ip is not installed, or no network namespace can be made here'
        exit 77
    }
    HELP_INSIDE=1 exec unshare -n "$0"
fi
ip link set lo up && ip address add 10.0.0.1/24 dev lo || exit 1
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
PATH=${QUORATE_BIN:?}:$PATH
mapfile -t commands < <(
    sed -n '/ commands\[\] = {/,/^};/s/^    {"\([a-z -]*\)",.*/quorate \1/p' client/quorate_main.c
    quorate-sim --help | sed -n 's/^  \([a-z]\+\) .*/quorate-sim \1/p'
)
[[ ${commands[*]} == *'quorate ping'*'quorate-sim check'* ]] || fail "commands: ${commands[*]}"
# A scenario keeps its released words in a pipe, and has the standard terms on a terminal.
story=tests/scenario/quorum/guests.txt
[ "$(quorate-sim story $story)" = "$(<$story)" ] || fail 'a piped scenario differs from its file'
out=$(script -qec "quorate-sim story $story" /dev/null </dev/null)
has ' (fallback)'
cd "${TMPDIR:?}" || exit 1
export QUORATE_PASSWORD=a-long-password
declare -A is_checked=(['quorate access']=1) # its example locks out the others, so it comes last
pids=()
trap 'kill -KILL "${pids[@]}" 2>/dev/null; wait 2>/dev/null' EXIT

# start NAME HOST [OPTION...]
start() {
    quorate-node --data "$1" --name "$1" --listen "$2" --gossip "$2" --gossip-profile local \
        "${@:3}" 2>"$1.log" &
    pids+=($!)
}

# keeps_running EXAMPLE CONDITION...: the example runs until the condition holds.
keeps_running() {
    local deadline=$((SECONDS + 60))
    : >output
    bash -c "exec $1" >output 2>&1 </dev/null &
    until "${@:2}" >/dev/null 2>&1; do
        if ((SECONDS > deadline)) || ! kill -0 $!; then
            fail "$1: $(<output)"
            break
        fi
        sleep 0.1
    done
    kill $!
    wait $!
}

run_example() {
    local input=''
    case $1 in
    'quorate-node --dev'*) keeps_running "$1" quorate put k v -e 127.0.0.1:7400 ;;
    quorate-node*) keeps_running "$1" quorate-members --secrets s/admin --wait 2 10.0.0.1:7401 ;;
    quorate-members*--watch*) keeps_running "$1" grep n3 output ;;
    'quorate watch'*) keeps_running "$1" grep user:1 output ;;
    'quorate-sim explore'*) keeps_running "$1" grep http:// output ;;
    *)
        [[ ${QUORATE_SCALE:-} = full || ! $1 =~ quorate(-sim\ (cluster|check|gossip|reproduce)|\ (bench|demo|user|access)) ]] || return
        [[ $1 != *forecast* ]] || says 0 bench a --keys 100 --rate 200 --duration 1 # it needs a load
        [[ $1 != 'quorate user'* ]] || input=$QUORATE_PASSWORD
        timeout 200 bash -o pipefail -c "$1" >output 2>&1 <<<"$input" ||
            fail "$1: exit code $?: $(tail -n 5 output)"
        ;;
    esac
}

check_layout() {
    local option
    [ "$(wc -L <help)" -le 80 ] || fail "$1: the help is wider than 80 columns"
    [ -z "$(tail -c 1 help)" ] || fail "$1: the help lacks its final newline"
    ! grep -n ' $' help || fail "$1: a line ends with a space"
    out=$(<help)
    [[ $out != *$'\nCommands:'* ]] || return
    for option in $($1 --usage | grep -oE -- '--[a-z-]+'); do
        [[ $out =~ [\ ,]\ ${option}[[:space:]=,] ]] || fail "$1: the help omits $option"
    done
    [[ $out != *'  --'[rw]=* ]] || fail "$1: --r or --w has no short form"
    [ "$(sed -n '/^Options:/,/^$/p' help | grep -cE '^ {2,6}-')" -le 12 ] ||
        fail "$1: more than 12 options come first"
}

# check COMMAND...: checks the help of each command once.
check() {
    local command example examples
    for command; do
        [ -z "${is_checked[$command]:-}" ] || continue
        is_checked[$command]=1
        $command --help >help || fail "$command --help failed"
        check_layout "$command"
        mapfile -t examples < <(awk '!/^  / { on = NR < 10 && /^Examples:/; next }
                                     on { print substr($0, 3) }' help)
        [[ ${#examples[@]} == [12] ]] || fail "$command: ${#examples[@]} examples"
        for example in "${examples[@]}"; do
            [[ $example == *"$command"* ]] || fail "$command: not its example: $example"
            run_example "$example"
        done
    done
}

says 0 secrets s n1=10.0.0.1 n2=10.0.0.2
start seed 10.0.0.1 --secrets s/n1
cp -r s/n2 .
printf '%s\n' 'data = data' {listen,gossip}' = 10.0.0.2' 'join = 10.0.0.1' >node.conf
check quorate-node
rm -r n2
for n in 1 2 3; do
    start n$n 127.0.0.$n --join 127.0.0.1:7401
done
quorate-members --all --wait 3 127.0.0.1:7401 >/dev/null || fail 'the nodes did not meet'
check 'quorate cluster init'
soon 0 cluster status
says 0 put user:1 Ann --timeout 30s
printf 'id,email\n1,ann@example.org\n' >users.csv
# Later examples use what these leave.
check 'quorate '{put,get,expire,dump,load,backup,restore} quorate 'quorate '{counter,set,hash,bucket,cluster}
is_checked['quorate cluster plan']=1
check "${commands[@]}"
start n4 127.0.0.4 --join 127.0.0.1:7401
quorate-members --wait 4 127.0.0.{1..4}:7401 >/dev/null || fail 'n4 did not meet the others'
SOON_HAS=n4 soon 0 cluster status
# The examples fail while epochs differ, so every node must have heard that n4 has the topology.
deadline=$((SECONDS + 60))
for n in 1 2 3 4; do
    until [[ $(quorate-members -f json 127.0.0.$n:7401) == *'"epoch_min":1,'* ]]; do
        ((SECONDS < deadline)) || { fail "n$n sees a member without the topology"; exit 1; }
        sleep 0.1
    done
done
is_checked=()
check quorate-members quorate-sim 'quorate cluster plan' 'quorate access'
[ "$failures" = 0 ]
