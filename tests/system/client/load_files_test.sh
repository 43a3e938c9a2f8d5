#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# quorate load: files as people have them. Each is read right, or refused with what to do about it.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/says.sh
. tests/lib/says.sh
# shellcheck source=tests/lib/nodes.sh
. tests/lib/nodes.sh
cd "${TMPDIR:?}" || exit 1
files=0

# loads TEXT KEY WANTED [FILE OPTION...]: a file of this text (as printf takes it), loaded into a
# bucket of its own, has the value under the key.
loads() {
    local text=$1 key=$2 wanted=$3 file=${4:-file}
    files=$((files + 1))
    # shellcheck disable=SC2059
    printf "$text" >"$file"
    says 0 load -b "b$files" "$file" "${@:5}"
    has ' 0 failed'
    says 0 get -b "b$files" "$key" --format raw
    [ "$out" = "$wanted" ] || fail "$text: $key is '$out' instead of '$wanted'"
}

# refuses TEXT WORDS [FILE OPTION...]: nothing is written, and the words are said.
refuses() {
    local text=$1 words=$2 file=${3:-file}
    # shellcheck disable=SC2059
    printf "$text" >"$file"
    says 2 load -b refused "$file" "${@:4}"
    has "$words"
    has '0 written'
}

check_tables() {
    loads 'id,city\n1,Graz\n2,"Linz, Wels"\n' 2 'Linz, Wels' cities.csv
    says 1 get -b "b$files" id
    loads 'id;city\r\n1;2,50\r\n\r\n;\r\n' 1 2,50 file.csv
    loads 'sep=;\nid;city\n1;a\n' 1 a file.csv
    loads '\xef\xbb\xbf"id","city"\n"1","a\nb"\n' 1 $'a\nb' file.csv
    refuses 'id,v,v \n1,a,b\n' 'no line has the columns' file.csv --key id --value 'v '
    loads 'id, city\n1, Graz\n' 1 Graz file.csv
    loads 'ada,London\nalan,Wilmslow\n' ada London file.csv --header no
    loads '1,Graz\n2,Linz\n' 1 Graz file --format csv
    loads 'Report\n\nid;name;city\n1;a;Graz\n' 1 Graz file --key ID --value city
    loads 'Report,\nid,city,\n1,Graz,\n' 1 Graz file.csv
    loads 'ada,\nalan,Wilmslow\n' ada '' file.csv --header no
    loads 'id\tcity\n1\tGraz\n' 1 Graz file.csv --format csv
    loads '0,item:3,17\n1,item:5,2\n' item:3 17 file.csv --key 2 --value 3
    loads 'ada\tLovelace\t1815\n' ada 1815 file --key 1 --value 3
    loads 'id|name\n1|Lee, Ann\n2|Kim, Bo\n' 1 'Lee, Ann' file.csv
    refuses '1|Lee, Ann\n' 'choose with --separator' file.csv
    loads '1|Lee, Ann\n' 1 'Lee, Ann' file --separator '|'
    loads 'Key,Value\ncolour,blue\n' colour blue file.csv
    says 1 get -b "b$files" Key
    loads 'name,city\nada,London\n' ada London file.csv --header yes
    refuses 'ada,London\nalan,Wilmslow\n' 'line 1 may be a heading or a record' file.csv
    refuses 'ada,London\n' '--header no' file.csv --continue-on-error
    refuses 'ann,\nbo,\ncy,admin\ndee,guest\n' '--header no' file.csv
    refuses 'ann,\n1,admin\n' '--header no' file.csv
    refuses 'ann,\nbo,\n' '--header no' file.csv --continue-on-error
    refuses 'key\tvalue\ncolour\tblue\n' '--header yes to skip it, or --format tsv'
    loads 'key\tvalue\ncolour\tblue\n' key value file --format tsv
    refuses 'id,name,city\n1,a,Graz\n' 'found 3 columns (id, name, city)' file.csv
    refuses 'id,city\n1,Linz, Wels\n' ':2: there are too many columns' file.csv
    refuses 'id,city\n1,"Linz\n2,Graz\n' ':2: a quote is not closed' file.csv
    refuses 'id,city\n1,K\xf6ln\n' 'iconv -f WINDOWS-1252' file.csv
    refuses 'id,city\n1,Graz\n' 'no line has the columns' file.csv --key no --value city
    refuses 'id,city\n' '--format csv reads it as CSV'
}

check_headings() {
    local escaped='k\ta\\tb\nq\t"x"\n' file=file.csv
    loads "key\tvalue\n$escaped" k $'a\tb' file --header yes --format tsv
    says 1 get -b "b$files" key
    loads "key\tvalue\n$escaped" q '"x"' file --header no --format tsv
    loads "sku\tcolour\n$escaped" q '"x"' file --format tsv --header yes
    says 1 get -b "b$files" sku
    loads "key\tvalue\n$escaped" q x file --format csv --header yes

    refuses 'localhost,web\n10.0.0.1,db\n' 'line 1 may be a heading or a record' $file
    refuses 'ann,\nbob,\ncy,admin\n7,guest\n' 'line 3 may be a heading or a record' $file
    refuses 'ann,admin\n7,guest\nbob,guest\n' 'line 1 may be a heading or a record' $file
    refuses 'team,2024\nA1,5\nA2,7\n' '--header yes to skip it' $file
    refuses 'team,0,1,2\nred,a,b,c\n' 'write position=2 or position=4' $file --key team --value 2
    loads 'team,0,1,2\nred,a,b,c\n' red c $file --key team --value position=4
    refuses 'id,v,v\n1,a,b\n' 'write position=2 or position=3' $file --key id --value v
    loads 'sku,price\n1,2\n2,3\n' 2 3 $file
    loads 'Report\nsku,price\n1,2\n' 1 2 $file
    loads 'id,city\n1,Graz\nx2,Linz\n' x2 Linz $file

    loads 'sku,\n1,a\n2,b\n' 1 a $file --header yes
    refuses 'sku,\nx1,a\nx2,b\n' '--header yes --key 1 --value 2' $file --header yes
    loads 'sku,\nx1,a\nx2,b\n' x1 a $file --header yes --key 1 --value 2
    loads 'Report,\nsku,price\nx1,a\n' x1 a $file --key sku --value price
    loads 'Report\nsku,price\nx1,a\n' x1 a $file --header yes
    says 1 get -b "b$files" sku
}

check_titles() {
    local title
    for title in 'Price list\tMay\na\tx\nb\ty' 'Report\t\nsku\tcity\na\tx' 'sku\tcity\n1\tx\n2\ty' \
        'sku\tprice\na\t1\nb\t2' 'Report\tMay\nkey\tvalue\na\tx' "Report\tMay$(seq -f '\n%g\tx' 200 | tr -d '\n')"; do
        refuses "$title\n" 'the first line may be a title or a heading'
    done
    for title in 'Article\tColour\npen\tred' 'Column1\tColumn2\nA1\tred' 'Item\t2024\nA1\t5'; do
        refuses "$title\n" '--header yes to skip it, or --header no'
        says 2 load -b refused <(cat file)
        has '0 written'
    done
    loads 'Article\tColour\npen\tred\n' pen red file --header yes
    says 1 get -b "b$files" Article
    refuses 'Stock\tMay\nsku\tprice\nA1\t2\n' 'may be a second one' file --header yes
    loads 'pen\tred\nmug\tblue\n' pen red file --header no
    loads 'user:1\tAda\nuser:2\tAlan\n' user:1 Ada
}

# The doubtful line comes late, so that an early write would show.
check_readings() {
    local rows line
    rows=$(seq -f 'k%g\t1\n' 300 | tr -d '\n')
    for line in 'k\t"blue, large"' '"k"\t1' 'k\tC:\\temp' 'k\tC:\\Users' 'k\t"two\nlines"'; do
        refuses "$rows$line\n" 'file:301: this line has quotes or backslashes' file --continue-on-error
        refuses "$rows$line\n" '--separator tab' file --header no
        says 2 load -b refused <(cat file)
        has '0 written'
    done
    refuses "${rows}k\tK\xf6ln\n" 'iconv -f WINDOWS-1252'
    refuses 'a1\t1\n' 'named .csv but contains tabs' file.csv
    line='1\t"{""a"":1}"\n2\tC:\\temp\n'
    loads "$line" 1 '{"a":1}' file --separator tab
    loads "$line" 2 'C:\temp' file --separator tab
    loads "$line" 2 $'C:\temp' file --format tsv
    says 0 load -b "b$files" file --format tsv --format json
    has '"skipped":2'
    loads '{u1}:name\tAda\n' '{u1}:name' Ada
    says 0 keys -b refused
    [ -z "$out" ] || fail "a refused file has written $out"
}

check_endings() {
    printf 'a\t1\nb\t2' >file
    says 0 load -b endings file
    has 'file:2: the last line has no line feed'
    echo >>file
    says 0 load -b endings file
    [[ $out != *'line feed'* ]] || fail "a warning about a complete file: $out"
    : >file
    says 0 load file
    has 'a dump that failed'
}

check_lines() {
    loads 'a\t1\n  \n\t\nb\t2\t\n' b 2
    refuses 'ada\tLovelace\t1815\n' 'more than two columns'
    loads '{"key":"a","value":"1"}\n  \n{"key":"b","value":"2"}\n' b 2
    loads '{"key":"a","value":{"n":1.10}}\n' a '{"n":1.10}'
    loads '{"_id":7,"doc":[1]}\n' 7 '[1]' file --key _id --value doc
    # shellcheck disable=SC2016
    loads '{"_id":{"$oid":"5f"},"n":1}\n' 5f '{"_id":{"$oid":"5f"},"n":1}' file --key _id
    loads '{"id":1}\n{"id":2,"value":3}\n' 2 '{"id":2,"value":3}' file --key id
    refuses '{"_id":7,"n":1}\n' 'load --key NAME'
    loads '{"id":2,"value":3}\n' 2 3 file --key id
    loads '\xff\xfekey\t1\nb\t2\n' b 2 file --format tsv
    printf '{"id":"u","team":"%s","bucket":"B"}\n' red red blue >file
    says 2 load file --key id --value team
    has 'give --bucket'
    says 0 load file --key id --value team -b teams
    has '1 record repeats a key with another value, such as lines 2 and 3'
    loads '"a"\t"1"\n' '"a"' '"1"' file --format tsv
    loads '{"key":7,"value":8}\n' 7 8
    printf 'a\t1\nb\nc\t1\nd\n' >file
    says 2 load file --continue-on-error
    has '2 written, 2 failed'
    has 'not loaded: lines 2, 4. '
    says 2 load file
    has 'not loaded: line 2, and the rest of the file. '
    refuses '{"key":"a","value":null}\n' '"value" is null'
    refuses '[{"key":"a"}]' "with - as its file: jq -c '.[]' file"
    refuses '{\n"key":"a"}' 'jq -c . file'
    refuses '{"key":"a","value":"1","expires_ms":4102444800}\n' 'appears to be in seconds'
    printf '{"key":"a","value":"1","expires_ms":1600000000000}\n{"key":"b","value":"1"}\n' >file
    says 0 load file
    has '1 written, 0 failed'
    has '1 expired'
    refuses '{"key":"a","value":"1"}\n{"key":"b","value":"1","ttl":60}\n' 'write "expires_ms"'
    refuses '{"key":"a","value":"1","expires_at":"2030-01-01"}\n' 'write "expires_ms"'
    loads '{"key":"a","value":"1","ttl":60}\n' a 1 file --ttl 1h
    loads '{"key":"a","value":"1","ttl":-1}\n{"key":"b","value":"1","ttl":1,"expires_ms":null}\n' a 1
}

check_foreign() {
    refuses '\x1f\x8b\x08\x00\n' 'with - as its file: gzip -dc file'
    refuses '\x28\xb5\x2f\xfd\x04' 'zstd -dc file'
    refuses '\x50\x2a\x4d\x18\x04\x00\x00\x00' 'zstd -dc file'
    refuses '\xfd7zXZ\x00' 'xz -dc file'
    refuses 'PK\x03\x04' 'zip file'
    refuses '\xff\xfea\x00\t\x001\x00\r\x00\n\x00' 'iconv -f UTF-16 -t UTF-8 file'
    refuses 'a\x00\t\x001\x00\r\x00\n\x00' 'UTF-16 without a byte order mark' file --format tsv
    refuses '\x00a\x00\t\x001\x00\n' 'this is a binary file'
    refuses 'REDIS0010\xfa\x09redis-ver\x067.0.15\xfa\nredis-bits' 'Redis RDB file'
    # shellcheck disable=SC2016
    refuses '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n' 'redis-cli --pipe'
    refuses 'SQLite format 3\x00\x10\t\x01\n' 'SQLite'
    refuses '\x7fELF\x02\t\x01\n\x00\x00\n' 'binary file'
    loads 'a\x01\t\x02\nREDIS0010\t1\n' REDIS0010 1 file --header no
    refuses 'a\t1\rb\t2\r' 'bare carriage return'
}

for n in 1 2 3; do
    node_start "$n" "$QUORATE_BIN/quorate-node"
done
nodes_found 64
check_tables
check_headings
check_titles
check_readings
check_endings
check_lines
check_foreign
node_stop 1 2 3
[ "$failures" = 0 ]
