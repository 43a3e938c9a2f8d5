#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Builds the container image with buildah, and plays the Compose file and the Kubernetes manifests on
# it. The base image is made from this machine's Debian mirror, so no registry and no daemon is used.
# Needs root, debootstrap and buildah, and takes some minutes. Everything stays in build/image.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=tests/lib/root.sh
. tests/lib/root.sh

if [ "${1:-}" != --inside ]; then
    tests/deps.sh --tools buildah debootstrap
    exec unshare --mount --pid --fork --kill-child --mount-proc tests/container_image.sh --inside
fi

folder=$PWD/build/image
builder() {
    BUILDAH_ISOLATION=chroot buildah --root "$folder/storage" --runroot "$folder/run" \
        --storage-driver vfs "$@"
}

mkdir -p "$folder"
[ -e "$folder/base" ] || root_make "$folder/base" bookworm ca-certificates
rm -rf "$folder/storage" "$folder/run" "$folder/tmp"
base=$(builder from scratch)
builder add --quiet "$base" "$folder/base" /
builder commit --quiet --rm "$base" localhost/debian
builder bud --pull=false --build-arg BASE=localhost/debian \
    -f deploy/container/Containerfile -t localhost/quorate .

container=$(builder from --pull=false localhost/quorate)
builder run "$container" quorate-tour
IMAGE_ROOT=$(builder mount "$container")
mkdir "$folder/tmp"
IMAGE_ROOT=$IMAGE_ROOT TMPDIR=$folder/tmp tests/system/packaging/containers_test.sh
echo 'the image was built and played'
