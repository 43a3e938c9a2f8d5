#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# SeaweedFS keeps its directories in the Redis API (its store redis2), inside a network namespace.
# It uploads, lists, renames and deletes files while a node is killed, and loses none.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
need weed node unshare ip
[ "${1:-}" = --inside ] || exec unshare --map-root-user --net tests/release/redis_seaweedfs_test.sh --inside
ip link set lo up || exit 1
# shellcheck source=tests/lib/redis_nodes.sh
. tests/lib/redis_nodes.sh
client=$PWD/tests/release/redis_seaweedfs.js
cd "${TMPDIR:?}" || exit 1

printf '[redis2]\nenabled = true\naddress = "%s"\n' "${redis_urls[1]#*//}" >filer.toml
mkdir objects
# SeaweedFS also connects through sockets in /tmp, which are named by port and which the namespace does
# not isolate. The ports therefore differ from those of backup_s3_test.sh.
HOME=$TMPDIR AWS_EC2_METADATA_DISABLED=true weed server -dir objects -ip 127.0.0.1 -ip.bind 127.0.0.1 \
    -master.port 9334 -volume.port 8081 -filer.port 8889 \
    -filer -master.telemetry=false -master.volumeSizeLimitMB 64 -volume.max 30 >weed.log 2>&1 &
node_pids[8]=$!

timeout 400 node "$client" http://127.0.0.1:8889 "${node_pids[2]}" ||
    fail "SeaweedFS does not work: $(tail -n 5 weed.log)"
redis_says "${redis_urls[3]##*:}" 'EXISTS /new0/f1' 1
node_stop 1 3
[ "$failures" = 0 ]
