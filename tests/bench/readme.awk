# SPDX-License-Identifier: Apache-2.0
# Prints a table of the README from the rows of docs/reference/benchmarks.md, so that the two agree:
# the latencies with -v table=failures, and otherwise the throughput.

function row(title, peer, ratio) {
    gsub(/\*/, "", ratio)
    print "| " title " | " peer " | " ratio " |"
    rows++
}

BEGIN {
    FS = " *\\| *"
    if (table == "failures")
        print "| One node of three | quorate, native API | quorate, Redis API | Cassandra | etcd |\n|---|---:|---:|---:|---:|"
    else
        print "| Workload | Compared with | Throughput ratio (range) |\n|---|---|---:|"
}
table == "failures" && $2 ~ /^(Paused|Disk hangs|5% packet loss)$/ {
    split($4, failed, " ")
    split($5, p99, /\*\*/)
    cells[$2] = cells[$2] " " p99[2] " ms" (failed[1] == "0" ? "" : " (" failed[1] " failed)") " |"
    if (++columns[$2] == 4) {
        print "| " $2 " |" cells[$2]
        rows++
    }
}
table == "failures" { next }
$2 ~ /^(Sessions|Rate limiter|Leaderboard|Transfers.*)$/ && $3 == "Valkey" && $4 ~ /\*/ {
    row($2 ", Redis API", $3, $4)
}
$2 == "A (50% updates), periodic" { row("YCSB A, Redis API, periodic syncs", "Cassandra", $4) }
$2 ~ /^((Durable writes|Reads at R=2), pipelined|Conditional writes)$/ { row($2 ", native API", $4, $5) }
END { exit rows != (table == "failures" ? 3 : 9) }
