// SPDX-License-Identifier: Apache-2.0
#include "gossip/query/key_file.h"

#include "base/text_file.h"
#include "gossip/keyring.h"

enum { KEY_FILE_MAX = 8192 };

int option_key_file(const struct option_row *row, void *at, const char *path, struct buffer *why)
{
    struct buffer text = {0};
    int err = text_file_read(path, KEY_FILE_MAX, &text, why);

    (void)row;
    if (!err) {
        err = keyring_read(at, buffer_slice(&text), why);
        explicit_bzero(text.data, text.capacity);
    }
    buffer_done(&text);
    return err;
}
