// SPDX-License-Identifier: Apache-2.0
#include "sim/common/number/number.h"

#include <stdlib.h>

// strtod sees only these characters, so it reads no blanks, hexadecimal digits, inf or nan.
bool decimal_read(struct slice *text, double *out)
{
    char copy[1024], *end;
    size_t size = 0;
    double value;

    for (; size < text->size && size < sizeof copy - 1 &&
           memchr("0123456789.eE+-", text->data[size], 15);
         size++)
        copy[size] = (char)text->data[size];
    copy[size] = 0;
    value = strtod(copy, &end);
    size = (size_t)(end - copy);
    if (size == 0 || size == sizeof copy - 1 || *copy == '+' || __builtin_isinf(value))
        return false;
    *text = slice_of(text->data + size, text->size - size);
    *out = value;
    return true;
}
