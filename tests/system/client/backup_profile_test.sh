#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The region of an AWS profile is read as botocore reads it. A script in the place of rclone records the
# region that it is given, so nothing is sent. tests/release/backup_policies_test.sh checks the signatures.
set -u
cd "${TMPDIR:?}" || exit 1
mkdir bin
printf '#!/bin/sh\nprintenv RCLONE_S3_REGION >region\nexit 1\n' >bin/rclone
chmod +x bin/rclone

# expect REGION LINES
expect() {
    printf '[default]\nregion = other\n[profile work]\n%b\n' "$2" >config
    echo 'rclone did not run' >region
    env -u AWS_REGION -u AWS_DEFAULT_REGION PATH="$PWD/bin:$PATH" AWS_CONFIG_FILE=config AWS_PROFILE=work \
        AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL=http://127.0.0.1:1 \
        "${QUORATE_BIN:?}/quorate" backup list s3://vault/q >out 2>&1
    [ "$(cat region)" = "$1" ] && return
    echo "FAIL: '$2' gives '$(cat region)', not '$1': $(cat out)"
    exit 1
}

expect eu-west-1 'region=eu-west-1'
expect eu-west-1 '  output = json\n\n# a comment\n  region = eu-west-1'
expect eu-west-1 'REGION = eu-west-1'
expect eu-west-1 '\tRegion: eu-west-1\r'
expect eu-west-1 's3 =\n  region = nested\nregion = eu-west-1'
expect '' 'sso_region = a\nregions = b\n; region = c'
