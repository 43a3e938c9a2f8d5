// SPDX-License-Identifier: Apache-2.0
// One file of a backup. Unless it is encrypted, it is valid zstd, so `zstd -dc` prints its lines.
//
//     zstd frame         lines; see backup_lines.h
//     skippable frame    the label as JSON in a zstd frame, u32 size of that frame,
//                        u64 XXH3 of all preceding bytes of the file
//
// Encryption turns the first frame into a libsodium secretstream with messages of 64 KiB, and the
// label's frame into a box (backup_cipher.h). Errors are returned as in backup_store.h.
#ifndef CLIENT_CLI_BACKUP_BACKUP_FILE_H
#define CLIENT_CLI_BACKUP_BACKUP_FILE_H

#include "client/cli/backup/backup_store.h"
#include "gossip/keyring.h"

#include <sodium/crypto_secretstream_xchacha20poly1305.h>

// Zeroed at first.
struct backup_label {
    uint64_t number;
    uint64_t id;     // random; a file that replaces others inherits the id of the last one
    uint64_t parent; // the id of the file before it; 0: this is a base, which needs no other file
    uint64_t cluster;
    uint64_t seed;    // of the cluster's key hash
    uint64_t records; // puts and deletes
    // The files up to this one contain every write that was acknowledged before from_ms, and none
    // that began after until_ms. If from_ms is 0, the file is not a restore point.
    uint64_t from_ms, until_ms;
    bool is_atomic;      // the DynamoDB tables are known to contain only whole transactions
    bool is_whole;       // the Redis keys are known to contain only whole commits
    struct buffer users; // see node/data/security/access.h
    struct buffer cursor;
    struct buffer key;         // of the lines; empty unless the file is encrypted
    uint64_t size, lines_size; // of the file and of its first frame; not stored
};

void backup_label_done(struct backup_label *label);

// Zeroed at first. Errors are returned by backup_writer_finish.
struct backup_writer {
    struct backup_store *store; // NULL: it has not been started
    const struct keyring *keys;
    int file;
    int error;      // the first errno
    uint64_t bytes; // before compression
    uint64_t size;
    struct buffer piece; // compressed, but not yet written
    struct ZSTD_CCtx_s *zstd;
    struct XXH3_state_s *checksum;
    uint8_t key[crypto_secretstream_xchacha20poly1305_KEYBYTES];
    crypto_secretstream_xchacha20poly1305_state cipher;
};

// The file is encrypted unless the key ring is empty.
void backup_writer_start(struct backup_writer *writer, struct backup_store *store,
                         const struct keyring *keys);
void backup_writer_add(struct backup_writer *writer, struct slice lines);

// Appends the label and stores the file durably. Sets the label's key and sizes.
int backup_writer_finish(struct backup_writer *writer, struct backup_label *label,
                         const char *name);

// Removes an unfinished file. The writer can then be started again.
void backup_writer_done(struct backup_writer *writer);

// Reads only the label of a file of this size. ERR_DENIED: none of the keys is the right one.
int backup_label_read(struct backup_store *store, const struct keyring *keys, const char *name,
                      uint64_t size, struct backup_label *out);

// Receives a line without its line feed. An error ends the read; ERR_DAMAGED rejects the line.
typedef int backup_line_take(void *data, struct slice line);

// Reads all lines, and verifies the checksum at the end.
int backup_file_read(struct backup_store *store, const char *name, const struct backup_label *label,
                     backup_line_take *take, void *data);

#endif
