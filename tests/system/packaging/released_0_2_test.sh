#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What release 0.2 (b1c87e17) left behind still works: its data directories, closed cleanly and
# killed, and its dump.
#
# Four nodes wrote the data, through a join, a doubling of the shards and a clock compaction. It
# has plain keys, siblings, a conditional write, Redis types, a DynamoDB table with an index, and a
# user. `killed` also has writes that n3 never saw.
set -u
cd "$(dirname "$0")/../../.." || exit 1
release=$PWD/tests/released/b1c87e17
# shellcheck source=tests/lib/released_data.sh
. tests/lib/released_data.sh

for state in clean killed; do
    directories_open
    QUORATE_PASSWORD='a long password' says 0 ping --user ada
    says 7 access check
    has 'ada: the password was hashed at a lower scrypt cost'
    cluster_delete 1 2 3 4
done

state=dump
cluster_create 16
says 0 load "$release/dump.jsonl"
values_are_there
[ "$failures" = 0 ]
