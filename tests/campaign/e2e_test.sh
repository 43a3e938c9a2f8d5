#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# One round of the end-to-end campaign, judged only by the rules that hold on a busy machine too.
exec "$(dirname "$0")/../e2e/run.sh" --seed 1 --seconds 90 --think 2 --safety-only --out "${TMPDIR:?}"
