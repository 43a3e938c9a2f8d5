// SPDX-License-Identifier: Apache-2.0
// Validates requests for typed buckets.
#include "node/core/types/typed.h"

#include "node/core/types/api.h"
#include "node/core/types/state.h"
#include "node/data/expiry/renewal.h"
#include "node/data/sorted/score.h"

#include <stdlib.h>

static const char *order_wrong(const struct request *request)
{
    if (request->list.from.size > SPAN_BOUND_MAX || request->list.to.size > SPAN_BOUND_MAX)
        return "from and to must not be longer than a key can be";
    if (request->list.after.size > SPAN_BOUND_MAX)
        return "after must be the cursor from the previous reply";
    if (request->list.counts)
        return "count cannot be combined with ordered, from, to or reverse";
    if (!request->key.size &&
        (request->list.reverse || !bucket_class_of(request->bucket)->is_walkable))
        return "an ordered read needs a key, unless it reads a bucket $table.NAME or $index.NAME "
               "forwards";
    return NULL;
}

bool put_renews(const struct request *request)
{
    return request->lock.mode && request->method == METHOD_PUT &&
           request->write.condition == CONDITION_UNCHANGED &&
           bucket_class_of(request->bucket)->has_kinds &&
           group_kind_of(request->key) == GROUP_TEXT &&
           slice_is(request->write.value, RENEWAL_REQUEST);
}

static const char *record_wrong(const struct request *request)
{
    struct slice group, rest;
    bool has_kinds = bucket_class_of(request->bucket)->has_kinds;

    if (request_is_ordered(request) && order_wrong(request))
        return order_wrong(request);
    if (request->method == METHOD_GROUP && !request_is_ordered(request) &&
        request->list.after.size && request->list.after.size != TREE_KEY_SIZE)
        return "after must be the cursor from the previous reply";
    if (request->method == METHOD_GROUP && request->list.distinct &&
        (!has_kinds || request->key.size))
        return "distinct: requires a bucket $redis.NAME and an empty key";
    if (request->method == METHOD_GROUP && !request->key.size && !request->list.counts)
        return NULL;
    if (group_decode(request->key, &group, &rest))
        return "a key in a typed bucket must consist of the length of the group name, the group "
               "name and a suffix";
    if (has_kinds && rest.size && rest.data[0] != GROUP_HASH && rest.data[0] != GROUP_SET &&
        rest.data[0] != GROUP_SORTED &&
        !(rest.data[0] == GROUP_ALIAS && request_is_ordered(request)))
        return "the suffix of a key must begin with h for a hash field, s for a set member or z "
               "for a member of a sorted set";
    if (request->method == METHOD_GROUP && request->list.counts && (!has_kinds || rest.size != 1))
        return "count: requires a key in a bucket $redis.NAME with the suffix h for fields or s "
               "for members";
    if (request->method == METHOD_ADD && has_kinds && rest.size && rest.data[0] != GROUP_HASH)
        return "add: a set member cannot be incremented";
    // Later entries would take such a deadline for the key's. Tools copy keys with exact ones.
    if (request->method == METHOD_PUT && has_kinds && rest.size && request->write.ttl_ms &&
        !request->lock.mode && !request->lock.releases) // the Redis API's cache of scripts may
        return "a field or member cannot have its own TTL: expire the whole key with quorate "
               "expire "
               "or the Redis command EXPIRE, or store the entry under its own key";
    if (request->method == METHOD_PUT && !typed_is_text(request->write.value) &&
        !put_renews(request) && !request->write.is_program)
        return "a value in a typed bucket must be a zero byte followed by a string";
    return NULL;
}

static int sorted_refusal(struct node *node, const struct request *request, const char **out_text)
{
    struct slice value = request_write(request)->value;

    if (request->method == METHOD_PUT &&
        !member_position(&node->arena, request->key, slice_of(value.data + 1, value.size - 1))
             .size) {
        *out_text = "a member of a sorted set needs a number as its value, and at most 2031 bytes "
                    "together with its key";
        return ERR_INVALID;
    }
    return 0;
}

int typed_refusal(struct node *node, const struct request *request, const char **out_text)
{
    struct slice group, rest;

    if (!bucket_is_typed(request->bucket)) {
        *out_text = "only typed buckets have counters and groups: their names begin with $redis., "
                    "$table. or $index.";
        return ERR_INVALID;
    }
    *out_text = record_wrong(request);
    if (*out_text)
        return ERR_INVALID;
    if (group_decode(request->key, &group, &rest) == 0 && group.size + rest.size > GROUP_SIZE_MAX) {
        *out_text = GROUP_SIZE_TEXT;
        return ERR_TOO_LARGE;
    }
    if (record_is_scored(request->bucket, request->key) ||
        record_is_alias(request->bucket, request->key))
        return sorted_refusal(node, request, out_text);
    return 0;
}

void typed_new(struct node *node)
{
    node->types = memory_new(sizeof *node->types);
}

void typed_done(struct node *node)
{
    free(node->types);
}
