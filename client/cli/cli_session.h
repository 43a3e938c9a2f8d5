// SPDX-License-Identifier: Apache-2.0
// The state that `quorate shell` shares with its commands. Each is a process that inherits
// the session as a file in memory. So a password appears in no argument, variable or file on disk.
#ifndef CLIENT_CLI_CLI_SESSION_H
#define CLIENT_CLI_CLI_SESSION_H

#include "client/cli/cli_options.h"
#include "net/secret.h"

enum { SESSION_TEXT = 288, SESSION_SPARES = 8, SESSION_CHAINS = 1 << 16 };
enum { SESSION_OPTIONS = 1 << 15 };

// For commands on keys. Zero and "" select the default.
struct session_settings {
    int r, w, pr, pw;
    bool strict, traces;
    char bucket[SESSION_TEXT];
    char node[SESSION_TEXT], node_address[SESSION_TEXT];
};

struct session {
    int file;
    struct session_settings settings;
    uint32_t timeout_ms;
    unsigned text_commands; // OPTIONS_* of the commands whose default format is text
    bool is_script;         // commands have no standard input
    bool hints_last;        // the hint under siblings recommends --context last
    // The shell's own connection options, for the commands that its commands suggest.
    char endpoint_options[SESSION_OPTIONS], credential_options[SESSION_OPTIONS];
    char user[SESSION_TEXT];
    uint8_t password[PASSWORD_MAX];
    size_t password_size;
    uint64_t cluster;                          // of the spares
    char spares[SESSION_SPARES][SESSION_TEXT]; // members for when no endpoint answers
    bool has_spares;
    uint64_t chains[SESSION_CHAINS]; // by hash: the file offset of the newest context, or 0
};

// Makes a session, which lasts as long as the process. Returns NULL and sets errno on failure.
struct session *session_new(void);

// The session of the shell that has started this process, or NULL.
struct session *session_inherit(void);

// Fills in what the command's own options leave open.
void session_apply(struct cli *cli, const struct command *command);

// Whether the command runs in a shell whose prompt shows a bucket.
bool session_has_bucket(const struct cli *cli);

// If it does, tells the user of a terminal which buckets the command uses instead.
void session_note_buckets(const struct cli *cli, const char *command, const char *buckets);

// Stores the password if `user` is the session's. The session may be NULL.
void session_set_password(struct session *session, const char *user, struct slice password);

void session_set_spares(struct session *session, const struct quorate_topology *topology);

// Remembers the causal context of a key.
void session_remember(const struct cli *cli, struct quorate_key key, struct quorate_bytes context);

// Appends the remembered context, and pins the command to its cluster unless it has one already.
// Returns false if there is no context.
bool session_recall(struct cli *cli, struct quorate_key key, struct buffer *out);

#endif
