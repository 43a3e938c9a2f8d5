# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# What the tests of backups share. says.sh and nodes.sh must be sourced first.
# shellcheck disable=SC2154

quorate=$QUORATE_BIN/quorate
restores=0

# background ARGUMENT...: starts quorate, with its output in background.log.
background() {
    : >background.log
    "$quorate" "$@" >>background.log 2>&1 &
    node_pids[9]=$!
}

# background_until COMMAND...: waits for a condition, and ends the test if the process ends first.
background_until() {
    until "$@"; do
        kill -0 "${node_pids[9]}" 2>/dev/null || {
            fail "the process ended before $*: $(cat background.log)"
            exit 1
        }
        sleep 0.02
    done
}

# background_end [SIGNAL]: returns the exit code.
background_end() {
    local pid=${node_pids[9]}
    node_pids[9]=
    [ $# = 0 ] || kill "-$1" "$pid" 2>/dev/null
    wait "$pid" 2>/dev/null
}

# bit_flip FILE OFFSET
bit_flip() {
    local byte
    byte=$(od -An -tu1 -j "$2" -N 1 "$1")
    chmod u+w "$1"
    printf '%b' "\\x$(printf %02x $((byte ^ 1)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

# random_records COUNT SIZE
random_records() {
    head -c $(($1 * $2 * 3 / 4)) /dev/urandom | base64 -w "$2" | awk '{ print "key" NR "\t" $0 }'
}

bucket_contents() {
    "$quorate" dump --format tsv "$@" 2>/dev/null | LC_ALL=C sort
}

# restore_copy DIR [OPTION...]: restores the default bucket into a new bucket of the solo cluster,
# and writes its contents to the file `restored`.
restore_copy() {
    says 0 -e "$solo" restore "$@" --to "copy$((++restores))"
    bucket_contents -e "$solo" -b "copy$restores" >restored
}

# restores_live DIR [OPTION...]: the restored default bucket equals the live one.
restores_live() {
    restore_copy "$@"
    bucket_contents -b default | cmp -s - restored || fail "restore $* differs from the cluster"
}

is_incremental() {
    [[ $out != *'new base'* && $out != *'copied in full'* ]] || fail "not incremental: $out"
}
