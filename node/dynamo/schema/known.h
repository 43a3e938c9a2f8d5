// SPDX-License-Identifier: Apache-2.0
// Descriptions of tables that were read lately, for plain reads and to save parsing them
// again. Each stays as long as an operation uses it.
#ifndef NODE_DYNAMO_SCHEMA_KNOWN_H
#define NODE_DYNAMO_SCHEMA_KNOWN_H

#include "node/dynamo/schema/table.h"

enum { KNOWN_MAX = 64 };

struct known {
    struct arena arena;
    struct slice text;
    struct table table;
    uint64_t read_ms;
    uint32_t uses;         // one of them is the list's
    uint64_t confirmed_ms; // a quorum has returned it since then
    uint64_t wanted_ms;    // when a request other than a read last used it
};

struct known_list {
    struct known *tables[KNOWN_MAX];
    uint32_t count;
    uint32_t turn; // the one that goes when there are too many
};

void known_list_done(struct known_list *list);

// One more use of a description that is not older than `age_max_ms`, or NULL.
struct known *known_list_find(struct known_list *list, struct slice name, uint64_t now_ms,
                              uint64_t age_max_ms);

// The same whatever its age, which begins anew: nobody can say now whether it has changed.
struct known *known_list_renew(struct known_list *list, struct slice name, uint64_t now_ms);

// One use of the description with this text, parsed unless it is known. NULL if it is corrupt.
struct known *known_add(struct known_list *list, struct slice text, uint64_t now_ms);

void known_forget(struct known_list *list, struct slice name);

// One use less.
void known_leave(struct known *known);

#endif
