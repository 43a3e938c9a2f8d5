// SPDX-License-Identifier: Apache-2.0
// What submit.c and executor.c exchange inside a program and its result (node/data/program.h).
//
//      code        u8 kind, u8 is_3, u8 database,
//                  varint count, and for each watched key its sized name,
//                  for a block a u64 fingerprint after each name, and a varint count of commands,
//                  for a script its sized progress (backlog.h),
//                  the commands in RESP; a known script has its text, as in EVAL
//      output      u8 verdict, u8 method and sized key of a request that was denied,
//                  sized name of a command that scripts cannot call, the answer
#ifndef NODE_RESP_SCRIPT_CODE_H
#define NODE_RESP_SCRIPT_CODE_H

#include "node/data/program.h"
#include "node/resp/resp.h"

enum code_kind {
    CODE_COMMAND,
    CODE_SCRIPT,
    CODE_COMPILE, // SCRIPT LOAD; the answer is empty or an error
    CODE_WATCH,   // WATCH or a read; the answer begins with the fingerprints of the watched keys
    CODE_PARTS,   // some commands of a block; each of their replies is sized
    CODE_BLOCK
};

enum verdict {
    VERDICT_ANSWERED,
    VERDICT_UNDECLARED_KEY,
    VERDICT_TOO_LONG,
    VERDICT_NO_MEMORY,
    VERDICT_CONTINUES // in place of an answer, the output has the progress for the next run
};

static inline void code_add_sized(struct slice bytes, struct buffer *out)
{
    buffer_add_varint(out, bytes.size);
    buffer_add_slice(out, bytes);
}

static inline struct slice code_read_sized(struct reader *reader)
{
    return reader_slice(reader, reader_varint(reader));
}

static inline void code_add_command(const struct slice *args, uint32_t count, struct buffer *out)
{
    const struct resp_out resp = {out, false};

    resp_array(resp, count);
    for (uint32_t i = 0; i < count; i++)
        resp_text(resp, args[i]);
}

#endif
