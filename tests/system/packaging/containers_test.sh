#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Runs containers.py in namespaces that end with it. IMAGE_ROOT is the root directory of a built image
# (see tests/container_image.sh). Without it, this machine's /usr and the programs under test stand in for one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
here=tests/system/packaging

skip() {
    echo "$*"
    exit 77
}

if [ "${1:-}" != --inside ]; then
    [ "$(id -u)" = 0 ] || skip 'only root can run a container as another user'
    for program in ip curl pgrep nsenter; do
        command -v $program >/dev/null || skip "$program is not installed"
    done
    /usr/bin/python3 -c 'import yaml' 2>/dev/null || skip 'python3-yaml is not installed'
    apart=(unshare --net --mount --pid --fork --kill-child --mount-proc)
    "${apart[@]}" sh -c 'ip link add name b0 type bridge && ip link add type veth' 2>/dev/null ||
        skip 'namespaces with a bridge cannot be created here'
    "${apart[@]}" $here/containers_test.sh --inside 2>"$TMPDIR/errors" && exit
    tail -n 12 "$TMPDIR"/*.log "$TMPDIR/errors"
    exit 1
fi

set -e
root=$TMPDIR/root
mkdir -p "$root" "$TMPDIR/volumes" /run/netns
mount -t tmpfs tmpfs /run/netns
mount -t tmpfs tmpfs "$TMPDIR/volumes"
if [ -n "${IMAGE_ROOT:-}" ]; then
    mount --bind "$IMAGE_ROOT" "$root"
else
    umask 022
    mount -t tmpfs -o mode=755 tmpfs "$root"
    mkdir -p "$root"/{usr,proc,dev,etc/quorate,var/lib/quorate}
    for folder in bin lib lib64; do ln -s usr/$folder "$root/$folder"; done
    echo 'hosts: files' >"$root/etc/nsswitch.conf"
    mount --bind -o ro /usr "$root/usr"
    mount -t tmpfs -o mode=755 tmpfs "$root/usr/local/bin"
    install "$QUORATE_BIN"/quorate{,-node} "$root/usr/local/bin"
fi
touch "$root/etc/hosts"
mount --rbind /dev "$root/dev"
mount -o remount,bind,ro "$root"
PATH=$QUORATE_BIN:$PATH exec /usr/bin/python3 $here/containers.py "$root"
