#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The end-to-end campaign: see README.md and --help. `make e2e` builds what it needs.
set -u
here=$(dirname "$0")
export PATH=$PATH:/usr/sbin PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1
# shellcheck source=tests/lib/need.sh
. "$here/../lib/need.sh"
need cc go node haproxy ip unshare nsenter
/usr/bin/python3 -c 'import boto3, redis' 2>/dev/null || {
    echo 'needs python3-boto3 and python3-redis (make deps-extra)'
    exit 77
}
exec /usr/bin/python3 "$here/campaign.py" "$@"
