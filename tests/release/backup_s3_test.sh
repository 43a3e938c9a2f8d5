#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Backups in a real S3 server, SeaweedFS, inside a network namespace.
# shellcheck disable=SC2317
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need weed rclone unshare ip
[ "${1:-}" = --inside ] || exec unshare --map-root-user --net tests/release/backup_s3_test.sh --inside
ip link set lo up || exit 1
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
# shellcheck source=tests/lib/solo.sh
. tests/lib/solo.sh
# shellcheck source=tests/lib/backup.sh
. tests/lib/backup.sh
cd "${TMPDIR:?}" || exit 1

unset "${!AWS_@}" "${!RCLONE_@}"
export HOME=$TMPDIR AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL=http://127.0.0.1:8333
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret AWS_REGION=us-east-1
SAYS_SECONDS=200

s3() {
    rclone -q --s3-provider Other --s3-env-auth --s3-endpoint "$AWS_ENDPOINT_URL" --low-level-retries 1 "$@"
}

# The gateway is a process of its own, so that it can fail without losing acknowledged objects.
gateway_start() {
    local deadline=$((SECONDS + 120))
    weed s3 -ip.bind 127.0.0.1 -filer 127.0.0.1:8888 -config users.json >>weed.log 2>&1 &
    node_pids[7]=$!
    until s3 copyto users.json ":s3:vault/ready$SECONDS" 2>/dev/null; do
        ((SECONDS < deadline)) || {
            fail "the S3 server does not start: $(tail -n 5 weed.log)"
            exit 1
        }
        sleep 2
    done
}

has_objects() { # PREFIX COUNT
    (($(s3 lsf ":s3:vault/$1" | wc -l) >= $2))
}

echo '{"identities":[{"name":"test","actions":["Admin","Read","Write","List"],
    "credentials":[{"accessKey":"test","secretKey":"secret"}]}]}' >users.json
mkdir objects
weed server -dir objects -ip 127.0.0.1 -ip.bind 127.0.0.1 -filer -master.telemetry=false \
    -master.volumeSizeLimitMB 64 -volume.max 30 >>weed.log 2>&1 &
node_pids[8]=$!
solo_start one
export QUORATE_ENDPOINTS=$solo
random_records 16000 200 >records
soon 0 load records
gateway_start

# ---- an encrypted backup is killed, and then loses its server --------------------------------------

for key in right wrong; do
    head -c 32 /dev/urandom | base64 >$key.key
done
backup=('s3://vault/a b/c' --key-file right.key)
background backup "${backup[@]}" --file-size 1B
background_until has_objects 'a b/c' 2
background_end KILL
background backup "${backup[@]}" --file-size 1B
background_until has_objects 'a b/c' 6
kill -KILL "${node_pids[7]}"
background_end && fail "success without a server: $(cat background.log)"
says 8 backup verify "${backup[@]}"
gateway_start
says 0 backup "${backup[@]}" --format json
is_incremental
[[ $out =~ \"records\":([0-9]+) && ${BASH_REMATCH[1]} -lt 15000 ]] || fail "it starts again: $out"
says 0 backup verify "${backup[@]}" --against-cluster
restores_live "${backup[@]}"
says 7 backup "${backup[0]}" --key-file wrong.key
AWS_SECRET_ACCESS_KEY=wrong says 8 backup "${backup[@]}"
has SignatureDoesNotMatch
says 2 backup list s3://absent/x
says 2 backup list gs://vault/x

# ---- more objects than one page of a listing -------------------------------------------------------

says 0 backup many
"$QUORATE_BIN/../tests/system/client/backup_append_main" many 1100 '' || fail 'cannot append'
s3 copy --transfers 16 --exclude '.*' many :s3:vault/many
background backup s3://vault/many --follow --interval 100ms
background_until grep -q '^point' background.log
says 0 del key1
background_end KILL
says 0 backup s3://vault/many/
is_incremental
has 'point 110'
restores_live s3://vault/many
says 0 backup prune s3://vault/many --before 0s
has_objects many 2 && fail 'prune has left more than the base'

# ---- damage ----------------------------------------------------------------------------------------

s3 copy :s3:vault/many damaged
bit_flip damaged/* 5000
s3 copy --ignore-times damaged :s3:vault/many
says 8 backup verify s3://vault/many
says 0 backup s3://vault/many
has 'new base'
says 0 backup prune s3://vault/many --keep-daily 7 --before 0s
says 0 backup verify s3://vault/many
restores_live s3://vault/many

# ---- a second writer -------------------------------------------------------------------------------

background backup s3://vault/many --follow --interval 1h
background_until grep -q '^point' background.log
says 0 backup s3://vault/many
says 0 del key2
background_end TERM
[ $? = 7 ] || fail "a file of another writer was replaced: $(cat background.log)"
[ "$failures" = 0 ]
