#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# What the build needs, and installing it.
#   deps.sh                  install what is missing (silent and fast when all is there)
#   deps.sh --check          say what is missing and the line that installs it; install nothing, and
#                            do without the tools for manual pages and tests
#   deps.sh --tools NAME...  like --check, for developers' programs
#   deps.sh --tests          install the small tools that many tests use, if possible; no service is started
#   deps.sh --extra          install the linters, and as far as possible what only some tests need; no
#                            service is started
#   deps.sh --release        install what make release-check needs as well, or fail
#   deps.sh --packages       install what make deb packs with
set -u
cd "$(dirname "$0")/.." || exit 1

# command:package
commands='gcc:gcc make:make pkg-config:pkg-config ar:binutils patch:patch'
# pkg-config module:package
modules='lmdb:liblmdb-dev libuv:libuv1-dev libxxhash:libxxhash-dev cmocka:libcmocka-dev
openssl:libssl-dev jansson:libjansson-dev lua5.1:liblua5.1-0-dev lua5.1-cjson:lua-cjson-dev
zlib:zlib1g-dev libzstd:libzstd-dev libedit:libedit-dev libsodium:libsodium-dev'
# header:package. The first three are specific to glibc and Linux.
headers='argp.h:libc6-dev execinfo.h:libc6-dev sys/prctl.h:libc6-dev msgpack.h:libmsgpack-c-dev
llhttp.h:libllhttp-dev'
linters='clang clang-format clang-tidy shellcheck eslint node-typescript flake8 mypy
golang-go checkstyle'
extra='libclang-rt-dev xz-utils curl openssl valgrind iproute2 libfaketime nodejs npm chromium prometheus
redis-server rclone git python3-pip python3-yaml python3-venv python3-setuptools python3-wheel python3-build'
# Release 0.1 is built with the first two.
release='libinih-dev uthash-dev debhelper lintian debootstrap serf
golang-github-hashicorp-memberlist-dev python3-redis python3-django-redis python3-flask-limiter python3-botocore
php-cli php-redis default-jdk-headless maven'
# Debian lacks these, or has versions that are too old. They come from conda-forge.
release_tools='seaweedfs terraform terraform-provider-aws go'

# command:package
test_tools='redis-cli:redis-tools curl:curl ip:iproute2 openssl:openssl'
packaging='dh:debhelper dpkg-buildpackage:dpkg-dev'

# missing_commands COMMAND:PACKAGE...: prints the packages of those that are missing.
missing_commands() {
    for pair in "$@"; do
        command -v "${pair%%:*}" >/dev/null || echo "${pair#*:}"
    done
}

# Prints the packages that are missing. Debian 12 keeps llhttp.h outside the compiler's search path.
missing_packages() {
    {
        missing_commands $commands
        for pair in $modules; do
            pkg-config --exists "${pair%%:*}" || echo "${pair#*:}"
        done
        for pair in $headers; do
            gcc ${CPPFLAGS:-} -idirafter /usr/share/include/llhttp -E -include "${pair%%:*}" \
                -x c /dev/null >/dev/null || echo "${pair#*:}"
        done
    } 2>/dev/null | sort -u
}

# Prints what goes before apt-get: nothing for root, sudo where it works; fails where neither.
privilege() {
    command -v apt-get >/dev/null || return 1
    [ "$(id -u)" = 0 ] && return 0
    command -v sudo >/dev/null || return 1
    if [ -t 0 ] || sudo -n true 2>/dev/null; then
        echo sudo
        return 0
    fi
    return 1
}

# A build server's machine is made anew after a power cut, and need not wait for its disk.
apt() {
    hurry=
    [ "${CI:-}" != true ] || hurry='-o Dpkg::Options::=--force-unsafe-io'
    # shellcheck disable=SC2086
    $as_root timeout --foreground "${apt_seconds:-0}" env DEBIAN_FRONTEND=noninteractive \
        apt-get -qq -y -o Dpkg::Use-Pty=0 $hurry "$@"
}

lists_empty() {
    ! ls /var/lib/apt/lists/*Packages* >/dev/null 2>&1
}

# Two packages have other names before Debian 13.
known_names() {
    for package in "$@"; do
        case $package in
        libmsgpack-c-dev) older=libmsgpack-dev ;;
        libllhttp-dev) older=node-llhttp ;;
        *) older= ;;
        esac
        if [ -n "$older" ] && ! apt-cache show "$package" 2>/dev/null | grep -q '^Package:'; then
            package=$older
        fi
        echo "$package"
    done
}

install_missing() {
    echo "deps: installing $*"
    if lists_empty; then
        apt update || return 1
    fi
    # shellcheck disable=SC2046
    apt install --no-install-recommends $(known_names "$@") >build/deps.log 2>&1 && return 0
    apt update || return 1
    # shellcheck disable=SC2046
    apt install --no-install-recommends $(known_names "$@") >build/deps.log 2>&1 && return 0
    cat build/deps.log >&2
    return 1
}

by_hand() {
    if ! command -v apt-get >/dev/null; then
        echo "deps: missing, by their Debian names: $*"
    elif lists_empty; then
        echo "deps: missing: $*"
        echo 'deps: install as root with:  make deps'
    else
        echo "deps: missing:" $(known_names $*)
        echo "deps: install with:  apt-get update && apt-get install -y" $(known_names $*)
    fi
    echo 'deps: quorate builds on Debian 12 and 13. On other systems, build the container image:'
    echo '      docker build -f deploy/container/Containerfile -t quorate .'
    exit 1
} >&2

check_tools() {
    missing=
    for tool in "$@"; do
        command -v "$tool" >/dev/null || missing="$missing $tool"
    done
    [ -z "$missing" ] || by_hand "${missing# }"
}

# Debian starts the services of a package as it is installed, unless this file says no.
keep_services_down() {
    policy=/usr/sbin/policy-rc.d
    [ ! -e $policy ] || return 0
    trap '$as_root rm -f $policy' EXIT
    trap 'exit 1' HUP INT TERM
    printf '#!/bin/sh\nexit 101\n' | $as_root tee $policy >/dev/null
    $as_root chmod 755 $policy
}

# absent PACKAGE...: prints those that are not installed, each after a blank.
absent() {
    for package in "$@"; do
        # Node.js often comes from elsewhere.
        case $package in
        nodejs) command -v node >/dev/null && continue ;;
        npm) command -v npm >/dev/null && continue ;;
        esac
        dpkg -s "$package" >/dev/null 2>&1 || printf ' %s' "$package"
    done
}

# require PACKAGE...: installs those that are absent, or fails.
require() {
    wanted=$(absent "$@")
    [ -n "$wanted" ] || return 0
    as_root=$(privilege) || by_hand "${wanted# }"
    keep_services_down
    # shellcheck disable=SC2086
    install_missing $wanted || by_hand "${wanted# }"
}

# Each package by itself when the whole list does not go in: one that this release does not
# have must not keep the others away.
install_extra() {
    # shellcheck disable=SC2086
    wanted=$(absent $extra)
    if [ -z "$wanted" ]; then
        echo 'deps-extra: everything is installed'
        return 0
    fi
    as_root=$(privilege) || by_hand "${wanted# }"
    echo "deps-extra: installing$wanted"
    keep_services_down
    # CI limits only the downloads, because an interrupted dpkg leaves programs that do not work.
    [ "${CI:-}" != true ] || apt_seconds=150
    apt update || echo 'deps-extra: apt-get update failed; using the existing package lists'
    # shellcheck disable=SC2086
    apt install --download-only --no-install-recommends $wanted >build/deps-extra.log 2>&1
    if [ $? = 124 ]; then
        echo 'deps-extra: the download took too long, so nothing was installed'
        return 0
    fi
    apt_seconds=0
    # shellcheck disable=SC2086
    if apt install --no-install-recommends $wanted >build/deps-extra.log 2>&1; then
        return 0
    fi
    refused=
    for package in $wanted; do
        apt install --no-install-recommends "$package" >>build/deps-extra.log 2>&1 ||
            refused="$refused $package"
    done
    [ -z "$refused" ] || echo "deps-extra: could not install:$refused (see build/deps-extra.log)"
    return 0
}

install_release() {
    # shellcheck disable=SC2086
    require $linters $extra $release
    [ "$(cat build/tools/installed 2>/dev/null)" != "$release_tools" ] || return 0
    command -v micromamba >/dev/null || {
        echo "deps: install micromamba, which gets these from conda-forge: $release_tools" >&2
        return 1
    }
    # shellcheck disable=SC2086
    micromamba create -q -y -p "$PWD/build/tools" --override-channels -c conda-forge $release_tools &&
        echo "$release_tools" >build/tools/installed
}

# A test that lacks its tool is skipped and says so, so a failure here is not an error.
install_test_tools() {
    wanted=$(echo $(missing_commands $test_tools))
    [ -n "$wanted" ] && as_root=$(privilege) || return 0
    keep_services_down
    # shellcheck disable=SC2086
    install_missing $wanted || return 0
}

install_packaging() {
    wanted=$(echo $(missing_commands $packaging))
    [ -n "$wanted" ] || return 0
    as_root=$(privilege) || by_hand "$wanted"
    # shellcheck disable=SC2086
    install_missing $wanted || by_hand "$wanted"
}

mkdir -p build || exit 1
case "${1:-}" in
--tools)
    shift
    check_tools "$@"
    exit
    ;;
--tests)
    install_test_tools
    exit
    ;;
--extra)
    # shellcheck disable=SC2086
    require $linters
    install_extra
    exit
    ;;
--release)
    install_release
    exit
    ;;
--packages)
    install_packaging
    exit
    ;;
esac

[ "${1:-}" = --check ] || commands="$commands scdoc:scdoc pgrep:procps"
missing=$(echo $(missing_packages))
if [ -n "$missing" ]; then
    [ "${1:-}" != --check ] && as_root=$(privilege) || by_hand "$missing"
    # shellcheck disable=SC2086
    install_missing $missing || by_hand "$missing"
    missing=$(echo $(missing_packages))
    [ -z "$missing" ] || by_hand "$missing"
fi
