# shellcheck shell=bash disable=SC2034
# SPDX-License-Identifier: Apache-2.0
#
# What the measuring scripts share; to be sourced from the top folder. Sets bench_dir, a folder that
# goes with the script, however it ends, as do the processes of bench_spawn. Results are lines of
# tab-separated fields in $bench_dir/results: see table.awk.

bench_bin=$(cd "${QUORATE_BIN:-build/release/bin}" && pwd) || exit 8
bench_programs=$(dirname "$bench_bin")/tests/bench
bench_dir=$(mktemp -d "${BENCH_DIR:-${TMPDIR:-/tmp}}/quorate-bench.XXXXXX") || exit 8
bench_pids=()
export TMPDIR=$bench_dir # the files of floors too

bench_end() {
    local pid
    for pid in "${bench_pids[@]}"; do
        kill -TERM "$pid" 2>/dev/null
    done
    for pid in "${bench_pids[@]}"; do
        wait "$pid" 2>/dev/null
    done
    bench_pids=()
    rm -rf "$bench_dir"
}
trap bench_end EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

bench_fail() {
    echo "bench: $1" >&2
    [ -z "${2:-}" ] || tail -n 20 "$2" >&2
    exit 8
}

# Starts a program whose output goes to a file; bench_pid is its process.
bench_spawn() {
    local output=$1
    shift
    "$@" >"$output" 2>&1 </dev/null &
    bench_pid=$!
    bench_pids+=("$bench_pid")
}

# Ends some processes of bench_spawn, by their pids.
bench_stop() {
    kill -TERM "$@" 2>/dev/null
    wait "$@" 2>/dev/null
    bench_forget "$@"
}

# The same without a shutdown, for servers whose data is no longer needed.
bench_kill() {
    kill -KILL "$@"
    bench_stop "$@"
} 2>/dev/null

# They have ended: their pids may be others' now.
bench_forget() {
    local pid left=() gone=" $* "
    for pid in "${bench_pids[@]}"; do
        [[ $gone == *" $pid "* ]] || left+=("$pid")
    done
    bench_pids=("${left[@]}")
}

# Until the command succeeds; fails after bench_patience seconds (20).
bench_await() {
    local tries=$((${bench_patience:-20} * 10))
    until "$@" >/dev/null 2>&1; do
        tries=$((tries - 1))
        [ "$tries" -gt 0 ] || return 1
        sleep 0.1
    done
}

# ---- clusters -----------------------------------------------------------------------------------

# Words before the node's program: for the first node, and for all.
cluster_wrap_first=() cluster_wrap=()
cluster_init=() # further options of `cluster init`

# cluster_start NAME NODES [SETTING...]: sets cluster_dir, cluster_pids (cluster_watch: with commas)
# and cluster_endpoints (the client addresses, with commas).
cluster_start() {
    local name=$1 nodes=$2 i
    shift 2
    cluster_dir=$bench_dir/$name cluster_pids=() cluster_endpoints=''
    mkdir -p "$cluster_dir"
    for i in $(seq "$nodes"); do
        cluster_add "$@"
    done
    bench_await "$bench_bin/quorate" -e "${cluster_endpoints%%,*}" cluster init --nodes "$nodes" \
        "${cluster_init[@]}" ||
        bench_fail 'no cluster' "$cluster_dir/n1.log"
}

# cluster_add [SETTING...]: starts the next node, which joins those that are there.
cluster_add() {
    local i=$((${#cluster_pids[@]} + 1)) join=() wrap=()
    local node=$cluster_dir/n$i
    if [ "$i" = 1 ]; then
        wrap=("${cluster_wrap_first[@]}")
    else
        join=(--join "$(sed -n 's/^gossip=//p' "$cluster_dir/n1.ports")")
    fi
    bench_spawn "$node.log" "${wrap[@]}" "${cluster_wrap[@]}" "$bench_bin/quorate-node" --data "$node" --name "n$i" \
        --listen 127.0.0.1:0 --gossip 127.0.0.1:0 --peer 127.0.0.1:0 \
        --port-file "$node.ports" --gossip-profile local "${join[@]}" "$@"
    cluster_pids+=("$bench_pid")
    bench_await test -s "$node.ports" || bench_fail "n$i does not start" "$node.log"
    cluster_endpoints+=${cluster_endpoints:+,}$(sed -n 's/^client=//p' "$node.ports")
    cluster_watch=$(IFS=, && echo "${cluster_pids[*]}")
}

cluster_stop() {
    bench_stop "${cluster_pids[@]}"
    rm -rf "$cluster_dir"
}

# Bytes written so far to the disk that bench_dir is on, by everybody; fails where it cannot be known.
# (write_bytes of /proc/PID/io counts whole large folios when one block of them was changed: on recent
# kernels it is tens of times too large.)
bench_written() {
    awk '{ printf "%.0f\n", $7 * 512 }' "/sys/dev/block/$(stat -c %Hd:%Ld "$bench_dir")/stat" \
        2>/dev/null
}

# Nothing has been written to the trees for two seconds: checkpoints are over.
tree_is_calm() {
    find "$cluster_dir" -name data.mdb -newermt '-2 seconds' | grep -q . && return 1
    return 0
}

# Resident KiB of processes, one after the other.
bench_memory() {
    local pid
    for pid in "$@"; do
        awk '/^VmRSS/ { print $2 }' "/proc/$pid/status"
    done
}

# ---- other stores -------------------------------------------------------------------------------

# Numbers with commas between them.
joined() { (IFS=, && echo "$*"); }

free_port() { "$bench_programs/../system/free_port_main" || bench_fail 'no free port'; }

# bench_conda NAME PACKAGE...: installs packages from conda-forge in build/peers/NAME, and adds them to the PATH.
bench_conda() {
    local prefix=$PWD/build/peers/$1
    shift
    if [ "$(cat "$prefix/installed" 2>/dev/null)" != "$*" ]; then
        command -v micromamba >/dev/null || bench_fail "install micromamba, which gets $* from conda-forge"
        micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$@" >&2 ||
            bench_fail "cannot install $*"
        echo "$*" >"$prefix/installed"
    fi
    PATH=$prefix/bin:$PATH
}

valkey() { valkey-cli -h 127.0.0.1 -p "$@"; }
valkey_is_whole() { [ "$(valkey "$1" info replication | grep -c state=online)" = 2 ]; }

# valkey_replicate NAME APPENDFSYNC: starts a primary and two replicas, and sets valkey_pids and valkey_endpoint.
valkey_replicate() {
    local dir port primary='' follow=()
    valkey_pids=()
    for dir in "$bench_dir/$1"{1,2,3}; do
        mkdir "$dir"
        port=$(free_port)
        bench_spawn "$dir.log" valkey-server --bind 127.0.0.1 --port "$port" --dir "$dir" --save '' \
            --appendonly yes --appendfsync "$2" --repl-diskless-sync-delay 0 "${follow[@]}"
        valkey_pids+=("$bench_pid")
        bench_await valkey "$port" ping || bench_fail 'Valkey does not start' "$dir.log"
        follow=(--replicaof 127.0.0.1 "${primary:=$port}")
    done
    bench_await valkey_is_whole "$primary" || bench_fail "Valkey's replicas do not connect" "$dir.log"
    valkey_endpoint=127.0.0.1:$primary
}

# Unpacks etcd from the Debian release ETCD_SUITE, whichever release this machine runs. conda-forge has
# only older versions. apt gets private package lists, so the system does not change.
etcd_install() {
    local suite=${ETCD_SUITE:-sid} state=$bench_dir/apt
    local prefix=$PWD/build/peers/etcd-$suite
    local apt=(apt-get -o Dir::Etc::SourceList="$state/sources.list" -o Dir::Etc::SourceParts=-
        -o Dir::State::Lists="$state/lists" -o Dir::Cache="$state" -o Acquire::Languages=none)
    [ -x "$prefix/usr/bin/etcd" ] || (
        . tests/lib/root.sh
        mkdir -p "$prefix" "$state/lists/partial" && cd "$state" &&
            echo "deb $(root_mirror) $suite main" >sources.list && "${apt[@]}" update &&
            "${apt[@]}" download etcd-client etcd-server &&
            dpkg -x etcd-client_*.deb "$prefix" && dpkg -x etcd-server_*.deb "$prefix"
    ) >"$bench_dir/apt.log" 2>&1 ||
        bench_fail "cannot download etcd from Debian $suite; try apt-get update" "$bench_dir/apt.log"
    PATH=$prefix/usr/bin:$PATH
    etcd --version >/dev/null || bench_fail "etcd of Debian $suite does not run here; try ETCD_SUITE=stable"
}

etcd_is_whole() { ETCDCTL_API=3 etcdctl --endpoints "$etcd_endpoints" endpoint health; }

# etcd_member NUMBER: starts a member, or restarts it on its data.
etcd_member() {
    local client=http://${etcd_clients[$1]} peer=${etcd_members[$1]#*=}
    bench_spawn "$bench_dir/etcd$1.log" etcd --name "e$1" --data-dir "$bench_dir/etcd$1" \
        --listen-client-urls "$client" --advertise-client-urls "$client" \
        --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
        --initial-cluster "$(joined "${etcd_members[@]}")"
    etcd_pids[$1 - 1]=$bench_pid
}

# Starts three members, and sets etcd_pids, etcd_endpoints and etcd_leader.
etcd_start() {
    local i
    etcd_install
    for i in 1 2 3; do
        etcd_clients[i]=127.0.0.1:$(free_port) etcd_members[i]=e$i=http://127.0.0.1:$(free_port)
    done
    etcd_endpoints=$(joined "${etcd_clients[@]}")
    for i in 1 2 3; do
        etcd_member "$i"
    done
    bench_await etcd_is_whole || bench_fail 'etcd does not start' "$bench_dir/etcd1.log"
    etcd_leader=$(ETCDCTL_API=3 etcdctl --endpoints "$etcd_endpoints" endpoint status |
        awk -F ', ' '/, true, false, / { print $1 }')
    [ -n "$etcd_leader" ] || bench_fail 'etcd has no leader' "$bench_dir/etcd1.log"
}

# ---- runs ---------------------------------------------------------------------------------------

# bench_load OPTION...: writes every key.
bench_load() {
    "$bench_bin/quorate" bench --workload write --load-only "$@" >"$bench_dir/load.out" 2>&1 ||
        bench_fail 'loading failed' "$bench_dir/load.out"
}

# bench_run GROUP WORK ROUND OPTION...: one run of quorate bench, one line of results.
bench_run() {
    local group=$1 work=$2 round=$3
    shift 3
    bench_take "$group" "$work" "$round" "$bench_bin/quorate" bench --format json "$@"
}

# bench_take GROUP WORK ROUND COMMAND...: the same of a command that says what it measured in the
# same words. bench_rate is its rate.
bench_take() {
    local group=$1 work=$2 round=$3
    shift 3
    "$@" >"$bench_dir/run.json" 2>"$bench_dir/run.err" ||
        bench_fail "$work: $*" "$bench_dir/run.err"
    awk -f tests/bench/flat.awk "$bench_dir/run.json" |
        awk -v group="$group" -v work="$work" -v round="$round" -f tests/bench/result.awk \
            >"$bench_dir/run.row" || bench_fail "$work: not understood" "$bench_dir/run.json"
    cat "$bench_dir/run.row" >>"$bench_dir/results"
    bench_rate=$(cut -f 4 "$bench_dir/run.row")
}

# ---- telling --------------------------------------------------------------------------------------

output=$bench_dir/output # all that was said

progress() {
    [ ! -t 2 ] || printf '\r\033[K%s' "$1" >&2
}

say() {
    progress ''
    echo "$@" | tee -a "$output"
}

# got NAME PATH: a number of it; 0 when it is not there.
got() { awk -v path="$2" '$1 == path { v = $2 } END { print v + 0 }' "$bench_dir/$1.flat"; }

# calc EXPRESSION [FORMAT]
calc() { awk "BEGIN { printf \"${2:-%.2f}\", $1 }"; }

# row CELL...: a line of a table.
row() {
    local cell line='|'
    for cell in "$@"; do
        line+=" $cell |"
    done
    say "$line"
}

head_row() {
    local rule='|' i
    row "$@"
    for i in "$@"; do
        rule+='---:|'
    done
    say "$rule"
}

# show_tables FLOORS: the tables of what was measured since the last call.
show_tables() {
    progress ''
    {
        echo
        awk -v floors="$1" -f tests/bench/table.awk "$bench_dir/results"
        echo
    } | tee -a "$output"
    : >"$bench_dir/results"
}

# bench_page NAME [PAGE]: replaces the part of that name in the benchmarks page with the output so far.
bench_page() {
    local page=${2:-docs/reference/benchmarks.md}
    awk -v name="$1" -f tests/bench/page.awk "$output" "$page" >"$bench_dir/page" ||
        bench_fail "$page has no part $1" /dev/null
    cat "$bench_dir/page" >"$page"
    echo "wrote \"$1\" in $page"
}

# Copies rows of the benchmarks page to the README's tables.
bench_readme() {
    local table
    for table in failures performance; do
        awk -v table="$table" -f tests/bench/readme.awk docs/reference/benchmarks.md >"$output" ||
            bench_fail "the manual lacks a row of the README's table of $table: run its part with all steps"
        bench_page "$table" README.md
    done
}

# ---- the machine --------------------------------------------------------------------------------

bench_machine() {
    local processor memory disk
    processor=$(sed -n 's/^model name[[:space:]]*: //p' /proc/cpuinfo | head -n 1)
    memory=$(awk '/^MemTotal/ { printf "%.0f GiB", $2 / 1048576 }' /proc/meminfo)
    disk=$(df --output=fstype "$bench_dir" | tail -n 1)
    echo "$(nproc) cores (${processor:-unknown}), $memory, $disk, $(uname -sr), $(date -u +%F);" \
        "quorate $(git rev-parse --short HEAD 2>/dev/null || echo without git)$(
            git diff --quiet HEAD -- ':!docs' ':!README.md' 2>/dev/null || echo ' with changes')"
}

# Processor time of the machine so far: all of it, and what its host took.
bench_times() {
    awk '/^cpu / { for (i = 2; i <= 9; i++) sum += $i; printf "%.0f %.0f\n", sum, $9 }' /proc/stat
}

# Percent that the host took since bench_times said what is given.
bench_stolen() {
    echo "$1 $(bench_times)" | awk '{ printf("%.1f\n", ($3 > $1 ? 100 * ($4 - $2) / ($3 - $1) : 0)) }'
}
