# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Five nodes with HTTP and Redis ports, so that a key can lose all of its owners while the cluster
# still answers. Source it after says.sh.

node_count=5
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
node_webs=() node_redis_ports=()

free_port() {
    "$QUORATE_BIN/../tests/system/free_port_main"
}

# five_start NUMBER: starts or restarts a node, with the settings in the array five_settings.
five_settings=()
five_start() {
    : "${node_webs[$1]:=127.0.0.1:$(free_port)}" "${node_redis_ports[$1]:=$(free_port)}"
    node_start "$1" "$QUORATE_BIN/quorate-node" --memory 32M --log-segment 256K \
        --http "${node_webs[$1]}" --redis "127.0.0.1:${node_redis_ports[$1]}" "${five_settings[@]}"
    node_ready "$1" || exit 1
}

# Forms the cluster, and stores the links 1 to 200 in the bucket urls.
five_begin() {
    local n
    for n in 1 2 3 4 5; do
        five_start $n
    done
    soon 0 cluster init --nodes 5
    soon 0 cluster status
    n=$(statuses -X PUT -d https://example.com/ "${node_webs[1]}/kv/urls/[1-200]?pw=all&timeout=30s")
    [ "$n" = 204 ] || fail "storing the links: $n"
}

# five_kill NUMBER...
five_kill() {
    local n
    for n in "$@"; do
        kill -KILL "${node_pids[n]}"
        wait "${node_pids[n]}" 2>/dev/null
        node_pids[n]=
    done
}

# statuses CURL-ARGUMENT...: prints the distinct statuses of the responses on one line.
statuses() {
    curl -s -o /dev/null -w '%{http_code}\n' "$@" | sort -u | xargs
}

# shortener_start ENDPOINTS COMMAND...: runs an example at the address $shortener.
shortener_start() {
    shortener=127.0.0.1:$(free_port)
    "${@:2}" "${shortener#*:}" "$1" 2>>"$TMPDIR/shortener.log" &
    node_pids+=($!)
    until curl -s -o /dev/null "$shortener/1"; do
        kill -0 $! || exit 1
        sleep 0.1
    done
}

# Kills nodes 3 to 5. Sets $orphan to a link that has no owner left, and $survivor to another.
five_outage() {
    five_kill 3 4 5
    export QUORATE_ENDPOINTS=127.0.0.1:${node_clients[1]}
    curl -s -o /dev/null -w '%{http_code} %header{quorate-fallback-only}\n' \
        "${node_webs[1]}/kv/urls/[1-200]?timeout=30s&pr=0" >"$TMPDIR/reads"
    orphan=$(awk '$1 == 404 { print NR; exit }' "$TMPDIR/reads")
    survivor=$(awk '$1 == 200 { print NR; exit }' "$TMPDIR/reads")
    [[ $orphan && $survivor ]] || fail "no such links: $(sort "$TMPDIR/reads" | uniq -c)"
}

shortener_check_outage() {
    [ "$(statuses "$shortener/$survivor")" = 302 ] || fail "$1: a link with one owner"
    [ "$(statuses "$shortener/$orphan")" = 503 ] || fail "$1: a link without an owner"
}
