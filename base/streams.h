// SPDX-License-Identifier: Apache-2.0
// The standard streams of a program.
#ifndef BASE_STREAMS_H
#define BASE_STREAMS_H

#include "base/diagnostic.h"
#include "base/err.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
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

// For atexit: ends the program with exit code 8 if standard output could not be written. A reader
// that has closed its pipe is no failure. After an earlier failure, errno no longer tells a pipe
// from a file.
static inline void streams_check_output(void)
{
    if ((fflush(stdout) == 0 && !ferror(stdout)) || lseek(STDOUT_FILENO, 0, SEEK_CUR) < 0)
        return;
    diagnostic_print("%s: cannot write to standard output\n", program_invocation_short_name);
    _exit(err_exit(ERR_IO));
}

#endif
