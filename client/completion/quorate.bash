# SPDX-License-Identifier: Apache-2.0
#
# Completion for quorate; goes to /usr/share/bash-completion/completions/quorate, or source it.

_quorate() {
    local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
    local common='-e --endpoint -f --format --timeout --secrets --tls --tls-ca --tls-cert --tls-key --user --region --password-file --no-color --help'
    local read='--r --pr -c --strict --bucket --explain'
    local write='--w --pw -c --strict --bucket --context --blind --explain'
    local bench='a b c d f read write mixed= --workload --keys --distribution --theta --hot-operations
        --hot-keys --value-size --values-from --seed --load --load-only --conditional
        --connections --depth --threads --spread
        --rate --arrivals --warm-up --duration --operations --protocol --wait --fsync --floor --check --watch
        --wait-first --histogram --r --w --pr --pw -c --strict --bucket --blind'
    local plan='join leave replace remove weight label copies balance move unpin partners align double fold show commit abort'
    local command='' sub='' word words

    for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
        case $command:$word in
        :get | :put | :del | :expire | :load | :dump | :backup | :restore | :keys | :watch | :counter | :set | :hash | :bucket | :cluster | :verify | :cert | :secrets | :user | :access | :bench | :demo | :shell | :members | :ping) command=$word ;;
        backup:list | backup:verify | backup:prune | counter:add | counter:get | counter:del | set:add | set:remove | set:has | set:members | \
            hash:put | hash:get | hash:add | hash:remove | bucket:set | bucket:show | bucket:list | bucket:drop | cluster:init | cluster:finalize | cluster:status | cluster:can-stop | cluster:accept-loss | cluster:plan | cluster:export | cert:init | cert:node | cert:client | cert:revoke | user:list | user:add | user:password | user:remove | user:grant | user:revoke | user:key | user:keys | user:remove-key) sub=$word ;;
        esac
    done
    case $previous in
    -f | --format)
        case $command in
        get) words='text json raw tsv csv' ;;
        put | del | expire) words='text json raw' ;;
        dump) words='json tsv' ;;
        keys | counter | set | hash) words='text json tsv' ;;
        load) words='json tsv csv' ;;
        members) words='table json plain' ;;
        bench) words='text json csv' ;;
        *) words='text json' ;;
        esac
        ;;
    -r | -w | --r | --w | --pr | --pw | -c | --consistency)
        words='one quorum all local each 1 2 3'
        ;;
    --blind)
        words='siblings overwrite'
        ;;
    --workload)
        words='a b c d f read write mixed='
        ;;
    --distribution)
        words='uniform zipf zipf-scrambled latest hotspot'
        ;;
    --spread)
        words='owner any first'
        ;;
    --arrivals)
        words='poisson uniform'
        ;;
    --protocol)
        words='quorate redis'
        ;;
    --floor)
        words='echo fanout fanout-log'
        ;;
    --watch)
        words=$(pgrep -d ' ' quorate-node)
        ;;
    --from)
        words='now snapshot'
        ;;
    --cursor | --key-file | --metrics-file | --cluster-key | --histogram | --values-from | --password-file | --tls-ca | --tls-cert | --tls-key)
        mapfile -t COMPREPLY < <(compgen -f -- "$current")
        return
        ;;
    --keep | --dir | --secrets | --shared)
        mapfile -t COMPREPLY < <(compgen -d -- "$current")
        return
        ;;
    --header)
        words='yes no'
        ;;
    --conflict)
        words='siblings lww'
        ;;
    -e | --endpoint | -b | --bucket | --context | --if | --ttl | --timeout | --nodes | --shards | --partners | \
        --replicas | --window | --shard | --wait | --keys | --theta | --hot-operations | --hot-keys | \
        --value-size | --seed | --connections | --depth | --threads | --rate | --warm-up | \
        --at | --point | --before | --keep-daily | --keep-weekly | --keep-monthly | --to | --table | --interval | --file-size | --part | --marks | --duration | --operations | --days | --user | --prefix | --region | --zone | --host | --limit | --after | --separator)
        return
        ;;
    *)
        case $command:$sub in
        :) words="get put del expire load dump backup restore keys watch counter set hash bucket cluster verify members top slow compact secrets cert user access shell bench demo ping $common" ;;
        get:) words="$read --latest --collapse $common" ;;
        put:) words="$write --if-absent --if-present --if --ttl --literal $common" ;;
        del:) words="$write --if $common" ;;
        expire:) words="--ttl --r --w --pw -c --strict --bucket --explain $common" ;;
        load:) words="--w --pw -c --strict --bucket --blind --ttl --continue-on-error --window --key --value --header --separator --if-absent --prefix --dry-run --partial --from-redis --table $common" ;;
        dump:) words="--bucket --r --no-marks $common" ;;
        backup:) words="list verify prune --follow --interval --file-size --full --key-file --metrics-file $common" ;;
        backup:list) words="--key-file --metrics-file $common" ;;
        backup:verify) words="--against-cluster --key-file --metrics-file $common" ;;
        backup:prune) words="--before --keep-daily --keep-weekly --keep-monthly --dry-run --key-file $common" ;;
        restore:) words="--at --point --atomic --key-file --bucket --prefix --to --table --shards --overwrite --dry-run --continue-on-error --cluster-key $common" ;;
        shell:) words=${common/-f --format /} ;;
        members:) words="--all --diff --watch --interval --wait --state --zone --name --key-file --label $common" ;;
        top:) words="--limit --once $common" ;;
        slow:) words="--limit --reset $common" ;;
        keys:) words="--bucket --r --limit --after $common" ;;
        watch:) words="--bucket --cursor --from --resync --part --marks --once --emit-cursors ${common/-f --format /}" ;;
        counter:) words='add get del' ;;
        set:) words='add remove has members' ;;
        hash:) words='put get add remove' ;;
        counter:get | set:has | set:members | hash:get) words="--r --bucket $common" ;;
        counter:* | set:* | hash:*) words="--w --pw --strict --bucket $common" ;;
        bucket:) words='set show list drop' ;;
        bucket:list) words="--properties --wait $common" ;;
        bucket:drop) words="--yes $common" ;;
        bucket:set)
            words="--default --conflict --r --w --pr --pw -c --ttl --strict --max-rate --max-bytes $common"
            [[ $previous == --strict ]] && words='yes no'
            ;;
        bucket:show) words="--default $common" ;;
        cluster:) words='init status can-stop accept-loss finalize plan export' ;;
        cluster:plan)
            words="$plan $common"
            [[ $previous == plan ]] || words="--dead --zone --host --wait --plan --inline --dry-run $common"
            ;;
        cluster:finalize) words=$common ;;
        cluster:can-stop) words="--zone --wait $common" ;;
        cluster:accept-loss) words="--confirm $common" ;;
        cluster:export) words=$common ;;
        cluster:status) words="--moves $common" ;;
        verify:) words="--shard --wait --keys $common" ;;
        bench:) words="$bench $common" ;;
        secrets:*) words='--days --shared --renew --help' ;;
        cert:) words='init node client revoke --dir --days' ;;
        cert:*) words='--dir --days --help' ;;
        user:) words="list add password remove grant revoke key keys remove-key $common" ;;
        user:add | user:password) words="--no-password $common" ;;
        user:grant | user:revoke) words="read write admin backup --all --prefix $common" ;;
        access:) words="on off check seal seal-only unseal $common" ;;
        demo:) words='--nodes --keep --no-color --help' ;;
        cluster:init) words="--nodes --shards --replicas --partners --if-absent $common" ;;
        *) words=$common ;;
        esac
        ;;
    esac
    case $command:$current in
    load:[!-]* | load:)
        mapfile -t COMPREPLY < <(compgen -f -- "$current")
        ;;
    backup:[!-]* | backup: | restore:[!-]* | restore:)
        mapfile -t COMPREPLY < <(compgen -d -W "$words" -- "$current")
        ;;
    put:@*)
        mapfile -t COMPREPLY < <(compgen -f -P @ -- "${current#@}")
        ;;
    *)
        mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
        ;;
    esac
}

complete -o filenames -F _quorate quorate
