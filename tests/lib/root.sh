# shellcheck shell=sh
# SPDX-License-Identifier: Apache-2.0
#
# A folder with a Debian of its own, to be sourced. What happens in it should have namespaces of its
# own, so that nothing runs on or stays mounted after it:  unshare --mount --pid --fork --kill-child

# Says which release a folder was filled with.
root_mark=etc/quorate-other-system

# The first archive of Debian itself that apt knows.
root_mirror() {
    # shellcheck disable=SC2016
    apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1
}

# root_make FOLDER RELEASE PACKAGE,...: fills FOLDER, which must not be there; what was said is in
# FOLDER.log. Fails with a sentence.
root_make() {
    command -v debootstrap >/dev/null || {
        echo 'install debootstrap first'
        return 1
    }
    from=$(root_mirror)
    [ -n "$from" ] || {
        echo 'apt knows no mirror of Debian here (apt-get update may be due)'
        return 1
    }
    rm -rf "$1.new"
    mkdir -p "$1.new" || return 1
    # What a power cut would cost is made again.
    DPKG_FORCE=unsafe-io debootstrap --variant=minbase --include="$3" "$2" "$1.new" "$from" \
        >"$1.log" 2>&1 || {
        echo "debootstrap failed, see $1.log"
        return 1
    }
    umount "$1.new/proc" "$1.new/sys" 2>/dev/null || true # usually not mounted
    echo force-unsafe-io >"$1.new/etc/dpkg/dpkg.cfg.d/unsafe-io"
    echo '127.0.0.1 localhost' >"$1.new/etc/hosts"
    echo "$2" >"$1.new/$root_mark"
    mv "$1.new" "$1"
}

# root_copy_tree FOLDER: replaces FOLDER/src with this tree, but keeps its build/. Needs check/files.sh.
root_copy_tree() {
    mkdir -p "$1/src" && find "$1/src" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} + &&
        all_files | tar -cf - -T - | tar -xf - -C "$1/src"
}

# root_mount FOLDER: with proc, sys and dev, and the names of this machine's network.
root_mount() {
    mount -t proc proc "$1/proc" && mount --rbind /sys "$1/sys" && mount --rbind /dev "$1/dev" &&
        cp /etc/resolv.conf "$1/etc/resolv.conf"
}

# root_run FOLDER PLACE COMMAND...: in that place of the root, with a clean environment.
root_run() {
    root_folder=$1 root_place=$2
    shift 2
    chroot "$root_folder" /usr/bin/env -i -C "$root_place" PATH=/usr/sbin:/usr/bin:/sbin:/bin \
        LANG=C.UTF-8 HOME=/tmp "$@"
}

# root_apt FOLDER ARGUMENT...: runs apt-get in FOLDER with the file sources.list there, as if no package
# were installed. This machine's package lists stay as they are.
root_apt() (
    cd "$1" && shift && mkdir -p lists/partial archives/partial && touch status &&
        apt-get -qq -y -o Dir::Etc::sourcelist="$PWD/sources.list" -o Dir::Etc::sourceparts=- \
            -o Dir::State::lists="$PWD/lists" -o Dir::State::status="$PWD/status" -o Dir::Cache="$PWD" "$@"
)
