#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Locations and ages that mean something else in other backup tools, a file that cannot be read,
# and the commands of the systemd unit.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
unit=$PWD/deploy/systemd/quorate-backup.service
cd "${TMPDIR:?}" || exit 1
solo_start one
export QUORATE_ENDPOINTS=$solo
soon 0 put greeting hello

for location in vault:quorate s3:vault 10.0.0.1:backups; do
    says 2 backup $location
    has "./$location for a new directory"
    [ ! -e $location ] || fail "$location was created"
done
for location in ./vault:quorate vault:quorate 2027-01-05T10:00; do
    says 0 backup $location
done

for age in 2w 6mo 1y 6min; do
    says 0 backup prune vault:quorate --before $age
    [ "$out" = '0 files removed, with 0 of 2 restore points' ] || fail "--before $age: $out"
done
# An earlier point of the same day may be the last one before a loss.
says 0 backup prune vault:quorate --keep-daily 30
has 'with 0 of 2 restore points'

# Even root cannot read a directory as a file.
says 0 backup old
says 0 backup old --full
rm -f old/0000000001.base.zst
mkdir old/0000000001.base.zst
touch old/0000000001.base.zst/entry-that-gives-the-directory-a-size
says 8 backup list old
has 'point 2 '
says 0 restore old --to copy
says 0 backup prune old --keep-daily 2 --before 0s
has '0000000001.base.zst: keeping this file'
rm -f old/0000000002.base.zst
ln -s "$TMPDIR/a-disk-that-is-not-mounted" old/0000000002.base.zst
says 8 backup old
has 'its cluster and key cannot be checked'
says 0 backup old --full
rm -r old/0000000001.base.zst
says 0 backup prune old --before 0s
says 0 backup verify old

# unit_run CODE KEEP: runs the ExecStart lines until one fails.
unit_run() {
    out=$(BACKUP_LOCATION=files BACKUP_METRICS=backup.prom BACKUP_OPTIONS='' BACKUP_KEEP=$2 bash -ec "$(
        sed -e ':a' -e '/\\$/{N;s/\\\n//;ba}' "$unit" |
            sed -n "s/\\$\\$/$/g; s|/usr/bin|$QUORATE_BIN|g; s/^ExecStart=//p"
    )" 2>&1)
    [ $? = "$1" ] || fail "the unit does not exit with $1: $out"
}

unit_run 0 '--keep-daily 7 --keep-weekly 4'
has '1 intact restore points'
unit_run 2 --wrong
has '2 intact restore points'
# After a loss, the recovery needs an earlier point of the same day.
unit_run 0 "$(sed -n 's/^Environment="BACKUP_KEEP=\(.*\)"$/\1/p' "$unit")"
has '3 intact restore points'
kill "${node_pids[@]}"
wait
unit_run 5 '--keep-daily 7'
grep -q '^Restart=on-failure' "$unit" || fail 'the unit is not retried'
grep '^RestartPreventExitStatus=.*5' "$unit" && fail 'the unit is not retried while no node listens'
[ "$failures" = 0 ]
