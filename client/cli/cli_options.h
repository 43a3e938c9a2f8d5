// SPDX-License-Identifier: Apache-2.0
// The options of the program: those that every command has, and those of requests for keys.
#ifndef CLIENT_CLI_CLI_OPTIONS_H
#define CLIENT_CLI_CLI_OPTIONS_H

#include "base/option.h"
#include "client/cli/cli_output.h"
#include "client/quorate.h"
#include "net/tls_context.h"

enum { WINDOW_MAX = 4096 }; // requests in flight

enum format {
    FORMAT_AUTO, // a table on a terminal, in a pipe the raw value
    FORMAT_TEXT,
    FORMAT_JSON,
    FORMAT_RAW,
    FORMAT_TSV,
    FORMAT_CSV
};

struct cli {
    struct output output;
    struct buffer endpoints; // terminated, once cli_read is through
    enum format format;
    enum format input_format; // of load: tsv, csv or auto
    uint32_t timeout_ms;      // 0: default
    bool tls;
    struct tls_files tls_files;
    const char *secrets;            // directory; NULL: not given
    uint64_t pinned;                // the cluster that the command works on; 0: not known yet
    const char *user;               // NULL: nobody logs in
    const char *password_file;      // NULL: not given
    struct buffer password;         // once it has been read
    const char *region;             // NULL: not given
    const struct command *commands; // all of the program's; the last has no name
    struct quorate_client *client;  // of cli_client; NULL: none yet
    // in a shell
    struct session *session;       // NULL: there is no shell
    struct shared_clients *shared; // NULL: the command is a process of its own
    bool keeps_endpoints;          // no other node gets requests
    bool may_use_spares;           // the endpoints are the shell's, and have not been tested yet
    bool uses_spares;              // they did not answer
    bool is_timed;
    bool wants_last_context;
    // requests for keys
    struct quorate_get_options get;
    struct quorate_put_options put;
    const char *bucket; // NULL: not given
    struct buffer context;
    bool latest;   // of gets
    bool collapse; // of gets: siblings count as one value if they are all equal
    bool literal;  // VALUE stands for itself
    // bucket set, bucket show
    bool defaults; // of the cluster, in place of a bucket
    // bucket set
    unsigned set;
    bool reset;
    struct quorate_bucket properties;
    struct quorate_quota quota;
    // counter add, hash add
    const char *amount; // a negative one, which is no option; NULL: see the arguments
    // what stands behind the command
    char **arguments;
    int argument_count;
};

// In cli.set, beside QUORATE_BUCKET_*: the option was given.
enum {
    CLI_SET_BLIND = 1 << 16,
    CLI_SET_CONTEXT = 1 << 17,
    CLI_IF_ABSENT = 1 << 18,
    CLI_IF_PRESENT = 1 << 19,
    CLI_IF_UNCHANGED = 1 << 20
};

// Which groups of options a command takes; they also say which formats it has.
enum {
    OPTIONS_READ = 1,   // --r --pr --strict --explain --bucket --latest
    OPTIONS_WRITE = 2,  // --w --pw --strict --explain --bucket --context --if --blind
    OPTIONS_BUCKET = 4, // --conflict --r --w --pr --pw --ttl --strict --reset
    OPTIONS_LOAD = 16,
    OPTIONS_VALUE = 32,           // --literal --if-absent --if-present --ttl
    OPTIONS_NAME = 64,            // --bucket --r
    OPTIONS_PLAN = 512,           // --region is a node's
    OPTIONS_SHOW = 2048,          // only those that every command has
    OPTIONS_RULES = 4096,         // --default
    OPTIONS_EXPIRE = 8192,        // --r --w --pw --strict --explain --bucket --ttl
    OPTIONS_KEYS = 16384,         // --bucket --r
    OPTIONS_DEMO = 32768,         // none that other commands have
    OPTIONS_BENCH = 256,          // --r --w --pr --pw --strict --bucket --blind
    OPTIONS_FIELDS = 65536,       // --r --bucket
    OPTIONS_FIELD_WRITE = 131072, // --w --pw --strict --bucket
    OPTIONS_USER = 1 << 24,       // those of user_right_table and user_password_table
    OPTIONS_WATCH = 1 << 29,      // only those that ask nodes
    OPTIONS_CERT = 524288,        // none that ask nodes
    OPTIONS_AMOUNT = 262144,      // an argument may be a negative number
    OPTIONS_SHELL = 1 << 20,      // only those that ask nodes
    OPTIONS_MEMBERS = 1 << 21,    // the same without --timeout and --region
    OPTIONS_ON_KEYS = OPTIONS_READ | OPTIONS_WRITE | OPTIONS_EXPIRE | OPTIONS_KEYS |
                      OPTIONS_FIELDS | OPTIONS_FIELD_WRITE | OPTIONS_WATCH
};

struct command {
    const char *name;      // "get", "cluster init"
    const char *arguments; // for the usage line
    const char *text;      // one sentence, then "\v" and more
    unsigned options;
    int arguments_min, arguments_max;
    int (*run)(struct cli *cli);     // returns the exit code
    const struct option_table *more; // options of its own, NULL: none
    const char *examples;            // as in struct option_line
    const char *common;              // the options that --help lists first; NULL: all its own
};

// The command that the first words name, or NULL. Its name has *out_words words.
const struct command *cli_command_find(const struct command *commands, int argc, char *const *argv,
                                       int *out_words);

// The command's option at `index`, or NULL after the last. A heading has no name.
const struct option_row *command_option(const struct command *command, int index);

// Whether the words are sure to have no option for the connection, and none that only prints help.
bool cli_options_are_plain(const struct command *command, char *const *words);

// Reads all options of a command. Ends the program for --help, and with 2 for what is wrong.
void cli_read(struct cli *cli, const struct command *command, int argc, char **argv);

// A large key may need longer than the default timeout. Unless --timeout is given, this extends the
// timeout of a feed that has timed out, until it has caught up. Returns whether it has just grown.
bool cli_feed_timeout(const struct cli *cli, const struct quorate_result *result,
                      uint32_t *timeout_ms);

// For a request of a bulk transfer: `given_ms` if that is set. Otherwise the timeout grows with the
// bytes to move and, since a reply's size is unknown, with repeated timeouts. 0 is the default.
uint32_t cli_transfer_timeout(uint32_t given_ms, size_t bytes, uint32_t timeouts);

// Where a program of ours is: beside this one, else it is left to PATH.
void program_path(const char *name, char out[4096]);

void cli_pause(uint32_t ms);
uint64_t cli_wall_ms(void); // since 1970

// Whether the command's requests must go to its endpoints, and to no other node.
bool cli_stays_with_endpoints(const struct cli *cli);

// Opens a client for the endpoints; ends the program when they are malformed, or a file for TLS is.
struct quorate_client *cli_open(struct cli *cli);
struct quorate_client *cli_attach(struct cli *cli, struct uv_loop_s *loop);

#endif
