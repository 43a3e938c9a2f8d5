// SPDX-License-Identifier: Apache-2.0
// Keys are written to files that only their owner may read, and never shown. A certificate is made
// again by the same command, in one step: whoever reads the file finds the old one or the new one.
#include "client/cli/security/cli_cert.h"

#include "base/err.h"
#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/cli/security/cli_certificate.h"
#include "net/secret.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { CA_DAYS = 3650, DAYS = 365, FILE_MAX = 4 << 20 };

static struct cert_options {
    const char *folder;
    uint32_t days; // 0: not given
} options;

#define AT(field) OPTION_AT(struct cert_options, field)

static const struct option_row rows[] = {
    {"dir", "DIR", "Directory of the certificate files", option_text, AT(folder), ".",
     .repeat = OPTION_LAST},
    {"days", "COUNT", "Validity in days (365; for a CA: 3650)", option_number, AT(days), NULL, 1,
     36500, .repeat = OPTION_LAST},
    {0},
};

const struct option_table cert_table = {.rows = rows, .into = &options};

// ---- files --------------------------------------------------------------------------------------

static int complain_file(const char *path)
{
    complain("cert: %s: %s", path, strerror(errno));
    return err_exit(ERR_IO);
}

static void path_make(const char *name, const char *ending, char out[PATH_MAX])
{
    if (strcmp(options.folder, ".") == 0)
        (void)snprintf(out, PATH_MAX, "%s%s", name, ending);
    else
        (void)snprintf(out, PATH_MAX, "%s/%s%s", options.folder, name, ending);
}

// 0, or the exit code.
static int file_write(const char *path, struct slice bytes, mode_t mode)
{
    int error = file_replace(path, bytes, mode);

    if (error)
        complain("cert: %s: %s", path, strerror(error));
    return error ? err_exit(ERR_IO) : 0;
}

static int file_read(const char *path, struct buffer *out)
{
    struct buffer why = {0};
    int err = text_file_read(path, FILE_MAX, out, &why);

    if (err == ERR_IO && errno == ENOENT)
        complain("cert: %s does not exist: create the CA with quorate cert init, or give its "
                 "directory with --dir",
                 path);
    else if (err)
        complain("cert: %s: %.*s", path, (int)why.size, (const char *)why.data);
    buffer_done(&why);
    return err_exit(err);
}

// ---- commands -----------------------------------------------------------------------------------

// Signs a certificate or, without `wish`, a revocation list. 0, or the exit code.
static int sign(const struct certificate_wish *wish,
                const struct certificate_revocation *revocation, struct buffer *out)
{
    char path[PATH_MAX], key_path[PATH_MAX];
    struct buffer ca = {0}, ca_key = {0}, why = {0};
    int code, err;

    path_make("ca", ".crt", path);
    path_make("ca", ".key", key_path);
    code = file_read(path, &ca);
    if (!code)
        code = file_read(key_path, &ca_key);
    if (!code) {
        err = wish ? certificate_make(wish, buffer_slice(&ca), buffer_slice(&ca_key), out, &why)
                   : certificate_revoke(revocation, buffer_slice(&ca), buffer_slice(&ca_key), out,
                                        &why);
        code = err_exit(err);
        if (err)
            complain("cert: %.*s", (int)why.size, (const char *)why.data);
    }
    buffer_done(&ca);
    secret_forget(&ca_key);
    buffer_done(&why);
    return code;
}

// Replaces ca.crl. 0, or the exit code.
static int crl_write(struct cli *cli, const struct certificate_revocation *revocation)
{
    struct buffer made = {0};
    char path[PATH_MAX];
    int code = sign(NULL, revocation, &made);

    path_make("ca", ".crl", path);
    if (!code)
        code = file_write(path, buffer_slice(&made), 0644);
    if (!code)
        output_format(&cli->output, "%s  revocation list: copy it to the tls-crl of every node\n",
                      path);
    buffer_done(&made);
    return code;
}

static int make_ca(struct cli *cli)
{
    const struct certificate_wish wish = {.name = "quorate cluster",
                                          .days = options.days ? options.days : CA_DAYS};
    struct buffer certificate = {0}, key = {0};
    char path[PATH_MAX], key_path[PATH_MAX];
    int code;

    path_make("ca", ".crt", path);
    path_make("ca", ".key", key_path);
    if (access(path, F_OK) == 0 || access(key_path, F_OK) == 0) {
        complain("cert: a CA already exists, and a new one would not trust the certificates it "
                 "issued; to replace it, remove %s and %s",
                 path, key_path);
        return err_exit(ERR_PRECONDITION);
    }
    certificate_make_ca(&wish, &certificate, &key);
    code = file_write(key_path, buffer_slice(&key), 0600);
    if (!code)
        code = file_write(path, buffer_slice(&certificate), 0644);
    if (!code)
        output_format(
            &cli->output,
            "%s  for all nodes and clients\n%s  signs certificates: keep it in a safe place\n",
            path, key_path);
    buffer_done(&certificate);
    secret_forget(&key);
    return code ? code : crl_write(cli, &(struct certificate_revocation){0});
}

// The name is that of the file too.
static int name_look(const char *name)
{
    if (*name && *name != '.' && !strchr(name, '/') && strlen(name) <= CERTIFICATE_NAME_MAX &&
        text_is_printable(slice_of_text(name)) && strcmp(name, "ca") != 0)
        return 0;
    complain("cert: the name must have 1 to %d bytes and no slashes, and must not be ca",
             CERTIFICATE_NAME_MAX);
    return err_exit(ERR_INVALID);
}

static int certificate_write(struct cli *cli, const struct certificate_wish *wish)
{
    struct buffer made = {0};
    char path[PATH_MAX];
    int code = name_look(wish->name);

    path_make(wish->name, ".pem", path);
    if (!code)
        code = sign(wish, NULL, &made);
    if (!code)
        code = file_write(path, buffer_slice(&made), 0600);
    if (!code)
        output_format(&cli->output, "%s  certificate and private key, valid for %u days\n", path,
                      wish->days);
    secret_forget(&made);
    return code;
}

static int revoke_file(struct cli *cli, const char *certificate_path)
{
    struct buffer old = {0}, revoked = {0};
    char path[PATH_MAX];
    int code = access(certificate_path, R_OK) ? complain_file(certificate_path)
                                              : file_read(certificate_path, &revoked);

    buffer_add_u8(&revoked, '\n'); // an empty file must not mean "revoke nothing"
    path_make("ca", ".crl", path);
    if (!code && access(path, F_OK) == 0)
        code = file_read(path, &old);
    if (!code)
        code = crl_write(
            cli, &(struct certificate_revocation){buffer_slice(&old), buffer_slice(&revoked)});
    buffer_done(&old);
    secret_forget(&revoked);
    return code;
}

int command_cert(struct cli *cli)
{
    const char *const *words = (const char *const *)cli->arguments;
    int count = cli->argument_count;
    struct certificate_wish wish = {.name = words[1], .days = options.days ? options.days : DAYS};

    if (strcmp(words[0], "init") == 0 && count == 1)
        return make_ca(cli);
    if (strcmp(words[0], "client") == 0 && count == 2)
        return certificate_write(cli, &wish);
    if (strcmp(words[0], "revoke") == 0 && count == 2)
        return revoke_file(cli, words[1]);
    if (strcmp(words[0], "node") == 0 && count > 2) {
        wish.hosts = words + 2;
        wish.host_count = (size_t)count - 2;
        return certificate_write(cli, &wish);
    }
    complain(
        "cert takes init, node NAME HOST..., client NAME or revoke FILE: see quorate cert --help");
    return err_exit(ERR_INVALID);
}
