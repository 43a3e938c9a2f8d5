// SPDX-License-Identifier: Apache-2.0
// DIR/ca has the originals of the files that the cluster shares. DIR/admin and each DIR/NODE have a
// certificate of their own and copies of the originals, which every run brings up to date.
//
// The originals are created only while no certificate exists. Later, a missing one is an error,
// because a new CA or key would cut its holders off from the running cluster.
#include "client/cli/security/cli_secrets.h"

#include "base/arena.h"
#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/cli/security/cli_ca.h"
#include "net/secret.h"
#include "node/data/security/secrets.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ADMIN "admin"

enum { KEY_SIZE = 32, SHARED_CERTIFICATES = 2, LOGIN_MAX = 4096 };

static struct secrets_options {
    const char *shared;
    uint32_t days;
    bool renews;
} options;

#define AT(field) OPTION_AT(struct secrets_options, field)

static const struct option_row rows[] = {
    {"days", "COUNT", "Validity of the new certificates in days", option_number, AT(days), "365", 1,
     CA_DAYS, .repeat = OPTION_LAST},
    {"shared", "CA-DIR",
     "For containers: fill DIR itself for all nodes and the admin, with one certificate for the "
     "HOSTs that follow DIR. Existing files are kept, and the CA and password go to CA-DIR",
     option_text, AT(shared), .repeat = OPTION_ONCE},
    {"renew", NULL, "With --shared: replace the existing certificates", option_on, AT(renews)},
    {0},
};

const struct option_table secrets_table = {.rows = rows, .into = &options};

static const struct original {
    const char *name;
    enum { FROM_CA, RANDOM_KEY, RANDOM_LOGIN } source;
    bool is_for_admin, is_for_nodes;
} originals[] = {{SECRETS_CA, FROM_CA, true, true},
                 {SECRETS_CRL, FROM_CA, false, true},
                 {SECRETS_ADMIN_LOGIN, RANDOM_LOGIN, true, false},
                 {SECRETS_GOSSIP_KEY, RANDOM_KEY, true, true},
                 {SECRETS_CLUSTER_KEY, RANDOM_KEY, false, true},
                 {0}};

// ---- files --------------------------------------------------------------------------------------

static int refuse(int err, const char *subject, const char *text)
{
    complain("secrets: %s: %s", subject, text);
    return err_exit(err);
}

static int directory_make(const char *path)
{
    int error = mkdir(path, 0700) ? errno : file_sync_parent(path);

    return error && error != EEXIST ? refuse(ERR_IO, path, strerror(error)) : 0;
}

static int file_copy(const char *from, const char *to, const char *name)
{
    bool is_public = strcmp(name, SECRETS_CA) == 0 || strcmp(name, SECRETS_CRL) == 0;
    struct buffer bytes = {0};
    int code = ca_file_read(ca_path(from, name).text, &bytes);

    if (!code)
        code = ca_file_write(ca_path(to, name).text, buffer_slice(&bytes), is_public ? 0644 : 0600);
    secret_forget(&bytes);
    return code;
}

static int random_write(const char *directory, const struct original *file)
{
    uint8_t bytes[KEY_SIZE];
    struct buffer text = {0};
    int code;

    secret_random(bytes, sizeof bytes);
    if (file->source == RANDOM_LOGIN) { // the password can be part of a URL
        buffer_add_format(&text, ADMIN ":");
        text_add_base64url(&text, slice_of(bytes, sizeof bytes));
    } else {
        text_add_base64(&text, slice_of(bytes, sizeof bytes));
    }
    buffer_add_u8(&text, '\n');
    code = ca_file_write(ca_path(directory, file->name).text, buffer_slice(&text), 0600);
    explicit_bzero(bytes, sizeof bytes);
    secret_forget(&text);
    return code;
}

// Writes NAME:HASH for the NAME:PASSWORD in `from`, unless the file in `to` already matches it.
static int hash_update(const char *from, const char *to)
{
    struct buffer login = {0}, line = {0}, secret = {0}, why = {0};
    struct ca_path source = ca_path(from, SECRETS_ADMIN_LOGIN);
    struct ca_path target = ca_path(to, SECRETS_ADMIN_HASH);
    int code = text_file_read(source.text, LOGIN_MAX, &login, &why);
    const char *text = code ? "" : (const char *)login.data;
    size_t name = strcspn(text, ":") + 1, size = strcspn(text, "\n");

    if (code || name >= size) {
        code = refuse(ERR_INVALID, source.text, "cannot read NAME:PASSWORD from its first line");
    } else if (text_file_read(target.text, LOGIN_MAX, &line, &why) || line.size <= name ||
               memcmp(line.data, text, name) != 0 ||
               secret_read_text(text_trim(slice_of(line.data + name, line.size - name)), &secret) ||
               !secret_check(buffer_slice(&secret), slice_of(text + name, size - name))) {
        line.size = secret.size = 0;
        secret_make(slice_of(text + name, size - name), &secret);
        buffer_add_format(&line, "%.*s" SECRET_TEXT_PREFIX, (int)name, text);
        text_add_base64(&line, buffer_slice(&secret));
        buffer_add_u8(&line, '\n');
        code = ca_file_write(target.text, buffer_slice(&line), 0600);
    }
    secret_forget(&login);
    buffer_done(&line);
    buffer_done(&secret);
    buffer_done(&why);
    return code;
}

// Creates those that `directory` lacks. The password stays with the CA, unless an earlier release
// has put it into `directory`.
static int originals_create(const char *ca, const char *directory)
{
    const char *keeper = ca_file_exists(directory, SECRETS_ADMIN_LOGIN) ? directory : ca;
    bool is_new = strcmp(ca, directory) == 0 || !ca_file_exists(directory, SECRETS_GOSSIP_KEY);
    int code = directory_make(ca);

    if (!code && !ca_file_exists(ca, SECRETS_CA) && !ca_file_exists(directory, SECRETS_CA))
        code = ca_create(ca, CA_DAYS);
    for (const struct original *file = originals; !code && file->name; file++) {
        const char *to = file->is_for_nodes ? directory : keeper;

        if (!ca_file_exists(to, file->name) && (file->is_for_nodes || is_new))
            code = file->source == FROM_CA ? file_copy(ca, to, file->name) : random_write(to, file);
    }
    if (!code && ca_file_exists(keeper, SECRETS_ADMIN_LOGIN))
        code = hash_update(keeper, directory);
    return code;
}

static const char *certificate_file(const struct certificate_wish *wish)
{
    return wish->host_count ? SECRETS_NODE_CERT : SECRETS_ADMIN_CERT;
}

static int issue(struct cli *cli, const char *ca, const char *directory,
                 const struct certificate_wish *wish)
{
    struct ca_path path = ca_path(directory, certificate_file(wish));
    bool renews = ca_file_exists(directory, certificate_file(wish));
    int code = directory_make(directory);
    uint32_t days;

    if (!code)
        code = ca_issue(ca, wish, path.text, &days);
    if (!code)
        output_format(&cli->output, "%s %s, valid for %u days\n", renews ? "renewed" : "created",
                      path.text, days);
    return code;
}

// ---- one directory for all ----------------------------------------------------------------------

// The copy may contain further CAs or lists that the operator has added, so it is not overwritten.
static int shared_compare(const char *top, const char *name, bool *out_differs)
{
    struct ca_path from = ca_path(options.shared, name), to = ca_path(top, name);
    struct buffer original = {0}, copy = {0};
    int code;

    if (!ca_file_exists(options.shared, name))
        return 0;
    code = ca_file_read(from.text, &original);
    if (!code)
        code = ca_file_read(to.text, &copy);
    *out_differs = !code && !strstr((const char *)copy.data, (const char *)original.data);
    buffer_done(&original);
    buffer_done(&copy);
    return code;
}

// A cluster runs without its CA, so only a renewal fails.
static int shared_require_ca(void)
{
    if (ca_file_exists(options.shared, SECRETS_CA) && ca_file_exists(options.shared, CA_KEY))
        return 0;
    complain(
        "%s: the CA is missing from %s, so the certificates cannot be renewed; restore " SECRETS_CA
        " and " CA_KEY " there",
        options.renews ? "secrets" : "warning", options.shared);
    return options.renews ? err_exit(ERR_PRECONDITION) : 0;
}

static int shared_replace(struct cli *cli, const char *staged, const char *path)
{
    struct arena arena = {0};
    struct certificate_wish old = ca_inspect(path, &arena), issued = ca_inspect(staged, &arena);
    int error = rename(staged, path) ? errno : file_sync_parent(path);

    if (!error) {
        ca_warn_of_hosts(path, &issued, &old);
        output_format(&cli->output, "renewed %s, valid for %u days\n", path, issued.days);
    }
    arena_done(&arena);
    return error ? refuse(ERR_IO, path, strerror(error)) : 0;
}

// All new certificates are on disk before the first one replaces its predecessor.
static int shared_renew(struct cli *cli, const char *top, const struct certificate_wish *wishes)
{
    const struct ca_path staged[SHARED_CERTIFICATES] = {ca_path(top, SECRETS_NODE_CERT ".new"),
                                                        ca_path(top, SECRETS_ADMIN_CERT ".new")};
    int code = shared_require_ca();
    bool is_foreign = false;

    if (!code)
        code = shared_compare(top, SECRETS_CA, &is_foreign);
    if (is_foreign)
        code = refuse(ERR_PRECONDITION, ca_path(options.shared, SECRETS_CA).text,
                      "the cluster does not trust this CA");
    for (size_t i = 0; !code && i < SHARED_CERTIFICATES; i++)
        code = ca_issue(options.shared, &wishes[i], staged[i].text, &(uint32_t){0});
    if (code)
        complain("secrets: no certificate was replaced");
    for (size_t i = 0; i < SHARED_CERTIFICATES; i++) {
        if (!code)
            code = shared_replace(cli, staged[i].text,
                                  ca_path(top, certificate_file(&wishes[i])).text);
        (void)unlink(staged[i].text);
    }
    return code;
}

static void shared_keep(struct cli *cli, const char *top, const struct certificate_wish *wish)
{
    struct ca_path path = ca_path(top, certificate_file(wish));
    struct arena arena = {0};
    struct certificate_wish kept = ca_inspect(path.text, &arena);

    if (kept.days)
        output_format(&cli->output, "kept %s, valid for %u days\n", path.text, kept.days);
    else
        complain("warning: kept %s, which is expired or unreadable; to renew it, repeat this "
                 "command with --renew",
                 path.text);
    ca_warn_of_hosts(path.text, &kept, wish);
    arena_done(&arena);
}

// The revocation list of another CA must not replace the cluster's.
static int shared_warn(const char *top)
{
    bool is_foreign = false, is_outdated = false;
    int code = shared_compare(top, SECRETS_CA, &is_foreign);

    if (is_foreign)
        complain("warning: kept %s, which differs from %s; that is not the cluster's CA",
                 ca_path(top, SECRETS_CA).text, ca_path(options.shared, SECRETS_CA).text);
    else if (!code)
        code = shared_compare(top, SECRETS_CRL, &is_outdated);
    if (ca_file_exists(top, SECRETS_ADMIN_LOGIN))
        complain("warning: kept %s, which nodes no longer need; once all are upgraded, change that "
                 "password and delete the file",
                 ca_path(top, SECRETS_ADMIN_LOGIN).text);
    if (is_outdated)
        complain("warning: kept %s, which differs from %s; to update it, copy that file over it",
                 ca_path(top, SECRETS_CRL).text, ca_path(options.shared, SECRETS_CRL).text);
    return code;
}

static int shared_run(struct cli *cli, const char *top)
{
    const struct certificate_wish wishes[] = {{"node", (const char *const *)cli->arguments + 1,
                                               (size_t)cli->argument_count - 1, options.days},
                                              {ADMIN, .days = options.days}};
    int code = wishes[0].host_count ? ca_check_wish(&wishes[0])
                                    : refuse(ERR_INVALID, "--shared", "give at least one HOST");

    if (!code && options.renews)
        return shared_renew(cli, top, wishes);
    if (!code)
        code = directory_make(top);
    if (!code)
        code = originals_create(options.shared, top);
    if (!code)
        code = shared_require_ca();
    for (size_t i = 0; !code && i < SHARED_CERTIFICATES; i++) {
        if (!ca_file_exists(top, certificate_file(&wishes[i])))
            code = issue(cli, options.shared, top, &wishes[i]);
        else
            shared_keep(cli, top, &wishes[i]);
    }
    return code ? code : shared_warn(top);
}

// ---- a directory for each -----------------------------------------------------------------------

// Calls `visit` with each subdirectory that has a certificate, until it returns other than 0.
static int holders_visit(const char *top, int (*visit)(const char *ca, const char *holder))
{
    DIR *list = opendir(top);
    const struct dirent *entry;
    int code = 0;

    if (!list)
        return errno == ENOENT ? 0 : refuse(ERR_IO, top, strerror(errno));
    while (!code && (entry = readdir(list))) {
        struct ca_path holder = ca_path(top, entry->d_name);
        bool is_admin = strcmp(entry->d_name, ADMIN) == 0;

        if (entry->d_name[0] != '.' &&
            ca_file_exists(holder.text, is_admin ? SECRETS_ADMIN_CERT : SECRETS_NODE_CERT))
            code = visit(ca_path(top, "ca").text, holder.text);
    }
    (void)closedir(list);
    return code;
}

static int originals_require(const char *ca, const char *holder)
{
    for (const struct original *file = originals; file->name; file++) {
        if (ca_file_exists(ca, file->name))
            continue;
        complain("secrets: %s is missing, but %s already belongs to a cluster; nothing was "
                 "written; restore the file, or use another directory for a new cluster",
                 ca_path(ca, file->name).text, holder);
        return err_exit(ERR_PRECONDITION);
    }
    return 0;
}

static int originals_copy(const char *ca, const char *holder)
{
    bool is_node = ca_file_exists(holder, SECRETS_NODE_CERT);
    int code = 0;

    for (const struct original *file = originals; !code && file->name; file++) {
        if (is_node ? file->is_for_nodes : file->is_for_admin)
            code = file_copy(ca, holder, file->name);
    }
    if (!code && is_node)
        code = file_copy(ca, holder, SECRETS_ADMIN_HASH);
    if (!code && is_node && unlink(ca_path(holder, SECRETS_ADMIN_LOGIN).text) && errno != ENOENT)
        code = refuse(ERR_IO, ca_path(holder, SECRETS_ADMIN_LOGIN).text, strerror(errno));
    return code;
}

// Reads `admin` or NODE=HOST,HOST, and cuts the argument into these parts. NODE alone keeps the
// hosts of its certificate.
static int wish_read(const char *top, char *argument, struct arena *arena,
                     struct certificate_wish *out)
{
    const char **hosts = arena_new(arena, (strlen(argument) + 1) * sizeof *hosts);

    *out = (struct certificate_wish){strsep(&argument, "="), hosts, .days = options.days};
    while (argument)
        hosts[out->host_count++] = strsep(&argument, ",");
    if (strcmp(out->name, ADMIN) == 0)
        return out->host_count ? refuse(ERR_INVALID, ADMIN, "a node needs another name") : 0;
    if (!out->host_count) {
        struct certificate_wish old =
            ca_inspect(ca_path(ca_path(top, out->name).text, SECRETS_NODE_CERT).text, arena);

        out->hosts = old.hosts;
        out->host_count = old.host_count;
    }
    if (!out->host_count)
        return refuse(ERR_INVALID, out->name, "give NODE=HOST, such as n1=10.0.0.1");
    return ca_check_wish(out);
}

// The admin is added if it has no certificate yet.
static int wishes_read(struct cli *cli, struct arena *arena, struct certificate_wish *out)
{
    bool has_admin = ca_file_exists(cli->arguments[0], ADMIN "/" SECRETS_ADMIN_CERT);
    int count = cli->argument_count - 1, code = 0;

    for (int i = 0; !code && i < count; i++) {
        code = wish_read(cli->arguments[0], cli->arguments[i + 1], arena, &out[i]);
        has_admin |= !out[i].host_count;
        for (int k = 0; !code && k < i; k++) {
            if (strcmp(out[k].name, out[i].name) == 0)
                code = refuse(ERR_INVALID, out[i].name, "give it once, as NODE=HOST,HOST");
        }
    }
    if (!has_admin)
        out[count] = (struct certificate_wish){ADMIN, .days = options.days};
    return code;
}

// `wishes` ends with one that has no name.
static int separate_run(struct cli *cli, const char *top, const struct certificate_wish *wishes)
{
    struct ca_path ca = ca_path(top, "ca");
    bool is_new = !ca_file_exists(ca.text, SECRETS_CA);
    int code;

    if (is_new && ca_file_exists(top, SECRETS_CA))
        return refuse(ERR_INVALID, top,
                      "has a ca.crt itself: give the directory that contains ca/, "
                      "or a new one");
    code = holders_visit(top, originals_require);
    if (!code && is_new && cli->argument_count == 1)
        code = refuse(ERR_INVALID, top, "has no secrets yet: name the nodes, as in n1=10.0.0.1");
    if (!code)
        code = directory_make(top);
    if (!code)
        code = originals_create(ca.text, ca.text);
    if (!code && is_new)
        output_format(&cli->output, "created %s for a new cluster: keep it off the nodes\n",
                      ca.text);
    for (; !code && wishes->name; wishes++)
        code = issue(cli, ca.text, ca_path(top, wishes->name).text, wishes);
    if (!code)
        code = holders_visit(top, originals_copy);
    if (!code)
        output_format(&cli->output, "Copy each node's directory to that node, and %s.\n",
                      is_new ? "name it in --secrets" : "send SIGHUP if it is running");
    return code;
}

int command_secrets(struct cli *cli)
{
    const char *top = cli->arguments[0];
    struct certificate_wish *wishes;
    struct arena arena = {0};
    int code;

    if (!*top || (strchr(top, '=') && !strchr(top, '/')))
        return refuse(ERR_INVALID, top, "the first argument must be a directory");
    if (options.shared)
        return shared_run(cli, top);
    if (options.renews)
        return refuse(ERR_INVALID, "--renew", "needs --shared; otherwise name the nodes to renew");
    wishes = arena_new(&arena, ((size_t)cli->argument_count + 1) * sizeof *wishes);
    code = wishes_read(cli, &arena, wishes);
    if (!code)
        code = separate_run(cli, top, wishes);
    arena_done(&arena);
    return code;
}
