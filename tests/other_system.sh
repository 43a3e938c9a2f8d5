#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Tries this tree on another release of Debian: a folder is filled with that release's packages,
# gets a copy of the tree, and a command runs there as if it were the machine.
#   other_system.sh trixie                              make test
#   other_system.sh trixie make check                   another command
#   other_system.sh trixie TEST_TIMEOUT=900 make test   with variables
#
# Needs root and debootstrap. Packages come from the Debian mirror that this machine's apt uses. The
# folder is build/other/RELEASE, or what ROOT says; it stays, and the next run builds only what has
# changed in its src/. The command has process, mount and network namespaces of its own: it reaches
# nothing but its own loopback, and nothing runs on or stays mounted after it.
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/check/files.sh
. tests/lib/root.sh

fail() {
    echo "other-system: $*" >&2
    exit 1
}

release=${1:-}
[ -n "$release" ] || fail 'which release? For example: tests/other_system.sh trixie'
shift
[ $# -gt 0 ] || set -- make test
[ "$(id -u)" = 0 ] || fail 'needs root'
root=${ROOT:-build/other/$release}

# All that follows happens in mount and process namespaces that end with it.
if [ "${OTHER_SYSTEM_APART:-}" != yes ]; then
    OTHER_SYSTEM_APART=yes exec unshare --mount --pid --fork --kill-child \
        tests/other_system.sh "$release" "$@"
fi

inside() {
    root_run "$root" /src "$@"
}

if [ ! -e "$root" ]; then
    echo "other-system: making $root of $release's packages"
    why=$(root_make "$root" "$release" ca-certificates,iproute2) || fail "$why"
elif [ "$(cat "$root/$root_mark" 2>/dev/null)" != "$release" ]; then
    fail "$root is not a folder that this script filled with $release's packages"
fi
root_copy_tree "$root" || fail 'the tree was not copied'
# `ip netns` works only if the root directory is a mount point.
mount --bind "$root" "$root" || fail "$root cannot be mounted"
root_mount "$root" || fail 'proc, sys and dev cannot be mounted'
# The only part that needs the network, for the packages.
{ inside tests/deps.sh && inside tests/deps.sh --extra; } || fail 'the packages were not installed'
# One line, since the shell reads on after it, and the file may be another by then.
inside unshare --net sh -c 'ip link set lo up && exec env "$@"' sh "$@"; exit
