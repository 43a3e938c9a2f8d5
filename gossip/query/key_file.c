// SPDX-License-Identifier: Apache-2.0
#include "gossip/query/key_file.h"

#include "base/text.h"
#include "gossip/keyring.h"

#include <errno.h>
#include <stdio.h>

enum { KEY_FILE_MAX = 4096 };

int option_key_file(const struct option_row *row, void *at, const char *path, struct buffer *why)
{
    FILE *file = fopen(path, "re");
    char text[KEY_FILE_MAX];
    size_t size;
    int err;

    (void)row;
    if (!file)
        return option_refuse(why, "%s", strerror(errno));
    size = fread(text, 1, sizeof text, file);
    err = ferror(file) || size == sizeof text ? option_refuse(why, "not a valid key file")
                                              : keyring_read(at, slice_of(text, size), why);
    (void)fclose(file);
    explicit_bzero(text, sizeof text);
    return err;
}
