// SPDX-License-Identifier: Apache-2.0
// Appends well-formed restore points with the given lines to a backup, as a faulty feed would.
//
//     backup_append_main DIR COUNT LINES
#include "base/check.h"
#include "client/cli/backup/backup_chain.h"

#include <stdlib.h>

int main(int argc, char **argv)
{
    const struct keyring keys = {0};
    struct backup_chain chain;
    int code;

    check(argc == 4);
    code = backup_chain_open(&chain, argv[1], &keys);
    for (long left = strtol(argv[2], NULL, 10); !code && left > 0; left--) {
        backup_writer_start(&chain.writer, &chain.set.store, &keys);
        backup_writer_add(&chain.writer, slice_of_text(argv[3]));
        code = backup_chain_append(&chain, chain.label.from_ms, 0);
    }
    backup_chain_close(&chain);
    return code;
}
