#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Behind the proxies of deploy/proxy, replies stay true through a kill and a rolling restart.
# HAProxy takes Redis clients off unready nodes, but leaves them on the last one that runs.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
PATH=$PATH:/usr/sbin
need python3 nginx haproxy
[ -e /usr/lib/nginx/modules/ngx_stream_module.so ] || need libnginx-mod-stream
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
root=$PWD
cd "${TMPDIR:?}" || exit 1

port() { "$QUORATE_BIN/../tests/system/free_port_main"; }
start() {
    node_start "$1" "$QUORATE_BIN/quorate-node" --http "${http[$1]}" --redis "${redis[$1]}"
    node_ready "$1" || exit 1
}

# The test changes only addresses, paths, and what needs root.
http=() redis=() fronts=() edits='/^ *user /d; s/maxconn .*/maxconn 200/'
for n in 1 2 3; do
    http[n]=127.0.0.1:$(port) redis[n]=127.0.0.1:$(port)
    edits+="; s/10.0.0.$n:7402/${http[n]}/; s/10.0.0.$n:6379/${redis[n]}/"
    start "$n"
done
nodes_found 8
soon 0 cluster status
edits+="; s|^http {|& access_log off; $(printf '%s_temp_path .; ' client_body proxy fastcgi uwsgi scgi)|"
for file in nginx.conf haproxy.cfg; do
    fronts+=("$(port)" "$(port)")
    sed "s/:8402/:${fronts[-2]}/; s/:8379/:${fronts[-1]}/; $edits" "$root/deploy/proxy/$file" >"$file"
done
grep -F 10.0.0. nginx.conf haproxy.cfg && exit 1
# Two silent nodes must not delay a Redis connection beyond a client's shortest timeout of 250 ms.
for file in nginx.conf haproxy.cfg; do
    ms=$(sed -nE '/^(stream|listen redis)/,$ s/^ *(timeout connect|proxy_connect_timeout) ([0-9]+)ms.*/\2/p' "$file")
    [ $((2 * ${ms:-1000})) -lt 250 ] || fail "$file can retry a connection after its client has left"
done
nginx -p "$PWD" -e nginx.log -c nginx.conf -g 'daemon off; master_process off; pid pid;' 2>nginx.err &
node_pids[4]=$!
haproxy -db -f haproxy.cfg 2>haproxy.log &
node_pids[5]=$!

coproc python3 -B "$root/tests/system/packaging/proxies.py" "${node_pids[*]:1:3}" "${fronts[@]}"
node_pids[6]=$!
# Waits until every client has completed further writes.
progress() {
    echo "${1:-more}" >&"${COPROC[1]}" && read -r -u "${COPROC[0]}" || exit 1
}

progress kill
wait "${node_pids[1]}" 2>/dev/null
start 1
for n in 2 3 1; do
    soon 0 cluster can-stop "n$n"
    node_stop "$n"
    progress
    start "$n"
done
soon 0 cluster status
echo end "${node_pids[@]:2:2}" >&"${COPROC[1]}"
wait "${node_pids[6]}" || fail 'a reply was false'
node_pids[6]=
[ "$failures" = 0 ]
