# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Campaigns of `quorate-sim check`. A clean campaign proves nothing about code that it never ran, so
# each test also names the counters and probes (sim/cluster/world/probe.h) that it must reach.

campaign_results=$(mktemp) || exit 1

# campaign_run OPTION...: ends the test if a guarantee is violated.
campaign_run() {
    local result
    result=$("${QUORATE_BIN:?}/quorate-sim" check --failures 16 --no-shrink --no-progress --format json "$@") || {
        echo "failed: quorate-sim check $*"
        sed -n '/"bad": /,$p' <<<"$result"
        exit 1
    }
    echo "$result" >>"$campaign_results"
}

# campaign_reached LEAST NAME...: ends the test unless each counter or probe has reached LEAST, summed
# over all campaigns so far.
campaign_reached() {
    local least=$1 name count
    shift
    for name in "$@"; do
        count=$(grep -o "\"$name\": [0-9]*" "$campaign_results" | awk '{ sum += $NF } END { print sum + 0 }')
        if [ "$count" -lt "$least" ]; then
            echo "the campaign proves too little: '$name' is $count, but must be at least $least"
            exit 1
        fi
        echo "note: $name: $count"
    done
}
