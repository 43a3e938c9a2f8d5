// SPDX-License-Identifier: Apache-2.0
// Reads the members of a span in order, page by page. The command holds the key's lock throughout,
// because a member whose score changed between two pages would be missed or seen twice.
#ifndef NODE_RESP_SORTED_SELECTION_H
#define NODE_RESP_SORTED_SELECTION_H

#include "node/data/sorted/score.h"
#include "node/resp/task.h"

struct selected {
    struct slice member, score;
    struct selected *next;
};

struct selection {
    struct key_span span; // the part that is left; `from` begins with GROUP_SORTED or GROUP_ALIAS
    uint64_t skip, limit;
    bool keeps; // the members are collected in `first`
    bool flips; // in the opposite order
    bool deletes;
    void (*then)(struct task *task);
    // The result.
    uint64_t count;
    bool is_exhausted;
    struct slice last_member;
    struct selected *first;
    // Private.
    struct selected *last;
    struct deletion *deletions, **round; // in task->pages
    uint32_t deletion_count, gone_count;
    uint32_t page_size, pages;
    bool has_members;
};

// All members in score order, or in the order of their names.
struct key_span selection_everything(bool by_name, bool reverse);

// Points task->state to the selection and reads up to its limit. It can be called again with a
// higher limit. If the key has another type, the command fails.
void selection_run(struct task *task, struct selection *selection);

// Members alone, each followed by its score, or each in an array with its score.
enum selection_layout { LAYOUT_MEMBERS, LAYOUT_FLAT, LAYOUT_PAIRS };

void selection_write(const struct selection *selection, enum selection_layout layout,
                     struct resp_out out);

#endif
