# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
#
# Seven real nodes in three regions, to be sourced: n1..n3 in eu, n4..n6 in us and n7 in ap. Each
# region is a network namespace, and tests/system/wan_main delays or drops all packets between them,
# gossip included. Needs root; wan_begin ends the script as skipped where that is not possible.

# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh

wan_regions=(eu us ap)
wan_region_of=('' eu eu eu us us us ap)
declare -A wan_subnet=([eu]=1 [us]=2 [ap]=3) wan_endpoints=()
wan_router=100 # its index in net_pids

wan_address() {
    echo "10.78.${wan_subnet[${wan_region_of[$1]}]}.$1"
}

wan_has_tunnels() {
    kill -0 "${net_pids[wan_router]}" || net_skip 'tunnel devices cannot be made here'
    ip -n "${net_prefix}s" link show wan3 >/dev/null 2>&1
}

# wan_begin MILLISECONDS: makes the network, with that delay in each direction.
wan_begin() {
    local region device number
    [ "$(id -u)" = 0 ] || net_skip 'network namespaces need root'
    need ip
    net_space s || net_skip 'network namespaces cannot be made here'
    ip netns exec "${net_prefix}s" "${QUORATE_BIN:?}/../tests/system/wan_main" 3 "$1" &
    net_pids[wan_router]=$!
    until wan_has_tunnels; do
        sleep 0.05
    done
    for region in "${wan_regions[@]}"; do
        device=wan${wan_subnet[$region]}
        net_space "$region" && ip -n "${net_prefix}s" link set "$device" netns "$net_prefix$region" &&
            ip -n "$net_prefix$region" link set "$device" up || exit 1
    done
    for number in 1 2 3 4 5 6 7; do
        region=${wan_region_of[number]}
        ip -n "$net_prefix$region" address add "$(wan_address $number)/16" \
            dev "wan${wan_subnet[$region]}" || exit 1
        wan_endpoints[$region]+=${wan_endpoints[$region]:+,}$(wan_address $number):7400
    done
}

wan_cut() {
    kill -USR1 "${net_pids[wan_router]}"
}

wan_heal() {
    kill -USR2 "${net_pids[wan_router]}"
}

# wan_node NUMBER: starts it.
wan_node() {
    local region=${wan_region_of[$1]} address join=()
    address=$(wan_address "$1")
    [ "$1" = 1 ] || join=(--join 10.78.1.1:7401)
    ip netns exec "$net_prefix$region" "$QUORATE_BIN/quorate-node" --data "${TMPDIR:?}/n$1" \
        --name "n$1" --region "$region" --listen "$address:7400" --peer "$address:7402" \
        --gossip "$address:7401" --redis "$address:6379" --memory 64M "${join[@]}" \
        --http "$address:7403" >>"$TMPDIR/n$1.log" 2>&1 &
    net_pids[$1]=$!
}

# wan_in REGION ARGUMENT...: runs quorate as a client in that region.
wan_in() {
    QUORATE_REGION=$1 QUORATE_ENDPOINTS=${wan_endpoints[$1]} net_in "$1" "$QUORATE_BIN/quorate" "${@:2}"
}

# wan_found: starts the nodes of eu and makes them a cluster.
wan_found() {
    local number
    for number in 1 2 3; do
        wan_node $number
    done
    net_wait 'cluster init' 60 wan_in eu cluster init --nodes 3 --shards 16 --if-absent
}

# wan_spread: the cluster gains the regions us and ap, with three replicas and one.
wan_spread() {
    local number
    for number in 4 5 6 7; do
        wan_node $number
    done
    for number in 4 5 6 7; do
        net_wait "n$number to be known" 60 wan_in eu cluster plan join "n$number" --timeout 30s
    done
    if ! wan_in eu cluster plan copies eu=3,us=3,ap=1 --timeout 30s >"$TMPDIR/plan" 2>&1 ||
        ! wan_in eu cluster plan commit --wait --timeout 30s >"$TMPDIR/plan" 2>&1; then
        echo "FAIL: the plan: $(cat "$TMPDIR/plan")"
        exit 1
    fi
    net_wait 'equal replicas' 120 wan_in eu verify --wait 10s --timeout 30s
}
