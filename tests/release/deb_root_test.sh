#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The package on a Debian with nothing else: installed by apt, the command of its service serves a
# put and a get; removed, it leaves data and nothing else. The Debian is made once, in build/other/.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
# shellcheck source=tests/lib/root.sh
. tests/lib/root.sh
release=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
base=build/other/$release-minimal root=$TMPDIR/root

skip() {
    echo "$*"
    exit 77
}

fail() {
    echo "$*"
    exit 1
}

# installing COMMAND...: apt's, in the root.
installing() {
    root_run "$root" / DEBIAN_FRONTEND=noninteractive apt-get -qq -y -o Dpkg::Use-Pty=0 "$@"
}

# All files but those of apt, of dpkg and of accounts, which stay by Debian's rules.
files() {
    find "$root" -xdev -printf '%P\n' | sort |
        grep -vE '^(tmp|run|var/cache|var/log|var/lib/apt|var/lib/dpkg)/|^etc/(ld.so.cache|.*-)$'
}

serves() {
    cat >"$root/tmp/serves" <<'END'
command=$(sed -n 's/^ExecStart=//p' /lib/systemd/system/quorate.service)
setpriv --reuid=quorate --regid=quorate --clear-groups $command 2>/tmp/log &
for _ in $(seq 300); do
    quorate cluster init --nodes 1 --replicas 1 >/dev/null 2>&1 && break
    sleep 0.1
done
quorate put greeting hello && [ "$(quorate get greeting)" = hello ] || exit 1
kill $! && wait $!
END
    unshare --net sh -c 'ip link set lo up && exec "$@"' sh \
        chroot "$root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin sh /tmp/serves
}

[ "$(id -u)" = 0 ] || skip 'needs root'
need dh dpkg-buildpackage scdoc debootstrap ip
if [ "${DEB_ROOT_APART:-}" != yes ]; then
    DEB_ROOT_APART=yes exec unshare --mount --pid --fork --kill-child "$0"
fi
if [ ! -e "$base" ]; then
    why=$(root_make "$base" "$release" apt) || skip "$why"
fi
cp -a "$base" "$root" && root_mount "$root" || fail 'no folder to install in'
installing update || skip 'apt reaches no packages'
files >"$TMPDIR/before"

# What is in it, and how small it is, is for deb_test.sh.
export DEB_BUILD_OPTIONS=nostrip DPKG_DEB_COMPRESSOR_TYPE=gzip DPKG_DEB_COMPRESSOR_LEVEL=1
client/package/deb.sh 1.2.3 "$TMPDIR/deb" && cp "$TMPDIR"/deb/quorate_*.deb "$root/tmp/quorate.deb" ||
    fail 'no package'
installing install --no-install-recommends /tmp/quorate.deb || fail 'not installed'
serves || fail "the service does not serve: $(cat "$root/tmp/log")"

installing remove quorate || fail 'not removed'
[ -s "$root/etc/quorate/node.conf" ] || fail 'removing takes the settings'
installing purge quorate >"$TMPDIR/out" || fail 'not purged'
grep -q 'the data stays in /var/lib/quorate' "$TMPDIR/out" || fail 'not said: where the data is'
[ -s "$root/var/lib/quorate/identity" ] || fail 'purging takes the data'
rm -r "$root/var/lib/quorate"
installing autoremove --purge || fail 'what it needed is not removed'
files | diff "$TMPDIR/before" - || fail 'these files were left behind, or taken'
