// SPDX-License-Identifier: Apache-2.0
#include "node/data/typed.h"

#include "base/buffer.h"
#include "base/err.h"
#include "node/data/counter.h"
#include "node/data/era.h"

enum { VALUE_TEXT };

void typed_write_text(struct slice text, struct buffer *out)
{
    buffer_add_u8(out, VALUE_TEXT);
    buffer_add_slice(out, text);
}

void typed_write_sum(const struct typed_sum *sum, struct buffer *out)
{
    buffer_add_u8(out, SUM_TAG);
    buffer_add_u64(out, sum->text.actor);
    buffer_add_varint(out, sum->text.counter);
    buffer_add_u64(out, sum->node);
    buffer_add_u64(out, (uint64_t)sum->amount);
}

int typed_read_sum(struct slice value, struct typed_sum *out)
{
    struct reader reader = reader_of(value);
    uint8_t tag = reader_u8(&reader);
    struct typed_sum sum;

    if (tag != SUM_TAG && tag != SERIES_TAG)
        return ERR_INVALID;
    sum.text.actor = reader_u64(&reader);
    sum.text.counter = reader_varint(&reader);
    sum.node = reader_u64(&reader);
    sum.amount = (int64_t)reader_u64(&reader);
    if (tag == SUM_TAG ? !reader_finished(&reader) : reader.failed)
        return ERR_INVALID;
    *out = sum;
    return 0;
}

bool typed_integer(struct slice text, int64_t *out)
{
    bool negative = text.size && text.data[0] == '-';
    size_t at = negative;
    uint64_t limit = (uint64_t)INT64_MAX + negative;
    uint64_t value = 0;

    if (text.size == at || (text.data[at] == '0' && text.size > 1))
        return false;
    for (; at < text.size; at++) {
        uint32_t digit = (uint32_t)text.data[at] - '0';

        if (digit > 9 || value > (limit - digit) / 10)
            return false;
        value = value * 10 + digit;
    }
    *out = (int64_t)(negative ? 0 - value : value);
    return true;
}

bool typed_is_text(struct slice value)
{
    return value.size && value.data[0] == VALUE_TEXT;
}

struct dot typed_base(const struct version *versions, uint32_t count)
{
    const struct version *text = counter_text(versions, count);

    return text ? text->dot : (struct dot){0};
}

void typed_view(const struct version *versions, uint32_t count, struct typed_view *out)
{
    const struct version *text = counter_text(versions, count);
    const struct object object = {.versions = (struct version *)(uintptr_t)versions,
                                  .count = count};
    struct typed_view view = {0};
    int64_t amount;
    int wraps = 0; // how often the running total has passed a bound, upwards less downwards

    if (text) {
        view.kind = TYPED_TEXT;
        view.text = slice_of(text->value.data + 1, text->value.size - 1);
        view.expires_ms = text->expires_ms;
        view.stamp = text->stamp;
        typed_integer(view.text, &view.number);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (&versions[i] == text || !counter_share(&object, text, &versions[i], &amount))
            continue;
        if (!view.kind || (!text && !versions[i].expires_ms))
            view.expires_ms = versions[i].expires_ms;
        if (!text && versions[i].stamp > view.stamp)
            view.stamp = versions[i].stamp;
        view.kind = TYPED_NUMBER;
        if (__builtin_add_overflow(view.number, amount, &view.number))
            wraps += amount > 0 ? 1 : -1;
    }
    if (wraps)
        view.number = wraps > 0 ? INT64_MAX : INT64_MIN;
    *out = view;
}

// ---- adding -------------------------------------------------------------------------------------

// A sum that has been reset stays as it is, so that the reset keeps its meaning.
static bool may_fold(const struct object *object, const struct version *version,
                     const struct typed_adder *adder, struct typed_addition *addition)
{
    struct typed_sum sum;

    if (typed_read_sum(version->value, &sum) || dot_compare(sum.text, addition->sum.text) != 0 ||
        sum_is_reset(object, version))
        return false;
    addition->unsettled |= !adder->settled && sum.node == adder->node &&
                           !era_actor_is_of(version->dot.actor, adder->actor);
    return sum_is_own(adder, version);
}

int typed_add(struct version *versions, uint32_t *count, const struct typed_adder *adder,
              int64_t amount, struct typed_addition *out)
{
    const struct version *text = counter_text(versions, *count);
    struct dot base = text ? text->dot : (struct dot){0};
    struct typed_addition addition = {.sum = {base, adder->node, amount}};
    struct typed_view view;
    const struct object object = {.versions = versions, .count = *count};
    struct typed_sum sum;
    uint32_t kept = 0;

    typed_view(versions, *count, &view);
    if (adder->base && dot_compare(*adder->base, base) != 0) {
        addition.sum.text = *adder->base;
        view = (struct typed_view){0};
        text = NULL;
    }
    if (text && !typed_integer(slice_of(text->value.data + 1, text->value.size - 1), &sum.amount))
        return ERR_INVALID;
    if (__builtin_add_overflow(view.number, amount, &addition.total))
        return ERR_TOO_LARGE;
    addition.fresh = view.kind == TYPED_NOTHING;
    for (uint32_t i = 0; i < *count; i++) {
        struct version version = versions[i];
        bool folded = may_fold(&object, &version, adder, &addition) &&
                      typed_read_sum(version.value, &sum) == 0;
        int64_t both;

        // The total fits, but two sums together may not. They then stay separate.
        if (folded && !__builtin_add_overflow(addition.sum.amount, sum.amount, &both)) {
            addition.sum.amount = both;
        } else {
            versions[i] = versions[kept];
            versions[kept++] = version;
        }
    }
    *count = kept;
    *out = addition;
    return 0;
}
