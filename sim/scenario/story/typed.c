// SPDX-License-Identifier: Apache-2.0
// Counters, and groups of records: `typed` behind a command means a record of "$redis.0".
//
//     put via=n1 typed key=n value=100      a text
//     put via=n1 typed key=h field=a value=1, put via=n1 typed key=s member=x
//     add via=n1 key=n by=5, group via=n1 key=h
#include "sim/scenario/story/stage.h"

#include "base/text.h"
#include "node/data/counter.h"
#include "node/data/group.h"
#include "node/data/typed.h"

#include <inttypes.h>

static const char BUCKET[] = "$redis.0";

static struct slice key_make_typed(struct stage *stage, struct phrase *words)
{
    const char *field = phrase_value(words, "field", NULL);
    const char *member = phrase_value(words, "member", NULL);
    struct buffer rest = {0}, bytes = {0};
    struct slice key;

    if (field || member)
        buffer_add_format(&rest, "%c%s", field ? GROUP_HASH : GROUP_SET, field ? field : member);
    group_encode(slice_of_text(phrase_value(words, "key", "k")), buffer_slice(&rest), &bytes);
    key = arena_copy(&stage->arena, buffer_slice(&bytes));
    buffer_done(&rest);
    buffer_done(&bytes);
    return key;
}

void stage_name(struct stage *stage, struct phrase *words, struct slice *out_bucket,
                struct slice *out_key)
{
    bool typed = phrase_flag(words, "typed") || strcmp(words->items[0], "add") == 0 ||
                 strcmp(words->items[0], "group") == 0;

    *out_bucket = slice_of_text(phrase_value(words, "bucket", typed ? BUCKET : "b"));
    *out_key =
        typed ? key_make_typed(stage, words) : slice_of_text(phrase_value(words, "key", "k"));
}

struct slice stage_value(struct stage *stage, struct phrase *words)
{
    struct slice text = slice_of_text(phrase_value(words, "value", ""));
    struct buffer bytes = {0};
    struct slice value;

    if (!phrase_flag(words, "typed"))
        return text;
    typed_write_text(text, &bytes);
    value = arena_copy(&stage->arena, buffer_slice(&bytes));
    buffer_done(&bytes);
    return value;
}

// A text as it is; a sum as +2, or +2@n1a:3 where it is added to a text.
void say_value(const struct stage *stage, struct slice value, struct buffer *out)
{
    struct typed_sum sum;

    if (typed_read_sum(value, &sum) == 0) {
        buffer_add_format(out, "%+" PRIi64, sum.amount);
        if (sum.text.counter)
            buffer_add_u8(out, '@');
        if (sum.text.counter)
            say_dot(stage, sum.text, out);
        return;
    }
    if (value.size && value.data[0] == RENEWAL_TAG)
        value = slice_of_text("renewal");
    if (value.size && value.data[0] == RESET_TAG)
        value = slice_of_text("reset");
    text_add_shown(out, typed_is_text(value) ? slice_of(value.data + 1, value.size - 1) : value);
}

// " = 101" behind versions that are more than one text.
void say_total(const struct version *versions, uint32_t count, struct buffer *out)
{
    struct typed_view view;

    typed_view(versions, count, &view);
    if (view.kind == TYPED_NUMBER)
        buffer_add_format(out, " = %" PRIi64, view.number);
}

void say_group(const struct stage *stage, const struct reply *reply, struct buffer *out)
{
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        const struct scan_item *item = &reply->scan.items[i];
        struct slice group, rest;

        if (group_decode(item->key, &group, &rest))
            continue;
        buffer_add_format(out, i ? ", " : "");
        if (rest.size)
            text_add_shown(out, slice_of(rest.data + 1, rest.size - 1));
        buffer_add_format(out, rest.size ? ": " : "");
        say_versions(stage, item->versions, item->version_count, out);
    }
    buffer_add_format(out, reply->scan.item_count ? "%s" : "nothing%s",
                      reply->more ? ", more" : "");
}

void scene_add(struct stage *stage, struct phrase *words)
{
    const char *by = phrase_value(words, "by", "1");
    struct request request;

    request_make(stage, words, METHOD_ADD, &request);
    if (!typed_integer(slice_of_text(by), &request.write.amount))
        stage_wrong(stage, "by=%s is no number", by);
    else if (!stage->wrong[0])
        stage_ask(stage, words, &request);
}

void scene_group(struct stage *stage, struct phrase *words)
{
    struct request request;

    request_make(stage, words, METHOD_GROUP, &request);
    request.list.items_max =
        (uint32_t)stage_number(stage, phrase_value(words, "items_max", "0"), SCAN_ITEMS_MAX);
    request.lock.mode = phrase_flag(words, "locked") ? LOCK_SHARED : 0;
    if (!stage->wrong[0])
        stage_ask(stage, words, &request);
}
