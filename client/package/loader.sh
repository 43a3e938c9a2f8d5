#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# After an installation: makes the loader find the library, or says how it is found.
#   loader.sh /usr/local/lib libquorate.so.0
PATH=$PATH:/usr/sbin:/sbin
[ "$(id -u)" != 0 ] || ldconfig
if ! ldconfig -p | grep -qF "=> $1/$2"; then
    echo "the dynamic loader does not search $1; programs that use libquorate need:"
    folder=$(echo "$1" | sed 's/ /\\ /g')
    printf '    export LD_LIBRARY_PATH=%s PKG_CONFIG_PATH=%s/pkgconfig\n' "$folder" "$folder"
fi
