# SPDX-License-Identifier: Apache-2.0
#
# See docs.sh. First comes the list of all files, then the pages. Links are looked at in the end, when
# all headings are known.

BEGIN {
    words_max = 45
}

function complain(file, line, what) {
    printf "%s:%d: %s\n", file, line, what
    bad = 1
}

# ---- sentences: of a paragraph, an item of a list, a cell of a table ---------------------------------

# Ends at . ! or ? before a blank, also with a bracket, a quote or stars behind it.
function count_words(file, line, text,    words, count, i, run) {
    count = split(text, words, /[ \t]+/)
    for (i = 1; i <= count; i++) {
        if (words[i] ~ /[A-Za-z0-9]/)
            run++
        if (words[i] ~ /[.!?][])"*_`]*$/ || i == count) {
            if (run > words_max)
                complain(file, line, "a sentence of " run " words (" words_max " at most)")
            run = 0
        }
    }
}

function end_paragraph() {
    if (paragraph != "")
        count_words(page, paragraph_line, paragraph)
    paragraph = ""
}

function add_line(text) {
    if (paragraph == "")
        paragraph_line = FNR
    paragraph = paragraph " " text
}

function count_cells(text,    cells, count, i) {
    count = split(text, cells, "|")
    for (i = 1; i <= count; i++)
        count_words(FILENAME, FNR, cells[i])
}

# ---- links ---------------------------------------------------------------------------------------

# The anchor that a heading gets: small letters, blanks as -, no other signs.
function anchor(text) {
    gsub(/[^A-Za-z0-9 _-]/, "", text)
    gsub(/ /, "-", text)
    return tolower(text)
}

# PAGE/../TARGET without . and ..
function resolve(from, target,    parts, count, out, i, depth) {
    sub(/[^\/]*$/, "", from)
    count = split(from target, parts, "/")
    for (i = 1; i <= count; i++) {
        if (parts[i] == "" || parts[i] == ".")
            continue
        if (parts[i] == "..")
            depth--
        else
            out[++depth] = parts[i]
    }
    target = out[1]
    for (i = 2; i <= depth; i++)
        target = target "/" out[i]
    return target
}

function note_links(text,    target) {
    while (match(text, /\]\([^) ]+\)/)) {
        target = substr(text, RSTART + 2, RLENGTH - 3)
        text = substr(text, RSTART + RLENGTH)
        if (target !~ /^[a-z]+:/) {
            links++
            link[links] = target
            link_page[links] = FILENAME
            link_line[links] = FNR
        }
    }
}

function check_link(i,    target, place) {
    target = link[i]
    place = target ~ /#/ ? substr(target, index(target, "#") + 1) : ""
    sub(/#.*/, "", target)
    target = target == "" ? link_page[i] : resolve(link_page[i], target)
    if (!(target in exists))
        complain(link_page[i], link_line[i], "links to " link[i] ", which is not there")
    else if (place != "" && !((target, place) in headings))
        complain(link_page[i], link_line[i], "links to " link[i] ": no such heading")
}

# `node/core/write/put.c` from the top, `put.c` in any folder. * stands for anything, and so does the x of
# `x_test.c`.
function check_names(text,    name) {
    while (match(text, /`[A-Za-z0-9_\/.*-]+\.(c|h|sh|awk|md|txt|py|scd)`/)) {
        name = substr(text, RSTART + 1, RLENGTH - 2)
        text = substr(text, RSTART + RLENGTH)
        if (name ~ /\*|(^|\/)x[._]/ || (name ~ /\// && !(top(name) in exists)))
            continue
        if (!(name in exists) && !(name in base_names))
            complain(FILENAME, FNR, "names " name ", which is not there")
    }
}

function top(name) {
    return substr(name, 1, index(name, "/"))
}

# ---- reading -------------------------------------------------------------------------------------

FILENAME == "-" {
    exists[$0] = 1
    name = $0
    sub(/.*\//, "", name)
    base_names[name] = 1
    exists[top($0)] = 1
    for (folder = $0; sub(/\/[^\/]*$/, "", folder);)
        exists[folder] = 1
    next
}

FNR == 1 {
    end_paragraph()
    page = FILENAME
    fence = code = 0
}

/^ *```/ {
    end_paragraph()
    fence = !fence
    next
}

fence {
    next
}

# Code stands four columns in, behind an empty line.
/^    / && paragraph == "" {
    next
}

/^ *$/ {
    end_paragraph()
    next
}

{
    note_links($0)
    check_names($0)
}

/^#/ {
    end_paragraph()
    sub(/^#+ /, "")
    headings[FILENAME, anchor($0)] = 1
    next
}

/^\|/ {
    end_paragraph()
    count_cells($0)
    next
}

/^<!--/ {
    next
}

/^ *([-*]|[0-9]+\.) / {
    end_paragraph()
    sub(/^ *([-*]|[0-9]+\.) /, "")
}

{
    add_line($0)
}

END {
    end_paragraph()
    for (i = 1; i <= links; i++)
        check_link(i)
    if (bad)
        print "fix: correct the link or the name; make two sentences of one"
    exit bad
}
