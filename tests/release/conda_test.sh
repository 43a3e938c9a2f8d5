#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# An ordinary user builds without warnings and runs the demo, with conda-forge's packages, in a Debian
# that has no development packages. llhttp and lua-cjson are given as folders of Debian's sources.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
# shellcheck source=tests/lib/root.sh
. tests/lib/root.sh
# shellcheck source=tests/check/files.sh
. tests/check/files.sh
need micromamba debootstrap
[ "${1:-}" = inside ] || exec unshare --mount --pid --fork --kill-child tests/release/conda_test.sh inside

root=$PWD/build/other/conda
[ -e "$root" ] || root_make "$root" bookworm ca-certificates
[ ! -e "$root/usr/include/stdio.h" ]
install "$(command -v micromamba)" "$root/usr/bin"
cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs"

printf '%s %s bookworm main\n' deb "$(root_mirror)" deb-src "$(root_mirror)" >"${TMPDIR:?}/sources.list"
root_apt "$TMPDIR" update
root_apt "$TMPDIR" download node-llhttp
root_apt "$TMPDIR" source --download-only lua-cjson
dpkg -x "$TMPDIR"/node-llhttp_*.deb "$TMPDIR/llhttp"
install -pD -t "$root/opt/llhttp/src" "$TMPDIR"/llhttp/usr/share/llhttp/*.c
install -pD -t "$root/opt/llhttp/include" "$TMPDIR/llhttp/usr/share/include/llhttp/llhttp.h"
mkdir -p "$root/opt/cjson"
tar -xf "$TMPDIR"/lua-cjson_*.orig.tar.gz -C "$root/opt/cjson" --strip-components 1

root_copy_tree "$root"
chown -R nobody "$root/src"
root_mount "$root"
as_user() {
    root_run "$root" /src SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt \
        setpriv --reuid nobody --regid nogroup --clear-groups "$@"
}
as_user deploy/conda/make.sh demo LLHTTP_SOURCE=/opt/llhttp CJSON_SOURCE=/opt/cjson WERROR=yes \
    JOBS="${JOBS:-$(nproc)}"

# The programs run outside the environment, and a seed has the same history as with the system's compiler.
replay=(check --replay 1 --no-trace --set seconds=2)
expected=$("${QUORATE_BIN:?}/quorate-sim" "${replay[@]}" | grep -Eow '[0-9a-f]{16}')
as_user build/release/bin/quorate-sim "${replay[@]}" | grep "$expected"
