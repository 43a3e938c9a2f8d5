#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A cross-compiled build for arm64 has no warnings. Under qemu, its seeds have the same histories as
# here, and its node opens the data of a killed node of this machine, and the reverse.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
# shellcheck source=tests/lib/root.sh
. tests/lib/root.sh
# shellcheck source=tests/check/files.sh
. tests/check/files.sh
need aarch64-linux-gnu-gcc qemu-aarch64

root=$PWD/build/other/arm64
lib=$root/usr/lib/aarch64-linux-gnu
if [ ! -e "$root/unpacked" ]; then
    echo "deb $(root_mirror) $(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release) main" >"${TMPDIR:?}/sources.list"
    apt=(root_apt "$TMPDIR" -o APT::Architecture=arm64 -o APT::Architectures=arm64)
    "${apt[@]}" update
    "${apt[@]}" satisfy --download-only --no-install-recommends 'libmsgpack-c-dev | libmsgpack-dev' \
        lib{c6,lmdb,uv1,xxhash,ssl,zstd,edit,sodium,lua5.1-0}-dev zlib1g-dev lua-cjson-dev \
        'libllhttp-dev | libc6-dev' # Debian 12 compiles llhttp from this machine's sources
    mkdir -p "$root"
    for package in "$TMPDIR"/archives/*.deb; do dpkg -x "$package" "$root"; done
    find "$lib" -lname '/*' | while read -r link; do ln -sfn "$root$(readlink "$link")" "$link"; done
    [ -e "$root/lib" ] || ln -s usr/lib "$root/lib"
    touch "$root/unpacked"
fi

root_copy_tree "$root"
PKG_CONFIG_LIBDIR=$lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$root \
    make -C "$root/src" -j"${JOBS:-$(nproc)}" WERROR=yes LTO= CC="aarch64-linux-gnu-gcc --sysroot=$root" \
    AR=aarch64-linux-gnu-ar LD=aarch64-linux-gnu-ld OBJCOPY=aarch64-linux-gnu-objcopy \
    CPPFLAGS=-D_FORTIFY_SOURCE=3 LDFLAGS="-B$lib -L$lib"
"$root/src/tests/check/purity.sh"

# run MACHINE PROGRAM ARGUMENT...: replaces the calling shell.
run() {
    [ "$1" = arm64 ] || exec "${QUORATE_BIN:?}/$2" "${@:3}"
    exec qemu-aarch64 -L "$root" "$root/src/build/release/bin/$2" "${@:3}"
}

for seed in {1..10}; do
    replay=(quorate-sim check --replay "$seed" --no-trace --set seconds=2)
    expected=$(run native "${replay[@]}" | grep -Eow '[0-9a-f]{16}')
    run arm64 "${replay[@]}" | grep "$expected"
done

cd "$TMPDIR"
count=0
for machine in native arm64 native; do
    rm -f ports
    run $machine quorate-node --dev --listen 127.0.0.1:0 --data data --port-file ports >/dev/null &
    until [ -s ports ]; do
        kill -0 $!
        sleep 0.1
    done
    count=$((count + 1))
    run arm64 quorate -e "$(sed -n 's/^client=//p' ports)" counter add starts | grep -x $count
    kill -KILL $!
    wait $! || true
done
