// SPDX-License-Identifier: Apache-2.0
// Memory that is about to be used comes into the processor's cache, while other things are done.
#ifndef BASE_EXPECT_H
#define BASE_EXPECT_H

#include <stddef.h>
#include <stdint.h>

enum { CACHE_LINE = 64 };

// Nothing is read: any address will do, also NULL.
static inline void expect_bytes(const void *at, size_t size)
{
    uintptr_t end = (uintptr_t)at + size;

    for (uintptr_t line = (uintptr_t)at & ~(uintptr_t)(CACHE_LINE - 1); line < end;
         line += CACHE_LINE)
        __builtin_prefetch((const void *)line);
    __asm__ volatile(""); // gcc drops the calls of a function that does nothing but this
}

#endif
