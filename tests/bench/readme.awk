# SPDX-License-Identifier: Apache-2.0
# Prints a table of the README from the rows of docs/reference/benchmarks.md, so that the two agree:
# the latencies with -v table=failures, and otherwise the throughput and the range of the losses to Valkey.

function row(title, peer, ratio) {
    gsub(/\*/, "", ratio)
    print "| " title " | " peer " | " ratio " |"
    rows++
}

function note_loss(ratio) {
    gsub(/\*| \(.*/, "", ratio)
    against_valkey++
    if ((ratio += 0) >= 1)
        return
    if (!losses++ || ratio < lowest)
        lowest = ratio
    if (ratio > highest)
        highest = ratio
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
$3 == "Valkey" && $4 ~ /\*/ { note_loss($4) }
$4 == "Valkey" { note_loss($5) }
$2 == "Sessions" && $3 == "Valkey" && $4 ~ /\*/ { row($2 ", Redis API", $3, $4) }
$2 == "A (50% updates), periodic" { row("YCSB A, Redis API, periodic syncs", "Cassandra", $4) }
$2 ~ /^(Durable writes, pipelined|Conditional writes)$/ { row($2 ", native API", $4, $5) }
END {
    if (losses)
        printf "\nquorate loses to Valkey in %d of %d workloads, with ratios from %.2f to %.2f.\n",
            losses, against_valkey, lowest, highest
    exit rows != (table == "failures" ? 3 : 4)
}
