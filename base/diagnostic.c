// SPDX-License-Identifier: Apache-2.0
#include "base/diagnostic.h"

#include "base/check.h"
#include "base/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void diagnostic_print(const char *format, ...)
{
    struct buffer out = {0};
    va_list arguments;
    char *text;
    size_t size;

    va_start(arguments, format);
    check(vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    for (const char *at = text; *at; at += size) {
        size = 1;
        while ((uint8_t)*at >= 0xc0 && ((uint8_t)at[size] & 0xc0) == 0x80) // one UTF-8 sequence
            size += 1;
        if (*at == '\n' || text_is_printable(slice_of(at, size)))
            buffer_add(&out, at, size);
        else
            text_add_shown(&out, slice_of(at, size));
    }
    if (out.size)
        (void)fwrite(out.data, 1, out.size, stderr);
    buffer_done(&out);
    free(text);
}
