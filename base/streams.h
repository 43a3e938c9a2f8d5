// SPDX-License-Identifier: Apache-2.0
// The standard streams of a program.
#ifndef BASE_STREAMS_H
#define BASE_STREAMS_H

#include <fcntl.h>
#include <unistd.h>

// Call this first in main. A socket must not take the number of a closed standard stream, and libuv
// aborts when it closes such a number. Writes to a closed standard output still fail.
static inline void streams_hold(void)
{
    for (int file = STDIN_FILENO; file <= STDERR_FILENO; file++) {
        if (fcntl(file, F_GETFD) < 0)
            (void)open("/dev/null", file == STDOUT_FILENO ? O_RDONLY : O_RDWR);
    }
}

#endif
