#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Small files and variables as Windows programs write them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/processes.sh
. tests/lib/processes.sh
cd "$TMPDIR" || exit 1
utf16() { sed 's/$/\r/' | iconv -f UTF-8 -t UTF-16; }

printf '\xef\xbb\xbfroot:seven long words\r\n' >admin.login
head -c 32 /dev/urandom | base64 | utf16 >key
echo 'bootstrap-replicas = 1' | utf16 >config
QUORATE_NODE_CONFIG=$'config \r' QUORATE_NODE_BOOTSTRAP='"n1"' \
    start 1 --bootstrap-admin admin.login --gossip-key key --bootstrap-shards 4
await 'the cluster forms' logged 1 'has formed'
echo 'seven long words' | utf16 >password
login=(--password-file password --timeout 60s)
says 0 user list --user root "${login[@]}"

export QUORATE_USER=root QUORATE_PASSWORD='seven long words'
"$QUORATE_BIN/quorate" user add new --timeout 60s <password || fail 'no user new'
says 0 ping --user new --timeout 60s
echo s | utf16 >password
says 7 user list --user new "${login[@]}"
has 'password is wrong'
out=$(printf 'cut\0short\n' | "$QUORATE_BIN/quorate" user add cut 2>&1) && fail 'a password was cut'
has 'NUL byte'

says 0 watch --once --cursor plain --timeout 60s
says 0 put later value --timeout 60s
{ cat plain && echo; } | utf16 >cursor
says 0 watch --once --cursor cursor --timeout 60s
has later
"$QUORATE_BIN/quorate" cluster export --timeout 60s | utf16 >exported
"$QUORATE_BIN/quorate-sim" forecast exported >/dev/null || fail 'the export was refused'
for time in +1 1e0 1000us; do
    "$QUORATE_BIN/quorate-sim" forecast exported --sync-ms $time >/dev/null || fail "--sync-ms $time was refused"
done

says 0 cert init
utf16 <ca.crt >wide.crt
says 2 get later --tls-ca wide.crt
has UTF-16
out=$(printf '# comment\rat nonsense\r' | gzip | "$QUORATE_BIN/quorate-sim" cluster --script - 2>&1) &&
    fail 'a comment hid the script'
has nonsense

[ "$failures" = 0 ]
