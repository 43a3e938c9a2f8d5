#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# clang, which sees other things than gcc, finds nothing to warn of. Skipped (77) where there is
# none. Compiles as fast as it can and links nothing;
# `make check` builds everything with it.
set -u
cd "$(dirname "$0")/../.." || exit 1

command -v clang >/dev/null || {
    echo 'clang is not installed'
    exit 77
}
MAKEFLAGS='' make --no-print-directory -k -j"$(nproc)" CFG=lint WERROR=yes cfg-objects
