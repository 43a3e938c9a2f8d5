#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Backups in MinIO, inside a network namespace. `backup --follow` outlasts the server's outages.
# shellcheck disable=SC2317
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need minio rclone unshare ip
[ "${1:-}" = --inside ] || exec unshare --map-root-user --net tests/release/backup_minio_test.sh --inside
ip link set lo up || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/backup.sh
. tests/lib/backup.sh
cd "${TMPDIR:?}" || exit 1

unset "${!AWS_@}" "${!RCLONE_@}"
export HOME=$TMPDIR AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL=http://127.0.0.1:9000
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=long-secret AWS_REGION=us-east-1
export RCLONE_TIMEOUT=5s RCLONE_RETRIES=1 RCLONE_LOW_LEVEL_RETRIES=2
SAYS_SECONDS=200

s3() {
    rclone -q --s3-provider Other --s3-env-auth --s3-endpoint "$AWS_ENDPOINT_URL" "$@"
}

minio_start() {
    local deadline=$((SECONDS + 120))
    MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=test MINIO_ROOT_PASSWORD=long-secret \
        minio server --address 127.0.0.1:9000 objects >>minio.log 2>&1 &
    node_pids[7]=$!
    until s3 mkdir :s3:vault 2>/dev/null; do
        ((SECONDS < deadline)) || {
            fail "MinIO does not start: $(tail -n 5 minio.log)"
            exit 1
        }
        sleep 1
    done
}

# outage SIGNAL KEY: the key is written while the server is away.
outage() {
    : >background.log
    kill "-$1" "${node_pids[7]}"
    says 0 put "$2" value
    background_until grep -q 'retrying$' background.log
    cat background.log
}

has_caught_up() {
    background_until grep -q '^point.*: 1 record' background.log
    ! grep 'new base' background.log || fail 'an outage has ended the generation'
    restores_live s3://vault/k
}

solo_start one
export QUORATE_ENDPOINTS=$solo
random_records 2000 200 >records
soon 0 load records
solo_start copies
minio_start

background backup s3://vault/k --follow
background_until grep -q '^point' background.log
outage KILL killed
minio_start
has_caught_up
outage STOP paused
kill -CONT "${node_pids[7]}"
has_caught_up

# A signal ends the wait, and a new process waits from its start.
outage KILL interrupted
background_end TERM && fail 'success although the last point was not stored'
says 8 backup s3://vault/k
background backup s3://vault/k --follow
background_until grep -q 'retrying$' background.log
minio_start
has_caught_up
background_end TERM || fail "the backup does not end well: $(cat background.log)"

says 0 backup prune s3://vault/k --before 0s
says 0 backup verify s3://vault/k
restores_live s3://vault/k

# Waiting would not fix these.
AWS_SECRET_ACCESS_KEY=wrong says 8 backup s3://vault/k --follow
has SignatureDoesNotMatch
AWS_ENDPOINT_URL=https://127.0.0.1:9000 says 8 backup s3://vault/k --follow
says 2 backup s3://absent/k --follow

s3 copyto records :s3:vault/file
for _ in first second; do
    says 8 backup s3://vault/file
    has 'listing does not show'
done
[ "$failures" = 0 ]
