# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0

# links_work PAGE: each link of an installed package's page leads to a file of the package, or to one of
# this release in the repository. Call it from the root of the checkout.
links_work() {
    local root links link
    root=$(awk -F '"' '{ field[$2] = $4 } END { print field["repository"] "/blob/v" field["version"] }' package.json)
    links=$(grep -oP '\]\(\K[^)#]+' "$1") || return 1
    for link in $links; do
        case $link in
        "$root"/*) [ -e "${link#"$root"/}" ] ;;
        *) [ -e "$(dirname "$1")/$link" ] ;;
        esac || { echo "$1: dead link: $link" && return 1; }
    done
}
