// SPDX-License-Identifier: Apache-2.0
#include "client/cli/security/cli_cert.h"

#include "base/err.h"
#include "client/cli/security/cli_ca.h"
#include "node/data/security/secrets.h"

#include <stdio.h>

static struct cert_options {
    const char *folder;
    uint32_t days; // 0: not given
} options;

#define AT(field) OPTION_AT(struct cert_options, field)

static const struct option_row rows[] = {
    {"dir", "DIR", "Directory of the certificate files", option_text, AT(folder), ".",
     .repeat = OPTION_LAST},
    {"days", "COUNT", "Validity in days (365; for a CA: 3650)", option_number, AT(days), NULL, 1,
     CA_DAYS_MAX, .repeat = OPTION_LAST},
    {0},
};

const struct option_table cert_table = {.rows = rows, .into = &options};

static int ca_require(void)
{
    const char *name = ca_file_exists(options.folder, SECRETS_CA) ? CA_KEY : SECRETS_CA;

    if (ca_file_exists(options.folder, name))
        return 0;
    complain("cert: %s does not exist: create the CA with quorate cert init, or give its "
             "directory with --dir",
             ca_path(options.folder, name).text);
    return err_exit(ERR_IO);
}

static void crl_announce(struct cli *cli)
{
    output_format(&cli->output, "%s  revocation list: copy it to the tls-crl of every node\n",
                  ca_path(options.folder, SECRETS_CRL).text);
}

static int make_ca(struct cli *cli)
{
    int code = ca_create(options.folder, options.days ? options.days : CA_DAYS);

    if (code)
        return code;
    output_format(
        &cli->output,
        "%s  for all nodes and clients\n%s  signs certificates: keep it in a safe place\n",
        ca_path(options.folder, SECRETS_CA).text, ca_path(options.folder, CA_KEY).text);
    crl_announce(cli);
    return 0;
}

static int certificate_write(struct cli *cli, const struct certificate_wish *wish)
{
    char name[CERTIFICATE_NAME_MAX + sizeof ".pem"];
    int code = ca_check_wish(wish);
    uint32_t days;

    (void)snprintf(name, sizeof name, "%s.pem", wish->name);
    if (!code)
        code = ca_require();
    if (!code)
        code = ca_issue(options.folder, wish, ca_path(options.folder, name).text, &days);
    if (!code)
        output_format(&cli->output, "%s  certificate and private key, valid for %u days\n",
                      ca_path(options.folder, name).text, days);
    return code;
}

static int revoke_file(struct cli *cli, const char *path)
{
    int code = ca_require();

    if (!code)
        code = ca_revoke(options.folder, path);
    if (!code)
        crl_announce(cli);
    return code;
}

int command_cert(struct cli *cli)
{
    const char *const *words = (const char *const *)cli->arguments;
    int count = cli->argument_count;
    struct certificate_wish wish = {.name = words[1],
                                    .days = options.days ? options.days : CA_ISSUED_DAYS};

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
