// SPDX-License-Identifier: Apache-2.0
#include "client/cli/security/cli_user.h"

#include "base/err.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_password.h"
#include "client/cli/cli_session.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/security/cli_exposure.h"
#include "client/quorate_access.h"
#include "net/secret.h"
#include "node/data/security/access.h"

#include <stdio.h>

static struct user_options {
    bool no_password;
    bool all;
    const char *prefix; // NULL: not given
} options;

#define AT(field) OPTION_AT(struct user_options, field)

static const struct option_row rows[] = {
    {"no-password", NULL, "No password: the user authenticates with a certificate for this name",
     option_on, AT(no_password)},
    {"all", NULL, "Instead of BUCKET: all buckets, and the cluster itself", option_on, AT(all)},
    {"prefix", "TEXT", "Only for keys with this prefix", option_text, AT(prefix),
     .repeat = OPTION_ONCE},
    {0},
};

const struct option_table user_table = {.rows = rows, .into = &options};

static const struct {
    const char *name;
    unsigned right;
} rights[] = {{"read", QUORATE_READ}, {"write", QUORATE_WRITE}, {"admin", QUORATE_ADMIN}};

enum { RIGHTS = sizeof rights / sizeof *rights };

// ---- answers ------------------------------------------------------------------------------------

// Tells of members that do not know it yet, and ends the client.
static int change_end(struct quorate_client *client, int err, struct quorate_result *result)
{
    const struct quorate_access *access = result->access;
    int code = err ? complain_result(result) : 0;

    if (!err && access && access->stored < access->members)
        complain("%u of %u members have the change; the others receive it when they are back",
                 access->stored, access->members);
    quorate_result_free(result);
    quorate_close(client);
    return code;
}

// By the values of enum quorate_contexts.
static const char *const seal_words[] = {"unseal", "seal", "seal-only", NULL};

// The members are surveyed first, because afterwards that may need a login.
static int access_on(struct cli *cli)
{
    struct buffer warning = {0};
    struct quorate_client *client;
    struct quorate_result *result;
    struct survey survey;
    int err, code = cli_survey(cli, &survey);

    if (code)
        return code;
    exposure_peer_warning(&survey.report, false, &warning);
    cli_survey_done(&survey);
    client = cli_open(cli);
    err = quorate_access_switch(client, true, &result);
    if (!err && warning.size)
        complain("warning: %.*s; then run %s", (int)warning.size, (const char *)warning.data,
                 suggest_command("access check"));
    buffer_done(&warning);
    return change_end(client, err, result);
}

int command_access(struct cli *cli)
{
    const char *word = cli->arguments[0];
    struct quorate_client *client;
    struct quorate_result *result;
    int seal = 0;
    int err;

    if (strcmp(word, "check") == 0)
        return command_access_check(cli);
    if (strcmp(word, "on") == 0)
        return access_on(cli);
    while (seal_words[seal] && strcmp(word, seal_words[seal]) != 0)
        seal++;
    if (strcmp(word, "off") != 0 && !seal_words[seal]) {
        complain("access takes on, off, check, seal, seal-only or unseal");
        return err_exit(ERR_INVALID);
    }
    client = cli_open(cli);
    err = seal_words[seal] ? quorate_access_seal(client, (enum quorate_contexts)seal, &result)
                           : quorate_access_switch(client, false, &result);
    return change_end(client, err, result);
}

// ---- the list -----------------------------------------------------------------------------------

static void rights_text(unsigned which, struct buffer *out)
{
    access_add_rights(out, which);
    buffer_add_u8(out, 0);
}

static void place_text(const struct quorate_right *right, struct buffer *out)
{
    if (right->bucket.size)
        buffer_add_format(out, "%.*s", (int)right->bucket.size, (const char *)right->bucket.data);
    else
        buffer_add_format(out, "all buckets");
    if (right->prefix.size)
        buffer_add_format(out, ", keys %.*s...", (int)right->prefix.size,
                          (const char *)right->prefix.data);
    buffer_add_u8(out, 0);
}

static void user_line(struct cell_table *table, const struct quorate_user *user,
                      const struct quorate_right *right)
{
    struct buffer what = {0}, where = {0};

    if (right && right->rights == QUORATE_READ && !right->prefix.size &&
        slice_is(slice_of(right->bucket.data, right->bucket.size), ACCESS_BACKUP_BUCKET)) {
        buffer_add(&what, "backup", sizeof "backup");
        place_text(&(struct quorate_right){0}, &where);
    } else if (right) {
        rights_text(right->rights, &what);
        place_text(right, &where);
    }
    cell_add(table, COLOUR_BOLD, "%s", user->name);
    cell_add(table, COLOUR_PLAIN, "%s", user->has_password ? "password" : "certificate");
    cell_add(table, COLOUR_PLAIN, "%s", right ? (char *)what.data : "none");
    cell_add(table, COLOUR_PLAIN, "%s", right ? (char *)where.data : "-");
    buffer_done(&what);
    buffer_done(&where);
}

static void list_text(struct output *output, const struct quorate_access *access)
{
    static const char *const headings[] = {"user", "authentication", "rights", "scope"};
    struct cell_table table = {0};

    output_format(output, access->on ? "access is on: clients must authenticate\n"
                                     : "access is off: every client has full access\n");
    if (access->contexts)
        output_format(output, access->contexts == QUORATE_CONTEXTS_SEALED
                                  ? "contexts are signed; unsigned contexts are still accepted\n"
                                  : "contexts are signed; unsigned contexts are rejected\n");
    if (!access->user_count)
        return;
    for (size_t i = 0; i < sizeof headings / sizeof *headings; i++)
        cell_heading(&table, headings[i]);
    for (size_t i = 0; i < access->user_count; i++) {
        const struct quorate_user *user = &access->users[i];

        for (size_t j = 0; j < user->right_count; j++)
            user_line(&table, user, &user->rights[j]);
        if (!user->right_count)
            user_line(&table, user, NULL);
    }
    output_table(output, &table);
}

static void right_json(struct buffer *out, const struct quorate_right *right)
{
    struct buffer names = {0};

    rights_text(right->rights, &names);
    json_open(out, NULL, '{');
    json_text(out, "rights", (char *)names.data);
    buffer_done(&names);
    json_bytes(out, (struct json_bytes){"bucket", "bucket_encoding", false},
               slice_of(right->bucket.data, right->bucket.size));
    json_bytes(out, (struct json_bytes){"prefix", "prefix_encoding", false},
               slice_of(right->prefix.data, right->prefix.size));
    json_close(out, '}');
}

static void list_json(struct output *output, const struct quorate_access *access)
{
    struct buffer json = {0};

    json_open(&json, NULL, '{');
    json_bool(&json, "on", access->on);
    json_text(&json, "contexts", access_seals_names[access->contexts]);
    json_open(&json, "users", '[');
    for (size_t i = 0; i < access->user_count; i++) {
        const struct quorate_user *user = &access->users[i];

        json_open(&json, NULL, '{');
        json_text(&json, "user", user->name);
        json_bool(&json, "password", user->has_password);
        json_open(&json, "grants", '[');
        for (size_t j = 0; j < user->right_count; j++)
            right_json(&json, &user->rights[j]);
        json_close(&json, ']');
        json_close(&json, '}');
    }
    json_close(&json, ']');
    output_object(output, &json);
}

typedef void access_write(struct output *output, const struct quorate_access *access);

static int access_list(struct cli *cli, access_write *text, access_write *json)
{
    struct quorate_client *client = cli_open(cli);
    struct quorate_result *result;
    int code = 0;

    if (quorate_access_show(client, &result))
        code = complain_result(result);
    else
        (cli->format == FORMAT_JSON ? json : text)(&cli->output, result->access);
    quorate_result_free(result);
    quorate_close(client);
    return code;
}

static int user_list(struct cli *cli)
{
    return access_list(cli, list_text, list_json);
}

// ---- users --------------------------------------------------------------------------------------

typedef int password_call(struct quorate_client *client, const char *name,
                          struct quorate_bytes password, struct quorate_result **out);

static int password_give(struct cli *cli, password_call *call)
{
    const char *name = cli->arguments[1];
    struct buffer password = {0};
    struct quorate_client *client;
    struct quorate_result *result;
    int err;

    if (!options.no_password && !password_new(name, &password)) {
        secret_forget(&password);
        return err_exit(ERR_INVALID);
    }
    client = cli_open(cli);
    err = call(client, name, quorate_bytes(password.data, password.size), &result);
    if (!err)
        session_set_password(cli->session, name, buffer_slice(&password));
    secret_forget(&password);
    return change_end(client, err, result);
}

static int user_add(struct cli *cli)
{
    return password_give(cli, quorate_user_add);
}

static int user_password(struct cli *cli)
{
    return password_give(cli, quorate_user_password);
}

static int user_remove(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    struct quorate_result *result;
    int err = quorate_user_remove(client, cli->arguments[1], &result);

    if (!err && cli->tls)
        complain("a certificate for this name will work again if the name is reused; revoke it "
                 "with quorate cert revoke");
    return change_end(client, err, result);
}

// ---- keys ---------------------------------------------------------------------------------------

static void key_show(struct cli *cli, const struct quorate_user_key *key)
{
    struct buffer json = {0};

    if (cli->format != FORMAT_JSON) {
        output_format(&cli->output,
                      "access key id      %s\nsecret access key  %s\nbearer token       %s\n",
                      key->id, key->secret, key->token);
        return;
    }
    json_open(&json, NULL, '{');
    json_text(&json, "id", key->id);
    json_text(&json, "secret", key->secret);
    json_text(&json, "token", key->token);
    output_object(&cli->output, &json);
}

static int user_key(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    struct quorate_result *result;
    struct quorate_user_key key;
    int err = quorate_user_add_key(client, cli->arguments[1], &key, &result);

    if (!err)
        key_show(cli, &key);
    explicit_bzero(&key, sizeof key);
    return change_end(client, err, result);
}

static int user_remove_key(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    struct quorate_result *result;
    int err = quorate_user_remove_key(client, cli->arguments[1], cli->arguments[2], &result);

    return change_end(client, err, result);
}

static void keys_text(struct output *output, const struct quorate_access *access)
{
    struct cell_table table = {0};

    if (!access->key_count)
        return;
    cell_heading(&table, "user");
    cell_heading(&table, "access key id");
    for (size_t i = 0; i < access->key_count; i++) {
        cell_add(&table, COLOUR_BOLD, "%s", access->keys[i].user);
        cell_add(&table, COLOUR_PLAIN, "%s", access->keys[i].id);
    }
    output_table(output, &table);
}

static void keys_json(struct output *output, const struct quorate_access *access)
{
    struct buffer json = {0};

    json_open(&json, NULL, '{');
    json_open(&json, "keys", '[');
    for (size_t i = 0; i < access->key_count; i++) {
        json_open(&json, NULL, '{');
        json_text(&json, "user", access->keys[i].user);
        json_text(&json, "id", access->keys[i].id);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    output_object(output, &json);
}

static int user_keys(struct cli *cli)
{
    return access_list(cli, keys_text, keys_json);
}

// ---- rights -------------------------------------------------------------------------------------

// "read,write"; 0 when it is none.
static unsigned rights_read(const char *text)
{
    unsigned all = 0;

    while (*text) {
        size_t size = strcspn(text, ",");
        int i = 0;

        while (i < RIGHTS && !slice_is(slice_of(text, size), rights[i].name))
            i++;
        if (i == RIGHTS)
            return 0;
        all |= rights[i].right;
        text += size + (text[size] == ',');
    }
    return all;
}

typedef int right_call(struct quorate_client *client, const char *name,
                       const struct quorate_right *right, struct quorate_result **out);

static int right_change(struct cli *cli, const char *command, right_call *call)
{
    struct quorate_right right = {.rights = rights_read(cli->arguments[2]),
                                  .prefix = quorate_text(options.prefix)};
    struct quorate_client *client;
    struct quorate_result *result;
    int err;

    if (strcmp(cli->arguments[2], "backup") == 0 && options.all && !options.prefix)
        right = (struct quorate_right){.rights = QUORATE_READ,
                                       .bucket = quorate_text(ACCESS_BACKUP_BUCKET)};
    if (!right.rights) {
        complain("%s: RIGHTS must be read, write or admin, or several separated by commas; or "
                 "backup, with --all and no prefix",
                 command);
        return err_exit(ERR_INVALID);
    }
    if ((cli->argument_count == 4) == options.all) {
        complain("%s takes a BUCKET or --all: see quorate %s --help", command, command);
        return err_exit(ERR_INVALID);
    }
    if ((!options.all && !*cli->arguments[3]) || (options.prefix && !*options.prefix)) {
        complain("%s: the bucket name or the prefix is empty; nothing was changed. Use --all for "
                 "all buckets, and omit --prefix for all keys",
                 command);
        return err_exit(ERR_INVALID);
    }
    if (!options.all)
        right.bucket = quorate_text(cli->arguments[3]);
    client = cli_open(cli);
    err = call(client, cli->arguments[1], &right, &result);
    return change_end(client, err, result);
}

static int user_grant(struct cli *cli)
{
    return right_change(cli, "user grant", quorate_user_grant);
}

static int user_revoke(struct cli *cli)
{
    return right_change(cli, "user revoke", quorate_user_revoke);
}

static const struct {
    const char *name;
    int arguments_min, arguments_max; // this word included
    int (*run)(struct cli *cli);
} words[] = {{"list", 1, 1, user_list},
             {"add", 2, 2, user_add},
             {"password", 2, 2, user_password},
             {"remove", 2, 2, user_remove},
             {"grant", 3, 4, user_grant},
             {"revoke", 3, 4, user_revoke},
             {"key", 2, 2, user_key},
             {"keys", 1, 1, user_keys},
             {"remove-key", 3, 3, user_remove_key}};

int command_user(struct cli *cli)
{
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcmp(cli->arguments[0], words[i].name) == 0 &&
            cli->argument_count >= words[i].arguments_min &&
            cli->argument_count <= words[i].arguments_max)
            return words[i].run(cli);
    }
    complain("user takes list, add NAME, password NAME, remove NAME, grant or revoke NAME RIGHTS "
             "BUCKET, key NAME, keys, or remove-key NAME ID: see quorate user --help");
    return err_exit(ERR_INVALID);
}

int user_make_admin(struct quorate_client *client, const char *name, struct slice password,
                    bool may_exist)
{
    const struct quorate_right all = {.rights = QUORATE_ADMIN};
    struct quorate_result *result = NULL;
    int code = 0;

    if (quorate_user_add(client, name, quorate_bytes(password.data, password.size), &result) &&
        !(may_exist && result->err == ERR_PRECONDITION))
        code = complain_result(result);
    quorate_result_free(result);
    if (code)
        return code;
    if (quorate_user_grant(client, name, &all, &result))
        code = complain_result(result);
    quorate_result_free(result);
    return code;
}
