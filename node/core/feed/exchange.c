// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/exchange.h"

#include "node/core/feed/bases.h"
#include "node/core/runtime/peers.h"

enum { SHORT_FORM = 2 }; // a feed_ask begins with 0 or 1

struct short_form {
    uint64_t base, handle;
    struct slice list;
};

static void short_write(const struct short_form *form, const struct feed_ask *ask,
                        struct buffer *out)
{
    struct feed_ask rest = *ask;

    buffer_add_u8(out, SHORT_FORM);
    buffer_add_u64(out, form->base);
    buffer_add_varint(out, form->list.size);
    buffer_add_slice(out, form->list);
    buffer_add_u64(out, form->handle);
    rest.count = 0;
    feed_ask_encode(&rest, out);
}

// Returns whether the payload has the short form, and then reduces it to its feed_ask.
static bool short_read(struct slice *payload, struct short_form *out)
{
    struct reader reader = reader_of(*payload);

    if (reader_u8(&reader) != SHORT_FORM)
        return false;
    out->base = reader_u64(&reader);
    out->list = reader_slice(&reader, reader_varint(&reader));
    out->handle = reader_u64(&reader);
    *payload = reader_slice(&reader, reader_left(&reader));
    return true;
}

struct slice exchange_question_encode(struct node *node, uint64_t to, const struct feed_ask *ask,
                                      bool may_use_base)
{
    struct short_form form = {0};
    struct sections list = {0};

    node->scratch.size = 0;
    if (ask->wants_clocks || to == node->settings.self.id) {
        feed_ask_encode(ask, &node->scratch);
    } else {
        feed_list_encode(ask, &list);
        if (may_use_base)
            form.base = bases_claim(node, to, buffer_slice(&list.bytes));
        if (!form.base)
            form.list = buffer_slice(&list.bytes);
        short_write(&form, ask, &node->scratch);
        sections_done(&list);
    }
    return arena_copy(&node->arena, buffer_slice(&node->scratch));
}

int exchange_question_decode(struct node *node, uint64_t from, struct slice payload,
                             struct feed_ask *out)
{
    struct short_form form = {0};
    bool is_short = short_read(&payload, &form);
    int err = feed_ask_decode(payload, &node->arena, out);

    if (err || !is_short)
        return err;
    if (form.base)
        form.list = bases_find(node, (struct base_name){BASE_SENT, from, form.base});
    return form.list.size ? feed_list_decode(form.list, &node->arena, out) : ERR_NOT_FOUND;
}

// Only then can the coordinator's next question have the same list.
static bool is_current(const struct feed_ask *answer)
{
    for (uint32_t i = 0; i < answer->count; i++) {
        if (answer->list[i].outcome != FED_CURRENT)
            return false;
    }
    return true;
}

void exchange_answer_encode(struct node *node, uint64_t to, struct slice question,
                            const struct feed_ask *ask, struct buffer *out)
{
    struct sections base, list = {0};
    struct short_form form;

    if (!short_read(&question, &form)) {
        feed_ask_encode(ask, out);
        return;
    }
    base = bases_take(node, (struct base_name){BASE_SENT, to, form.base});
    feed_list_encode(ask, &list);
    node->scratch.size = 0;
    patch_make(&base, &list, &node->scratch);
    form.list = buffer_slice(&node->scratch);
    form.handle =
        is_current(ask) ? bases_add(node, (struct base_name){BASE_SENT, to, 0}, &list) : 0;
    short_write(&form, ask, out);
    sections_done(&list);
    sections_done(&base);
}

int exchange_answer_decode(struct node *node, uint64_t from, struct slice payload,
                           struct feed_ask *out)
{
    struct sections base, list = {0};
    struct short_form form = {0};
    bool is_short = short_read(&payload, &form);
    int err = feed_ask_decode(payload, &node->arena, out);

    if (err || !is_short)
        return err;
    base = bases_take(node, (struct base_name){BASE_CLAIMED, from, form.base});
    if (form.base && !base.bytes.size)
        return ERR_NOT_FOUND;
    err = patch_apply(buffer_slice(&base.bytes), form.list, &list.bytes);
    if (!err)
        err = feed_list_decode(buffer_slice(&list.bytes), &node->arena, out);
    if (!err && form.handle)
        (void)bases_add(node, (struct base_name){BASE_RECEIVED, from, form.handle}, &list);
    sections_done(&list);
    sections_done(&base);
    return err;
}
