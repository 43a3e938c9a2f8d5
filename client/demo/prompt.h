// SPDX-License-Identifier: Apache-2.0
// The commands that the demo adds to the shell.
#ifndef CLIENT_DEMO_PROMPT_H
#define CLIENT_DEMO_PROMPT_H

#include "client/demo/load.h"
#include "client/demo/nodes.h"
#include "client/shell/shell.h"

enum { PROMPT_ANY = NODES_MAX };

struct prompt {
    struct shell shell; // must be first
    struct relay *relay;
    struct nodes *nodes;
    struct load load;
    uint32_t on; // which node is asked, or PROMPT_ANY
};

extern const struct shell_host prompt_host;

#endif
