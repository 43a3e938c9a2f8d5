// SPDX-License-Identifier: Apache-2.0
// Users of a world (world.h), and requests in their names. All have the same password.
#ifndef TESTS_LIB_PEOPLE_H
#define TESTS_LIB_PEOPLE_H

#include "tests/lib/query.h"

// A cluster of three nodes, without users.
struct world *people_world(uint64_t seed);

// Adds the admin root, eve without rights, and reader, writer and keeper (an admin) of bucket "b";
// then switches access on.
void people_add(struct world *world);

struct identity people_user(const char *name);

// Fails the test when no reply comes.
struct world_reply people_ask(struct world *world, uint32_t node, const struct request *request,
                              struct identity who);

// A request about a user.
struct request people_wish(enum access_action action, const char *user);

// Done by root. 0, or the reply's error.
int people_change(struct world *world, uint32_t node, enum access_action action, const char *user);
int people_give(struct world *world, const char *user, unsigned rights, const char *bucket);

// 0, or what the node would refuse this user with; "" is nobody.
int people_refusal(struct world *world, uint32_t node, const char *name,
                   const struct request *request);

#endif
