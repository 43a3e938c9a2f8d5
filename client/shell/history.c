// SPDX-License-Identifier: Apache-2.0
#include "client/shell/history.h"

#include "base/file.h"
#include "client/shell/console.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEPT_BYTES = 128 << 10 };

// Reads the end of the file, and drops the rest once that is as large. The file is rewritten in
// place, because other shells may be appending to it.
static void lines_load(int file, off_t file_size)
{
    static char text[KEPT_BYTES + 1];
    off_t start = file_size > KEPT_BYTES ? file_size - KEPT_BYTES : 0;
    char *rest = text, *line;

    if (pread(file, text, KEPT_BYTES, start) <= 0)
        return;
    if (start)
        (void)strsep(&rest, "\n");
    if (rest && start > KEPT_BYTES && ftruncate(file, 0) == 0)
        (void)file_write_all(file, slice_of_text(rest));
    while ((line = strsep(&rest, "\n"))) {
        if (*line)
            console_remember(line);
    }
}

int history_open(void)
{
    const char *path = getenv("QUORATE_HISTORY"), *home = getenv("HOME");
    char usual[PATH_MAX] = "";
    struct stat about;
    int file;

    if (home && *home)
        (void)snprintf(usual, sizeof usual, "%s/.quorate_history", home);
    file = open(path ? path : usual, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (file >= 0 && fstat(file, &about) == 0)
        lines_load(file, about.st_size);
    return file;
}

void history_append(int file, const char *line)
{
    if (file >= 0 && !strchr(line, '\n'))
        (void)dprintf(file, "%s\n", line);
}

static bool is_like(const char *word, const char *pattern)
{
    return fnmatch(pattern, word, 0) == 0;
}

bool history_may_hold_secret(const struct words *words)
{
    bool is_user = false, is_load = false;

    for (int i = 0; i < words->count; i++) {
        const char *word = words->items[i];

        is_user |= is_like(word, "user");
        is_load |= is_like(word, "load");
        if (is_like(word, "--password-file*"))
            continue;
        if (is_like(word, "--pas*") || is_like(word, "-p*") || is_like(word, "*://*:*@*") ||
            (is_load ? is_like(word, "*:*@*")
                     : is_like(word, "--key") || is_like(word, "--key=*")) ||
            (is_user && (is_like(word, "add") || is_like(word, "password"))))
            return true;
    }
    return false;
}
