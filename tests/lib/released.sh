# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds the previous release from the repository's history, with little optimisation, and keeps it
# under build/. To be sourced at the top of the repository.
#
# $released has quorate, quorate-node, and the sources of the Python and Node.js clients. $outdated is
# the same node, but it announces the version and the features of release 1.1. It stands in for a peer
# that is too old, and a cluster that it founds is not finalized.

released_commit=989d423a
released=$PWD/build/released/$released_commit outdated=$PWD/build/released/$released_commit/outdated/quorate-node

# released_make SOURCE FOLDER PROGRAM...
released_make() {
    local programs=("${@:3}")
    programs=("${programs[@]/#/build/release/bin/}")
    if ! make -C "$1" -j"$(nproc)" CFG=release LTO= FLAGS_release='-O0 -fPIC' "${programs[@]}" >"$TMPDIR/make" 2>&1; then
        tail -n 20 "$TMPDIR/make"
        exit 1
    fi
    mkdir -p "$2" && (cd "$1" && mv "${programs[@]}" "$2")
}

released_build() {
    local source=$TMPDIR/released-source
    git cat-file -e "$released_commit^{commit}" 2>/dev/null || {
        echo "no history here: $released_commit cannot be built"
        exit 77
    }
    mkdir "$source"
    git archive "$released_commit" -- . ':!tests' ':!docs' | tar x -C "$source"
    git archive "$released_commit" package.json client/{python,node} | tar x -C "$released"
    # The Makefile compiles every folder that exists, so those that no program needs are removed.
    find "$source/sim" -name '*.c' ! -path '*/number/*' ! -path '*/workload/*' -delete
    released_make "$source" "$released" quorate quorate-node
    sed -i 's/FEATURES_ALL/(& ^ FEATURE_1_2)/g' "$source/node/io/loop/seals.c"
    sed -i '/version_text/s/return ".*";/return "1.1.1";/' "$source/Makefile"
    released_make "$source" "${outdated%/*}" quorate-node
}

mkdir -p "$released"
exec 8>"$released/lock" && flock 8 # tests run side by side
[ -x "$outdated" ] || released_build
exec 8>&-
