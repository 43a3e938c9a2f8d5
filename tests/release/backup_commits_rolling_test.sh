#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Twenty restore points under transfers, twelve of them during a rolling restart.
POINTS=8 ROLLS=1 exec "$(dirname "$0")/../system/client/backup_commits_test.sh"
