// SPDX-License-Identifier: Apache-2.0
// RESP, the protocol of Redis: commands found while they arrive, answers written.
//
//      *2\r\n$3\r\nGET\r\n$1\r\nk\r\n     an array of bulk strings, or
//      GET k\r\n                          a line as people type it
//
// What is refused, and in which words, is as Redis has it: clients know them.
#ifndef NODE_RESP_RESP_H
#define NODE_RESP_RESP_H

#include "base/buffer.h"

enum {
    RESP_ARGS_MAX = 1 << 20,    // of one command
    RESP_SMALL_ARGS = 10,       // of a command that is not large
    RESP_SMALL_BULK = 16 << 10, // bytes of one of its arguments
    RESP_LINE_MAX = 64 << 10    // bytes of a line, or of a number in front of something
};

// ---- commands -----------------------------------------------------------------------------------

// Where it is in the command that is arriving.
struct resp_scan {
    size_t bulk_max; // bytes of one argument
    size_t size_max; // bytes of a command
    size_t at;       // bytes passed
    uint32_t left;   // arguments yet to come
    bool is_large;   // it announces more than Redis accepts before AUTH
    char why[96];    // ERR_PROTOCOL: the answer, before the connection is closed
};

// `bytes` is all that has arrived from the command's first byte on, one at least; the memory may
// move between calls. 0: it is complete and takes *out_size bytes. ERR_AGAIN: more are needed.
// ERR_PROTOCOL: what follows means nothing. Limits hold for what is announced.
int resp_scan_more(struct resp_scan *scan, struct slice bytes, size_t *out_size);

// The arguments of a command, as slices into it or into `text`.
struct resp_args {
    struct slice *items;
    uint32_t count; // 0: an empty line, which has no answer
    uint32_t capacity;
    struct buffer text; // of lines with quotes
};
void resp_args_done(struct resp_args *args);

// Takes a complete command apart. ERR_PROTOCOL: a line whose quotes are not closed.
int resp_args_read(struct resp_scan *scan, struct slice command, struct resp_args *out);

// resp_scan_more and, once the command is complete, resp_args_read.
int resp_command_read(struct resp_scan *scan, struct slice bytes, struct resp_args *args,
                      size_t *out_size);

// ---- answers ------------------------------------------------------------------------------------

// Where an answer goes, and what the client reads: RESP2, or RESP3 with types of its own.
struct resp_out {
    struct buffer *to;
    bool is_3;
};

void resp_simple(struct resp_out out, const char *text); // +OK
void resp_error(struct resp_out out, struct slice text); // -ERR ..., in one line
void resp_number(struct resp_out out, int64_t number);   // :1
void resp_text(struct resp_out out, struct slice text);  // $1 a
void resp_word(struct resp_out out, const char *text);   // the same
void resp_decimal(struct resp_out out, int64_t number);  // the same, of a number
void resp_null(struct resp_out out);                     // nothing, where a text would be
void resp_null_array(struct resp_out out);               // nothing, where an array would be
void resp_array(struct resp_out out, size_t count);      // `count` answers follow
void resp_set(struct resp_out out, size_t count);        // the same, in no order
void resp_map(struct resp_out out, size_t count);        // `count` pairs follow

#endif
