# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds programs of an earlier release from the repository's history, with little optimisation, and
# keeps them under build/. To be sourced at the top of the repository.

# released_build COMMIT PROGRAM...: afterwards they are in build/released/COMMIT, or the test has ended.
released_build() {
    local commit=$1 source=$TMPDIR/source-$1 folder=build/released/$1 program targets=()
    shift
    mkdir -p "$folder"
    exec 8>"$folder/lock" && flock 8 # tests run side by side
    released_make "$@"
    exec 8>&-
}

released_make() {
    for program in "$@"; do
        [ -x "$folder/$program" ] || targets+=("build/release/bin/$program")
    done
    [ "${#targets[@]}" != 0 ] || return 0
    git cat-file -e "$commit^{commit}" 2>/dev/null || {
        echo "no history here: $commit cannot be built"
        exit 77
    }
    mkdir -p "$source"
    git archive "$commit" -- . ':!tests' ':!docs' | tar x -C "$source"
    # The Makefile compiles every folder that exists, so those that no program needs are removed.
    find "$source/sim" -name '*.c' ! -path '*/number/*' ! -path '*/workload/*' -delete
    [ "$*" != quorate-node ] || rm -rf "$source"/{client/{bench,cli,demo,shell},sim}
    [ "$*" != quorate-node ] || [ "$commit" != df4d13c ] || rm -rf "$source/client"
    # Releases 0.2 and 0.3 know llhttp only as the C sources of Debian 12.
    [ -f /usr/share/llhttp/llhttp.c ] ||
        sed -i 's/^LLHTTP_LIB *:=.*/LIBS += -lllhttp/' "$source/Makefile"
    if ! make -C "$source" -j"$(nproc)" CFG=release LTO= FLAGS_release='-O0 -fPIC' "${targets[@]}" \
        >"$TMPDIR/make" 2>&1; then
        tail -n 20 "$TMPDIR/make"
        exit 1
    fi
    (cd "$source" && mv "${targets[@]}" "$OLDPWD/$folder")
}
