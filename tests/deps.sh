#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# What the build needs, and installing it.
#   deps.sh                  install what the build, the manual pages and the tests lack (silent and fast
#                            when all is there)
#   deps.sh --build          the same for the programs alone
#   deps.sh --check [tests]  say what the programs (and the tests) lack, and how to install it
#   deps.sh --tools NAME...  like --check, for developers' programs
#   deps.sh --tests          install the small tools that many tests use, if possible; no service is started
#   deps.sh --extra          install the linters and the browser, and as far as possible what only some
#                            tests need; no service is started
#   deps.sh --release        install what make release-check needs as well, or fail
#   deps.sh --packages       install what make deb packs with
#   deps.sh --clients        install what make release-files packs the Python and Node.js clients with
# The first three download llhttp and lua-cjson to build/src if the system has no package of them.
set -u
cd "$(dirname "$0")/.." || exit 1

compiler=${CC:-$(command -v gcc || echo cc)}
pkg_config=${PKG_CONFIG:-pkg-config}

# command:package
commands="${compiler%% *}:gcc make:make ${pkg_config%% *}:pkg-config ${AR:-ar}:binutils"
test_commands='patch:patch pgrep:procps'
# header:pkg-config modules:package. The first three are specific to glibc and Linux. libraries.mk looks
# for the same modules.
libraries='argp.h::libc6-dev execinfo.h::libc6-dev sys/prctl.h::libc6-dev lmdb.h:lmdb:liblmdb-dev
uv.h:libuv:libuv1-dev xxhash.h:libxxhash:libxxhash-dev msgpack.h:msgpack-c,msgpack:libmsgpack-c-dev
openssl/opensslv.h:openssl:libssl-dev zlib.h:zlib:zlib1g-dev zstd.h:libzstd:libzstd-dev
sodium.h:libsodium:libsodium-dev'
test_libraries='cmocka.h:cmocka:libcmocka-dev jansson.h:jansson:libjansson-dev'
# The URL and SHA-256 of the releases that are compiled where the system has no package.
llhttp_release='https://github.com/nodejs/llhttp/archive/refs/tags/release/v9.2.1.tar.gz
3c163891446e529604b590f9ad097b2e98b5ef7e4d3ddcf1cf98b62ca668f23e'
cjson_release='https://kyne.au/~mark/software/download/lua-cjson-2.1.0.tar.gz
51bc69cd55931e0cba2ceae39e9efa2483f4292da3a88a1ed470eda829f6c778'
browser='chromium nodejs'
linters='clang clang-format clang-tidy shellcheck eslint node-typescript flake8 mypy
golang-go checkstyle'
extra='libclang-rt-dev xz-utils curl openssl valgrind iproute2 libfaketime npm prometheus jq
redis-server rclone git python3-pip python3-yaml python3-venv python3-setuptools python3-wheel python3-build
nginx libnginx-mod-stream haproxy python3-gevent python3-eventlet python3-redis python3-boto3'
release='debhelper lintian debootstrap serf nftables lmdb-utils
gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
golang-github-hashicorp-memberlist-dev python3-django-redis python3-flask-limiter
php-cli php-redis default-jdk-headless maven prometheus-node-exporter'
# Debian lacks these, or has versions that are too old. They come from conda-forge.
release_tools='minio-server seaweedfs terraform terraform-provider-aws go actionlint'

# command:package
test_tools='redis-cli:redis-tools curl:curl ip:iproute2 openssl:openssl'
packaging='dh:debhelper dpkg-buildpackage:dpkg-dev scdoc:scdoc'

# missing_commands COMMAND:PACKAGE...: prints the packages of those that are missing.
missing_commands() {
    for pair in "$@"; do
        command -v "${pair%%:*}" >/dev/null || echo "${pair#*:}"
    done
}

# missing_libraries HEADER:MODULES:PACKAGE...: prints the packages of those that the compiler cannot find.
missing_libraries() {
    for row in "$@"; do
        modules=${row#*:}
        flags=$(for module in $(echo "${modules%:*}" | tr , ' '); do $pkg_config --cflags "$module"; done)
        $compiler ${CPPFLAGS:-} ${CFLAGS:-} $flags -E -include "${row%%:*}" -x c /dev/null >/dev/null ||
            echo "${row##*:}"
    done 2>/dev/null
}

missing_lua() {
    for module in lua5.1 lua-5.1 lua51 'lua >= 5.1 lua < 5.2'; do
        $pkg_config --exists "$module" 2>/dev/null && return
    done
    echo liblua5.1-0-dev
}

missing_llhttp() {
    [ -n "${LLHTTP_SOURCE:-}" ] || [ -e build/src/llhttp ] || [ -e /usr/share/llhttp/llhttp.c ] ||
        missing_libraries llhttp.h:libllhttp:libllhttp-dev
}

missing_cjson() {
    [ -n "${CJSON_SOURCE:-}" ] || [ -e build/src/lua-cjson ] ||
        $pkg_config --exists lua5.1-cjson 2>/dev/null || echo lua-cjson-dev
}

# Prints the missing packages that nothing else can replace.
missing_packages() {
    { missing_commands $commands && missing_libraries $libraries && missing_lua; } | sort -u
}

fail() {
    printf 'deps: %s\n' "$@" >&2
    exit 1
}

# download NAME VARIABLE URL SHA256: unpacks a release in build/src/NAME.
download() {
    echo "deps: downloading $3"
    new=build/src/$1.new advice="unpack that release yourself, and run again with $2=FOLDER"
    rm -rf "$new" && mkdir -p "$new" || exit 1
    curl -fsSL --connect-timeout 30 -o "$new/archive" "$3" || fail "cannot download $1" "$advice"
    [ "$(sha256sum <"$new/archive")" = "$4  -" ] || fail "the download of $1 has the wrong checksum" "$advice"
    tar -xzf "$new/archive" -C "$new" --strip-components 1 && mv "$new" "build/src/$1" || exit 1
}

# conda's compiler does not see the system's libraries, so apt cannot help it.
uses_apt() {
    case $(command -v "${compiler%% *}") in "${CONDA_PREFIX:-none}"/*) return 1 ;; esac
    command -v apt-get >/dev/null
}

# Prints what goes before apt-get: nothing for root, sudo where it works; fails where neither.
privilege() {
    uses_apt || return 1
    [ "$(id -u)" = 0 ] && return 0
    command -v sudo >/dev/null || return 1
    if [ -t 0 ] || sudo -n true 2>/dev/null; then
        echo sudo
        return 0
    fi
    return 1
}

# A build server's machine is made anew after a power cut, and need not wait for its disk.
apt_once() {
    hurry=
    [ "${CI:-}" != true ] || hurry='-o Dpkg::Options::=--force-unsafe-io'
    # shellcheck disable=SC2086
    $as_root timeout --foreground "${apt_seconds:-0}" env LC_ALL=C DEBIAN_FRONTEND=noninteractive \
        apt-get -qq -y -o Dpkg::Use-Pty=0 $hurry "$@"
}

# Waits up to ten minutes for another package manager. apt's own timeout covers only one of its locks.
apt() {
    for attempt in $(seq 300); do
        output=$(apt_once "$@" 2>&1 4>&-)
        status=$?
        case $status:$output in 100:*'Could not get lock'*) ;; *) break ;; esac
        [ "$attempt" != 1 ] || echo 'deps: waiting for another package manager to finish' >&4
        sleep 2
    done
    [ -z "$output" ] || printf '%s\n' "$output"
    return $status
}

lists_empty() {
    ! ls /var/lib/apt/lists/*Packages* >/dev/null 2>&1
}

is_known() {
    apt-cache show "$1" 2>/dev/null | grep -q '^Package:'
}

# Two packages have other names before Debian 13. Where llhttp has no package, curl downloads it.
known_names() {
    for package in "$@"; do
        case $package in
        libmsgpack-c-dev) is_known $package || package=libmsgpack-dev ;;
        libllhttp-dev)
            is_known $package || package=node-llhttp
            is_known $package || package='curl ca-certificates'
            ;;
        esac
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
    echo "deps: missing, by their Debian names: $*"
    if uses_apt && lists_empty; then
        echo 'deps: install them as root with:  make deps'
    elif uses_apt; then
        echo 'deps: install them as root with:  apt-get update && apt-get install -y' $(known_names $*)
    fi
    [ -z "${conda_helps:-}" ] ||
        echo 'deps: to build without root or apt, with packages from conda-forge:  deploy/conda/make.sh demo'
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
    require $linters $browser $extra $release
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
exec 4>&2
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
    require $linters $browser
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
--clients)
    require npm python3-build python3-setuptools python3-wheel
    exit
    ;;
esac

[ -z "${CC:-}" ] || command -v "${CC%% *}" >/dev/null || fail "CC=$CC: this compiler is not installed"
! command -v "${compiler%% *}" >/dev/null || $compiler ${CPPFLAGS:-} ${CFLAGS:-} -E -x c /dev/null >/dev/null ||
    fail 'the compiler rejects CPPFLAGS or CFLAGS'
[ -z "${LLHTTP_SOURCE:-}" ] || [ -e "$LLHTTP_SOURCE/src/llhttp.c" ] ||
    fail "LLHTTP_SOURCE=$LLHTTP_SOURCE has no src/llhttp.c: name the folder of an llhttp release"
[ -z "${CJSON_SOURCE:-}" ] || [ -e "$CJSON_SOURCE/lua_cjson.c" ] ||
    fail "CJSON_SOURCE=$CJSON_SOURCE has no lua_cjson.c: name the folder of a lua-cjson release"

case $* in
--build | --check) conda_helps=yes ;;
*) commands="$commands $test_commands" libraries="$libraries $test_libraries" ;;
esac
missing=$(missing_packages) sources=$(missing_llhttp && missing_cjson)
optional=$(missing_libraries editline/readline.h:libedit:libedit-dev && [ $# = 0 ] && missing_commands scdoc:scdoc)
if [ "${1:-}" != --check ] && [ -n "$missing$sources$optional" ] && as_root=$(privilege); then
    install_missing $missing $sources $optional
    missing=$(missing_packages)
fi
[ -z "$missing" ] || by_hand $missing $sources $optional
[ -z "$(missing_llhttp)" ] || download llhttp LLHTTP_SOURCE $llhttp_release
[ -z "$(missing_cjson)" ] || download lua-cjson CJSON_SOURCE $cjson_release
