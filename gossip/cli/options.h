// SPDX-License-Identifier: Apache-2.0
// The command line of quorate-members.
#ifndef GOSSIP_CLI_OPTIONS_H
#define GOSSIP_CLI_OPTIONS_H

#include "gossip/cli/report.h"

enum format { FORMAT_TABLE, FORMAT_JSON, FORMAT_PLAIN };

enum { GIVEN_FORMAT = 1, GIVEN_WAIT = 2, GIVEN_TIMEOUT = 4 };

struct options {
    char **addresses;
    size_t count;
    const char *endpoints;  // their hosts are tried if no address answers; may be NULL
    bool ignores_endpoints; // QUORATE_ENDPOINTS is set, but only the default address is tried
    unsigned given;         // GIVEN_...
    uint64_t timeout_ms;
    enum format format;
    bool no_color;
    bool is_terminal; // of the output
    bool all;         // ask those that the asked ones name, too
    bool diff;        // print what differs only
    bool watch;
    uint64_t interval_ms; // of watching
    uint64_t wait;        // until so many are alive
    struct filter filter;
    struct guard guard; // the ring's label and keys; guard_done wipes them
};

// Answers --help and --version itself; on a mistake it says on stderr which one and exits with 2.
void members_options_read(int argc, char **argv, struct options *options);

#endif
