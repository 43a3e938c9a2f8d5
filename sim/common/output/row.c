// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/row.h"

#include "sim/common/output/digits.h"

const struct label_about label_about[LABELS] = {
#define X(name, key, title, number) [name] = {key, title, number},
    LABEL_MAP(X)
#undef X
};

void number_write(struct buffer *out, double value, unsigned digits)
{
    struct digits number;
    int last;

    if (value != value || value - value != 0) {
        buffer_add_format(out, "%s", value != value ? "nan" : value > 0 ? "inf" : "-inf");
        return;
    }
    number = digits_of(value, digits);
    if (number.exponent >= -5 && number.exponent < 15) {
        last = number.exponent - (int)number.count + 1;
        digits_write(out, &number, last < 0 ? last : 0);
        return;
    }
    if (number.negative)
        buffer_add_u8(out, '-');
    buffer_add_u8(out, (uint8_t)number.digits[0]);
    if (number.count > 1) {
        buffer_add_u8(out, '.');
        buffer_add(out, number.digits + 1, number.count - 1);
    }
    buffer_add_format(out, "e%d", number.exponent);
}

const char *number_text(struct arena *arena, double value, unsigned digits)
{
    struct buffer out = {0};
    const char *text;

    number_write(&out, value, digits);
    text = arena_text(arena, "%.*s", (int)out.size, (const char *)out.data);
    buffer_done(&out);
    return text;
}
