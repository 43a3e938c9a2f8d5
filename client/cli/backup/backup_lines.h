// SPDX-License-Identifier: Apache-2.0
// The lines of a backup file. Records and bucket properties are written as dump writes them
// (cli_record.h). There are two other kinds of line:
//
//     {"deleted":{"bucket":"users","key":"ada"}}
//     {"reset":{"first":256,"last":511}}
//
// A reset cancels all earlier lines for keys whose feed hash is in that range. The feed completes a
// reset before its next mark, so a restore point needs no line for the sweep.
#ifndef CLIENT_CLI_BACKUP_BACKUP_LINES_H
#define CLIENT_CLI_BACKUP_BACKUP_LINES_H

#include "client/cli/cli_record.h"
#include "client/quorate_changes.h"

// Appends the lines for an event of a raw feed, and adds the records among them to *records.
// `client` reads the outcome of DynamoDB transactions; the result is the error of such a read.
int backup_lines_write(struct quorate_client *client, const struct quorate_event *event,
                       struct buffer *out, uint64_t *records);

struct backup_line {
    enum { BACKUP_RECORD, BACKUP_DELETED, BACKUP_RESET } kind;
    struct record record; // only the names, if it is deleted
    uint32_t first, last; // of a reset
};

// Returns false if the line is malformed.
bool backup_line_read(struct slice text, struct backup_line *line);

#endif
