#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Backups: new bases after damage, encryption, metrics, prune, and the comparison with the cluster.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/backup.sh
. tests/lib/backup.sh
cd "${TMPDIR:?}" || exit 1

solo_start one
export QUORATE_ENDPOINTS=$solo
random_records 200 1000 >records
soon 0 load records

# ---- generations -----------------------------------------------------------------------------------

says 0 backup b
says 0 backup b --metrics-file metrics
is_incremental
grep -q '^quorate_backup_complete_timestamp_seconds{backup="b"} [1-9]' metrics || fail "$(cat metrics)"
bit_flip b/0000000001.base.zst 5000
says 8 backup verify b
says 8 backup list b --metrics-file metrics
grep -q '} 0.000$' metrics || fail "a damaged point counts: $(cat metrics)"
bit_flip b/0000000001.base.zst 5000 # as if a copy had replaced the file
says 0 backup verify b
says 0 backup list b
bit_flip b/0000000001.base.zst 5000
says 8 backup verify b
says 8 backup prune b --keep-daily 1 --before 0s
says 0 backup b
has 'new base'
restores_live b

says 0 backup b --full
says 2 backup prune b --before 2999-01-01T00:00:00Z
says 0 backup prune b --keep-daily 1 --before 0s --dry-run
has 'keep point 4'
[ -e b/0000000002.zst ] || fail 'a dry run has removed a file'
says 0 backup prune b --before 0s
[ "$(ls b)" = 0000000004.base.zst ] || fail "after prune: $(ls b)"

background backup b --follow --interval 100ms
background_until grep -q '^point' background.log
rm -f b/0000000004.base.zst
background_until grep -q 'new base' background.log
background_end TERM || fail "--follow: $(cat background.log)"
says 0 backup prune b --before 0s
restores_live b

# ---- backups and verifications during prunes -------------------------------------------------------

: >pruning
while [ -e pruning ]; do
    "$quorate" backup prune b --before 0s || exit
done >background.log 2>&1 &
node_pids[9]=$!
for _ in {1..20}; do
    says 0 backup b
    is_incremental
    says 0 backup verify b --against-cluster
done
rm pruning
background_end || fail "prune: $(tail -n 3 background.log)"

# ---- encryption ------------------------------------------------------------------------------------

for key in right wrong; do
    head -c 32 /dev/urandom | base64 >$key.key
done
says 7 backup b --key-file right.key
says 0 backup e --key-file right.key
says 0 del key1
says 0 backup e --key-file right.key
grep -q deleted e/* && fail 'a file has plain text'
for option in --key-file=wrong.key --no-color; do
    says 7 backup e --full "$option"
    says 7 backup verify e "$option"
    says 7 backup prune e --before 0s "$option"
    says 7 restore e --to refused "$option"
done
[ "$(echo e/* | wc -w)$(bucket_contents -b refused)" = 2 ] || fail "a wrong key has written: $(ls e)"
cat wrong.key right.key >both.key
says 0 backup prune e --before 0s --key-file both.key
restores_live e --key-file wrong.key

# ---- against the cluster ---------------------------------------------------------------------------

says 0 put -b last twins one
says 0 put -b last twins two
says 0 bucket set last --conflict lww
says 0 backup c
says 0 del key2
says 0 put key3 other --blind overwrite
says 0 put fresh value
says 0 backup verify c --against-cluster
has '3 changed since, 0 different'
says 0 backup c
"$QUORATE_BIN/../tests/system/client/backup_append_main" c 1 '{"deleted":{"bucket":"default","key":"key4"}}
{"bucket":"default","key":"key5","value":"stale"}
{"bucket":"default","key":"ghost","value":"undone"}
' || fail 'cannot append a wrong point'
says 0 backup verify c
says 8 backup verify c --against-cluster
has 'default/key4 is missing from the backup'
has 'default/key5 has another value'
has 'default/ghost is missing from the cluster'
has '3 different'

# ---- the backup permission reveals no secret that could write --------------------------------------

says 0 user add root --no-password
says 0 user grant root admin --all
says 0 user key root
echo secret | "$quorate" user add vault >/dev/null || fail 'user add'
says 2 user grant vault backup default
says 0 user grant vault backup --all
says 0 access on
QUORATE_PASSWORD=secret says 7 --user vault backup c
has 'unencrypted API secrets'
[ "$failures" = 0 ]
