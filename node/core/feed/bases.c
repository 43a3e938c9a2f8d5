// SPDX-License-Identifier: Apache-2.0
// A handle is not a hash of the bytes, because a forged cursor with the same hash could mislead
// another consumer.
#include "node/core/feed/bases.h"

#include "node/core/feed/api.h"

#include <stdlib.h>
#include <sys/queue.h>

enum {
    BASES_MAX = 2 * MEMBERS_MAX,
    MEMORY_SHARE = 12, // of memory_max, for each queue
    // Most consumers ask again at once, and released clients never use their handles.
    CURSORS_MAX = 256,
    AGE_US_MAX = 600000000
};

struct base {
    TAILQ_ENTRY(base) entry;
    struct base_name name;
    struct sections sections;
    uint64_t added_us;
};

TAILQ_HEAD(base_list, base);

// Cursors and lists have separate queues, so that unused cursors cannot displace the lists.
struct base_queue {
    struct base_list list; // the oldest first
    size_t count, bytes;
};

struct bases {
    struct base_queue cursors, lists;
    uint64_t issued;
};

static struct base_queue *queue_of(const struct node *node, enum base_kind kind)
{
    return kind == BASE_CURSOR ? &node->bases->cursors : &node->bases->lists;
}

static size_t size_of(const struct sections *sections)
{
    return sections->bytes.capacity + sections->ends.capacity;
}

static struct sections base_remove(struct base_queue *queue, struct base *base)
{
    struct sections sections = base->sections;

    TAILQ_REMOVE(&queue->list, base, entry);
    queue->count -= 1;
    queue->bytes -= size_of(&sections);
    free(base);
    return sections;
}

static void queue_trim(const struct node *node, struct base_queue *queue, size_t count_max)
{
    for (struct base *base = TAILQ_FIRST(&queue->list), *next; base; base = next) {
        struct sections sections;

        if (queue->count <= count_max && node->now_us - base->added_us < AGE_US_MAX &&
            queue->bytes <= node->settings.memory_max / MEMORY_SHARE)
            return;
        next = TAILQ_NEXT(base, entry);
        sections = base_remove(queue, base);
        sections_done(&sections);
    }
}

void feed_upkeep(struct node *node)
{
    queue_trim(node, &node->bases->cursors, CURSORS_MAX);
    queue_trim(node, &node->bases->lists, BASES_MAX);
}

void feed_new(struct node *node)
{
    node->bases = memory_new(sizeof *node->bases);
    TAILQ_INIT(&node->bases->cursors.list);
    TAILQ_INIT(&node->bases->lists.list);
}

void feed_done(struct node *node)
{
    queue_trim(node, &node->bases->cursors, 0);
    queue_trim(node, &node->bases->lists, 0);
    free(node->bases);
}

// Other nodes and earlier processes issue other handles.
static uint64_t handle_issue(struct node *node)
{
    uint64_t process = rng_mix(rng_mix(node->settings.self.id) + store_life(node->store));

    return rng_mix(process + ++node->bases->issued) | 1;
}

uint64_t bases_add(struct node *node, struct base_name name, struct sections *sections)
{
    struct base_queue *queue = queue_of(node, name.kind);
    struct base *base;

    if (size_of(sections) > node->settings.memory_max / MEMORY_SHARE) {
        sections_done(sections);
        return 0;
    }
    if (!name.handle)
        name.handle = handle_issue(node);
    base = memory_new(sizeof *base);
    *base = (struct base){.name = name, .sections = *sections, .added_us = node->now_us};
    TAILQ_INSERT_TAIL(&queue->list, base, entry);
    queue->count += 1;
    queue->bytes += size_of(sections);
    *sections = (struct sections){0};
    feed_upkeep(node);
    return name.handle;
}

static struct base *base_find(const struct node *node, struct base_name name)
{
    struct base *base;

    TAILQ_FOREACH(base, &queue_of(node, name.kind)->list, entry) {
        if (base->name.handle == name.handle && base->name.kind == name.kind &&
            base->name.peer == name.peer)
            break;
    }
    return base;
}

struct slice bases_find(const struct node *node, struct base_name name)
{
    const struct base *base = base_find(node, name);

    return base ? buffer_slice(&base->sections.bytes) : (struct slice){0};
}

struct sections bases_take(struct node *node, struct base_name name)
{
    struct base *base = base_find(node, name);

    return base ? base_remove(queue_of(node, name.kind), base) : (struct sections){0};
}

uint64_t bases_claim(struct node *node, uint64_t owner, struct slice bytes)
{
    struct base *base;

    TAILQ_FOREACH(base, &node->bases->lists.list, entry) {
        if (base->name.kind == BASE_RECEIVED && base->name.peer == owner &&
            slice_equal(buffer_slice(&base->sections.bytes), bytes)) {
            base->name.kind = BASE_CLAIMED;
            return base->name.handle;
        }
    }
    return 0;
}
