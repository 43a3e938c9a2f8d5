# SPDX-License-Identifier: Apache-2.0
# Prints the README's table from the rows of docs/reference/benchmarks.md, so that the two agree.

function row(title, peer, ratio) {
    gsub(/\*/, "", ratio)
    print "| " title " | " peer " | " ratio " |"
    rows++
}

BEGIN {
    FS = " *\\| *"
    print "| Workload | Compared with | Throughput ratio (range) |\n|---|---|---:|"
}
$2 ~ /^(Sessions|Rate limiter|Leaderboard|Transfers)$/ && $3 == "Valkey" && $4 ~ /\*/ {
    row($2 ", Redis API", $3, $4)
}
$2 == "A (50% updates), periodic" { row("YCSB A, Redis API, periodic syncs", "Cassandra", $4) }
$2 ~ /^((Durable writes|Reads at R=2), pipelined|Conditional writes)$/ { row($2 ", native API", $3, $4) }
END { exit rows != 8 }
