#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Pages for people (*.md): links lead somewhere, files that are named exist, no sentence has more than
# 45 words. The manual stays within its budgets.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/check/files.sh

status=0

# budget WORDS NAME FILE...
budget() {
    words=$(shift 2 && cat "$@" | wc -w)
    [ "$words" -le "$1" ] && return
    echo "$2: $words words ($1 at most)"
    status=1
}

for guide in docs/guide/*.md; do
    case ${guide##*/} in
    guarantees.md) budget 800 "$guide" "$guide" ;;
    deploy.md | recover.md | redis.md | secure.md | simulate.md) budget 1600 "$guide" "$guide" ;;
    *) budget 1250 "$guide" "$guide" ;;
    esac
done
budget 20100 docs/guide docs/guide/*.md
budget 62950 docs docs/*.md docs/*/*.md

pages=$(all_files | grep '\.md$')
all_files | awk -f tests/check/docs.awk - $pages && exit $status
