// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/lookup.h"

#include "base/check.h"
#include "base/err.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/marks.h"

struct asked {
    struct lookup *lookup;
    uint32_t number;
};

static bool key_equal(const struct table_key *key, const struct attribute *entry,
                      const struct attribute *item)
{
    const struct attribute *wanted = attribute_member(entry, key->name);
    const struct attribute *value = attribute_member(item, key->name);

    return key->name.size == 0 || (wanted && value && attribute_equal(wanted, value));
}

static void item_found(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    const struct asked *asked = what;
    struct lookup *lookup = asked->lookup;
    const struct table_keys *keys = &lookup->index->keys;
    const struct attribute *entry = &lookup->entries[asked->number];
    struct attribute *item = &lookup->items[asked->number];

    if (answer->err)
        lookup->err = answer->err;
    else if (item_read(lookup->arena, lookup->table, answer, op->expiry_ms, item))
        lookup->err = ERR_DAMAGED;
    if (!key_equal(&keys->hash, entry, item) || !key_equal(&keys->range, entry, item))
        item->count = 0;
    if (--lookup->open == 0)
        lookup->then(op, lookup);
}

void lookup_begin(struct operation *op, struct lookup *lookup)
{
    check(lookup->count > 0 && lookup->count <= LOOKUP_MAX);
    lookup->open = lookup->count;
    lookup->err = 0;
    for (uint32_t i = 0; i < lookup->count; i++) {
        struct asked *asked = arena_alloc(lookup->arena, sizeof *asked);
        struct place place = place_of_item(lookup->arena, lookup->table, &lookup->entries[i]);
        struct dynamo_question question = operation_question(DYNAMO_GET, &place);

        question.is_follow_up = true; // or a page could need more than the whole rate quota
        *asked = (struct asked){lookup, i};
        lookup->items[i] = (struct attribute){.type = ATTRIBUTE_M};
        marks_ask(op, &question, item_found, asked);
    }
}
