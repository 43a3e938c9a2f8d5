#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Behind deploy/proxy/nginx.conf, a lost packet delays one connection and fails no other.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
PATH=$PATH:/usr/sbin
need nginx nft redis-cli curl
net_begin 0 a

# One node stands for all three, because the proxy tells its servers apart only by their addresses.
ip netns exec "${net_prefix}a" "${QUORATE_BIN:?}/quorate-node" --dev --data "$TMPDIR/data" \
    --redis 0.0.0.0:6379 --http 0.0.0.0:7402 >"$TMPDIR/node.log" 2>&1 &
net_pids+=($!)
sed "/^ *user /d; /^ *keepalive /d; s/10.0.0./127.0.0./
    s|^http {|& access_log off; $(printf '%s_temp_path .; ' client_body proxy fastcgi uwsgi scgi)|" \
    "${NGINX_CONF:-deploy/proxy/nginx.conf}" >"$TMPDIR/nginx.conf"
net_wait 'the node' 60 net_in a curl -sf 127.0.0.1:7402/readyz
ip netns exec "${net_prefix}a" nginx -p "$TMPDIR" -e nginx.log -c nginx.conf \
    -g 'daemon off; master_process off; pid pid;' &
net_pids+=($!)
net_wait 'the proxy' 60 net_in a redis-cli -p 8379 ping

net_in a nft -f - <<'END' || net_skip 'this kernel lacks nftables'
table inet loss {
    chain input {
        type filter hook input priority 0;
        tcp dport { 6379, 7402 } tcp flags syn numgen inc mod 3 == 0 drop;
    }
}
END
for number in {1..30}; do
    out=$(net_in a redis-cli -p 8379 ping 2>&1)
    [ "$out" = PONG ] || fail "Redis connection $number: $out"
done
for number in {1..9}; do
    out=$(net_in a curl -sSf 127.0.0.1:8402/healthz 2>&1) || fail "HTTP request $number: $out"
done
! grep -E 'no live upstreams|temporarily disabled' "$TMPDIR/nginx.log" || fail 'nginx excluded a node'
[ "$failures" = 0 ]
