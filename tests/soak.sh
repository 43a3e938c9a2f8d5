#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# For long, all from SEED (drawn and printed when not given): a campaign of `quorate-sim check` over
# QUORATE_SOAK_SEEDS (50000) seeds; real nodes killed in ROUNDS (2000) rounds; bits flipped in PLACES
# (100) places of a node's tree; INCREMENTS (1000000) of a counter while nodes die and the network is
# parted. A bad seed of the simulator is repeated by the command printed with it. The others draw the
# same again from their seed, but moments and ids are not in its hands.
set -u
cd "$(dirname "$0")/.." || exit 1

export ROUNDS=${ROUNDS:-2000}
export PLACES=${PLACES:-100}
export INCREMENTS=${INCREMENTS:-1000000}
export SEED=${SEED:-$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')}
export QUORATE_BIN=${QUORATE_BIN:-$PWD/build/release/bin}
seeds=${QUORATE_SOAK_SEEDS:-50000}
programs=build/release/tests/system
failed=0
make --no-print-directory CFG=release $programs/kv/kill_test $programs/repair/damage_test || exit 1

echo "campaign: QUORATE_SOAK_SEEDS=$seeds SEED=$SEED"
if [ "$seeds" -gt 0 ]; then
    # Shrinking a run that exceeds its time limit would delay the report for hours.
    "$QUORATE_BIN/quorate-sim" check --seeds "$SEED..$((SEED + seeds - 1))" --failures 16 \
        --no-shrink || failed=1
fi

for test in kv/kill repair/damage; do
    echo "$test: ROUNDS=$ROUNDS PLACES=$PLACES SEED=$SEED"
    folder=$(mktemp -d "${TMPDIR:-/tmp}/quorate-soak.XXXXXX") || exit 1
    if TMPDIR=$folder $programs/${test}_test; then
        rm -rf "$folder"
    else
        echo "failed; again with: QUORATE_SOAK_SEEDS=0 ROUNDS=$ROUNDS PLACES=$PLACES SEED=$SEED tests/soak.sh"
        echo "its files: $folder"
        failed=1
    fi
done

echo "increments: INCREMENTS=$INCREMENTS"
folder=$(mktemp -d "${TMPDIR:-/tmp}/quorate-soak.XXXXXX") || exit 1
TMPDIR=$folder tests/release/increments_test.sh
case $? in
0 | 77) rm -rf "$folder" ;;
*)
    echo "its files: $folder"
    failed=1
    ;;
esac
exit $failed
