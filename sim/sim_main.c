// SPDX-License-Identifier: Apache-2.0
// quorate-sim: experiments on clusters that are not there.
#include "base/err.h"
#include "base/signals.h"
#include "base/version.h"
#include "node/io/config/machine_memory.h"
#include "sim/cluster/conflicts/command.h"
#include "sim/cluster/experiment/cluster.h"
#include "sim/cluster/experiment/detection.h"
#include "sim/faults/campaign/command.h"
#include "sim/scenario/explore/command.h"
#include "sim/scenario/story/command.h"
#include "sim/study/forecast/command.h"
#include "sim/study/placement/placement.h"
#include "sim/study/placement/run.h"
#include "sim/study/reproduce/reproduce.h"

#include <stdio.h>

static const char help[] =
    "Usage: quorate-sim COMMAND [OPTION...]\n\n"
    "Examples:\n"
    "  quorate-sim explore                # lessons in a browser\n"
    "  quorate-sim placement --keys 10k   # static sharding or consistent hashing?\n\n"
    "Commands:\n"
    "  explore     serve interactive lessons on sharding, quorums and repair\n"
    "  placement   compare placement schemes: load balance, data movement, queueing\n"
    "              latency, lookup cost and read staleness\n"
    "  cluster     run the node's code as a cluster in virtual time, and measure\n"
    "              latency, throughput, staleness, load per node and traffic\n"
    "  conflicts   compare last-write-wins, vector clocks, sets and compare-and-set\n"
    "  gossip      measure failure detection by pool size, loss and timings\n"
    "  forecast    forecast the load of a live cluster after changes\n"
    "  story       run a scenario: a script of commands to a small simulated cluster\n"
    "  check       run clusters under random faults and check the guarantees\n"
    "  reproduce   recompute published results and compare them with their sources\n\n"
    "quorate-sim COMMAND --help lists the options, and --version shows the version.\n";

int main(int argc, char **argv)
{
    signals_init();
    run_memory_set(machine_memory());
    if (argc > 1 && strcmp(argv[1], "placement") == 0)
        return placement_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "cluster") == 0)
        return cluster_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "conflicts") == 0)
        return conflicts_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "gossip") == 0)
        return detection_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "forecast") == 0)
        return forecast_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "check") == 0)
        return check_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "story") == 0)
        return story_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "explore") == 0)
        return explore_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "reproduce") == 0)
        return reproduce_main(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "--version") == 0) {
        printf("quorate-sim %s\n", version_text());
        return 0;
    }
    if (argc > 1 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-?") == 0)) {
        fputs(help, stdout);
        return 0;
    }
    if (argc > 1)
        fprintf(stderr, "quorate-sim: unknown command '%s'\n", argv[1]);
    fputs(help, stderr);
    return err_exit(ERR_INVALID);
}
