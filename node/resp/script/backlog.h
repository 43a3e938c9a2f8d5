// SPDX-License-Identifier: Apache-2.0
// Lets a script remove a range of a sorted set that is too large for one commit.
//
// When ZREMRANGEBYSCORE or ZREMRANGEBYLEX finds a backlog, the run discards the script's writes
// and commits only the removal of one page. The client's node then sends the script again. The last
// run is an ordinary atomic one, except that the command's reply includes the earlier pages.
//
// The last run must see what the first one saw. So members that the script has already named are
// left for that run, and nothing is removed in advance from a set that it has listed or counted.
#ifndef NODE_RESP_SCRIPT_BACKLOG_H
#define NODE_RESP_SCRIPT_BACKLOG_H

#include "node/data/program.h"

enum backlog_state {
    BACKLOG_IDLE,     // the present command is not such a removal
    BACKLOG_EXPECTED, // it is one, and has not read its first page
    BACKLOG_FITS,
    BACKLOG_REDUCED // a page has been removed, and the run must end
};

struct backlog {
    enum backlog_state state;
    struct buffer progress; // of all runs, for each removal: u64 id, u64 members
    struct buffer seen;     // u64 hashes of the records and listed keys of this run
    uint32_t removals;      // commands of this run
    uint64_t id;            // of the last of them
};

void backlog_done(struct backlog *backlog);

// Call these for each command of a script, and in between for each request that was served.
void backlog_command_begin(struct backlog *backlog, const struct slice *args, uint32_t count);
enum serving backlog_observe(struct backlog *backlog, struct execution *execution,
                             const struct request *request, const struct reply *reply);
void backlog_command_end(const struct backlog *backlog, struct buffer *reply);

#endif
