# SPDX-License-Identifier: Apache-2.0
#
# Completion for quorate-sim; goes to /usr/share/bash-completion/completions/quorate-sim, or source
# it. Options come from the program's own help.

_quorate_sim() {
    local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} words='' head=''

    if [ "$COMP_CWORD" = 1 ]; then
        mapfile -t COMPREPLY < <(compgen -W 'explore placement cluster conflicts gossip forecast story check reproduce --help --version' -- "$current")
        return
    fi
    if [ "${COMP_WORDS[1]}" = explore ]; then
        mapfile -t COMPREPLY < <(compgen -W '--port --bind --export --help' -- "$current")
        return
    fi
    if [ "${COMP_WORDS[1]}" = story ]; then
        mapfile -t COMPREPLY < <(compgen -W '--trace --help' -- "$current" && compgen -f -- "$current")
        return
    fi
    if [ "${COMP_WORDS[1]}" = forecast ]; then
        case $previous in
        -f | --format) words='table json' ;;
        --reads) words='one local quorum all' ;;
        *) words="--plan --add --reads --sync-ms --seed --format --report" && compopt -o default ;;
        esac
        mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
        return
    fi
    if [ "${COMP_WORDS[1]}" = check ]; then
        case $previous in
        -f | --format) words='text json' ;;
        --faults)
            case $current in *,*) head=${current%,*}, current=${current##*,} ;; esac
            words="all none $("${COMP_WORDS[0]}" check --knobs 2>/dev/null |
                sed -n 's/^\([a-z-]*\) *(fault).*/\1/p')"
            ;;
        --set)
            case $current in *,*) head=${current%,*}, current=${current##*,} ;; esac
            words=$("${COMP_WORDS[0]}" check --knobs 2>/dev/null | sed 's/ .*/=/')
            compopt -o nospace
            ;;
        *) words=$("${COMP_WORDS[0]}" check --help 2>/dev/null | grep -o -- '--[a-z][a-z-]*') ;;
        esac
        mapfile -t COMPREPLY < <(compgen -P "$head" -W "$words" -- "$current")
        return
    fi
    # Lists are completed at their last word.
    case $previous in
    -s | --scheme | --strategy | --workload | --distribution | --legs | --latency | --event | --columns)
        case $current in *,*) head=${current%,*}, current=${current##*,} ;; esac
        ;;
    esac
    case $previous in
    -s | --scheme)
        words='all static static-boost static-balanced modulo ring ring-allocated ring-equal ring-token-equal
            bounded multi-probe maglev jump rendezvous split key-ranges key-split'
        ;;
    --workload | --distribution) words='uniform zipf zipf-scrambled hotspot latest trace' ;;
    --layout) words='lines twitter meta oracleGeneral cloudphysics wikipedia wikibench pageviews' ;;
    --columns) words='key time time-ms time-us size op count -' ;;
    --route) words='owner first any client' ;;
    --strategy) words='lww union set cas' ;;
    --level) words='quorum local each' ;;
    --profile) words='lan wan local' ;;
    --gossip-timing)
        words='stream-timeout= probe-interval= probe-timeout= indirect-checks= retransmit-mult= suspicion-mult=
            suspicion-max-mult= awareness-max= gossip-interval= gossip-nodes= gossip-dead= push-pull= reclaim='
        compopt -o nospace
        ;;
    --hedge) words='none' ;;
    --coordinator) words='apart replica' ;;
    --legs | --latency) words='lnkd-ssd lnkd-disk ymmr' ;;
    --event) words='add remove fail reweigh double to:' ;;
    -f | --format) words='table csv json' ;;
    --reads) words='primary spread' ;;
    --table) words='planner successive' ;;
    --bound-on) words='load keys' ;;
    -r | -w | --r | --w) words='one quorum all' ;;
    --trace | --owners | --script | --csv | --table-csv | --each | --report)
        mapfile -t COMPREPLY < <(compgen -f -- "$current")
        return
        ;;
    --charts)
        mapfile -t COMPREPLY < <(compgen -d -- "$current")
        return
        ;;
    *)
        words='balance movement growth latency cost staleness drift loss ranges all'
        [ "${COMP_WORDS[1]}" = placement ] || words=''
        case $current in
        -*) words=$("${COMP_WORDS[0]}" "${COMP_WORDS[1]}" --help 2>/dev/null | grep -o -- '--[a-z][a-z-]*') ;;
        esac
        ;;
    esac
    mapfile -t COMPREPLY < <(compgen -P "$head" -W "$words" -- "$current")
}

complete -o filenames -F _quorate_sim quorate-sim
