#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Backups in S3 with KMS encryption, lifecycle rules and restrictive policies, which
# tests/lib/s3_server.py imitates. backup_s3_test.sh uses a real server.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need rclone python3
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/backup.sh
. tests/lib/backup.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1

rules() { printf '%s\n' "$@" >rules; }

rules kms
python3 "$root/tests/lib/s3_server.py" port rules >requests 2>&1 &
node_pids[8]=$!
solo_start one
soon 0 -e "$solo" put greeting hello
until [ -s port ]; do sleep 0.05; done
unset "${!AWS_@}" "${!RCLONE_@}"
AWS_ENDPOINT_URL=http://127.0.0.1:$(cat port)
export QUORATE_ENDPOINTS=$solo HOME=$TMPDIR AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL no_proxy='*'
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret RCLONE_LOW_LEVEL_RETRIES=1
vault=s3://vault/daily/q

# ---- KMS, an empty segment and the region of a profile ----------------------------------------------

mkdir .aws
printf '[default]\nregion = us-west-2\n[profile work]\nregion=eu-north-1\n[profile other]\nregion = x\n' >.aws/config
AWS_PROFILE=work says 0 backup s3://vault/daily//q
is_incremental
grep -v /eu-north-1/ requests && fail 'requests are signed for another region'
says 0 put second value
RCLONE_S3_UPLOAD_CUTOFF=0 says 0 backup $vault --full
has 'point 2 '
grep -q uploadId requests || fail 'there was no multipart upload'
says 2 backup s3://vault/a/../q

# ---- an old generation is archived ------------------------------------------------------------------

rules kms 'archived 0000000001'
: >requests
restores_live $vault
grep 0000000001 requests && fail 'the restore has read another generation'
says 8 backup verify $vault
has '0000000001.base.zst: rclone: '
has GLACIER
has '1 intact restore points'
grep damaged requests && fail 'an archived file is marked as corrupt'

# ---- the newest generation may not be read ----------------------------------------------------------

rules 'archived 0000000001' 'denied 0000000002'
says 8 restore $vault --to nothing
has Forbidden
says 8 backup $vault
has 'its cluster and key cannot be checked'
says 0 backup $vault --full
says 0 backup prune $vault --keep-daily 7 --before 0s
has 'keeping this file'
has '0 files removed'
rules 'archived 0000000001' locked
says 8 backup prune $vault --before 0s
has AccessDenied
rules 'archived 0000000001' 'denied 0000000002'
says 0 backup prune $vault --keep-daily 1 --before 0s
has '2 files removed'

# ---- the store fails ----------------------------------------------------------------------------------

rules lost-reply
says 0 backup $vault
has 'point 4 '
background backup $vault --follow
background_until grep -q '^point' background.log
rules unavailable
says 0 put during outage
background_until grep -q '503.*retrying$' background.log
rules
background_until grep -q '^point.*: 1 record' background.log
background_end TERM || fail "the backup does not end well: $(cat background.log)"
# Debian 12's rclone cannot use these credentials. Newer ones fail too, because the token is missing.
AWS_ACCESS_KEY_ID='' AWS_CONTAINER_CREDENTIALS_FULL_URI=$AWS_ENDPOINT_URL/vault/credentials \
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=$TMPDIR/token says 8 backup list $vault
[[ $(rclone version) != 'rclone v1.60'* ]] || has 'too old for EKS Pod Identity'
rules down
says 8 backup list $vault
has ExpiredToken
[ "$failures" = 0 ]
