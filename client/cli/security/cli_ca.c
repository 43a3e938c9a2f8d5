// SPDX-License-Identifier: Apache-2.0
#include "client/cli/security/cli_ca.h"

#include "base/err.h"
#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/cli/cli_output.h"
#include "net/secret.h"
#include "node/data/security/secrets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

enum { FILE_MAX = 4 << 20 };

// Frees `why`.
static int report(int err, const char *subject, struct buffer *why)
{
    if (err)
        complain("%s: %.*s", subject, (int)why->size, (const char *)why->data);
    buffer_done(why);
    return err_exit(err);
}

struct ca_path ca_path(const char *directory, const char *name)
{
    struct ca_path path;

    if (strcmp(directory, ".") == 0)
        (void)snprintf(path.text, sizeof path.text, "%s", name);
    else
        (void)snprintf(path.text, sizeof path.text, "%s/%s", directory, name);
    return path;
}

bool ca_file_exists(const char *directory, const char *name)
{
    return access(ca_path(directory, name).text, F_OK) == 0;
}

int ca_file_read(const char *path, struct buffer *out)
{
    struct buffer why = {0};

    return report(text_file_read(path, FILE_MAX, out, &why), path, &why);
}

int ca_file_write(const char *path, struct slice bytes, mode_t mode)
{
    int error = file_replace(path, bytes, mode);

    if (error)
        complain("%s: %s", path, strerror(error));
    return error ? err_exit(ERR_IO) : 0;
}

// Writes a certificate or, without `wish`, a revocation list.
static int sign(const char *directory, const struct certificate_wish *wish,
                const struct certificate_revocation *revocation, const char *path)
{
    struct buffer ca = {0}, key = {0}, made = {0}, why = {0};
    int code = ca_file_read(ca_path(directory, SECRETS_CA).text, &ca);

    if (!code)
        code = ca_file_read(ca_path(directory, CA_KEY).text, &key);
    if (!code) {
        struct slice issuer = buffer_slice(&ca), issuer_key = buffer_slice(&key);
        int err = wish ? certificate_make(wish, issuer, issuer_key, &made, &why)
                       : certificate_revoke(revocation, issuer, issuer_key, &made, &why);

        code = report(err, "cert", &why);
    }
    if (!code)
        code = ca_file_write(path, buffer_slice(&made), wish ? 0600 : 0644);
    buffer_done(&ca);
    secret_forget(&key);
    secret_forget(&made);
    return code;
}

int ca_create(const char *directory, uint32_t days)
{
    const struct certificate_wish wish = {.name = "quorate cluster", .days = days};
    const struct certificate_revocation none = {0};
    struct ca_path path = ca_path(directory, SECRETS_CA), key_path = ca_path(directory, CA_KEY);
    struct buffer certificate = {0}, key = {0};
    int code;

    if (ca_file_exists(directory, SECRETS_CA) || ca_file_exists(directory, CA_KEY)) {
        complain("cert: a CA already exists in %s, and a new one would not trust the certificates "
                 "it issued; for a new CA, create another directory and give it as --dir",
                 directory);
        return err_exit(ERR_PRECONDITION);
    }
    certificate_make_ca(&wish, &certificate, &key);
    code = ca_file_write(key_path.text, buffer_slice(&key), 0600);
    if (!code)
        code = ca_file_write(path.text, buffer_slice(&certificate), 0644);
    buffer_done(&certificate);
    secret_forget(&key);
    return code ? code : sign(directory, NULL, &none, ca_path(directory, SECRETS_CRL).text);
}

int ca_check_wish(const struct certificate_wish *wish)
{
    const char *name = wish->name;
    struct buffer why = {0};

    if (*name && *name != '.' && !strchr(name, '/') && strlen(name) <= CERTIFICATE_NAME_MAX &&
        text_is_printable(slice_of_text(name)) && strcmp(name, "ca") != 0)
        return report(certificate_check_hosts(wish, &why), name, &why);
    complain("the name must have 1 to %d bytes and no slashes, and must not be ca",
             CERTIFICATE_NAME_MAX);
    return err_exit(ERR_INVALID);
}

struct certificate_wish ca_inspect(const char *path, struct arena *arena)
{
    struct buffer pem = {0}, why = {0};
    struct certificate_wish found = {0};

    if (text_file_read(path, FILE_MAX, &pem, &why) == 0)
        found = certificate_read(buffer_slice(&pem), arena);
    secret_forget(&pem);
    buffer_done(&why);
    return found;
}

static bool has_host(const struct certificate_wish *wish, const char *host)
{
    for (size_t i = 0; i < wish->host_count; i++) {
        if (strcasecmp(wish->hosts[i], host) == 0)
            return true;
    }
    return false;
}

void ca_warn_of_hosts(const char *path, const struct certificate_wish *has,
                      const struct certificate_wish *wanted)
{
    for (size_t i = 0; i < wanted->host_count; i++) {
        if (!has_host(has, wanted->hosts[i]))
            complain("warning: %s lacks the host %s, so clients cannot connect to that name", path,
                     wanted->hosts[i]);
    }
}

int ca_issue(const char *directory, const struct certificate_wish *wish, const char *path,
             uint32_t *out_days)
{
    struct arena arena = {0};
    struct certificate_wish old = ca_inspect(path, &arena);
    int code = sign(directory, wish, NULL, path);
    struct certificate_wish issued = ca_inspect(path, &arena);

    // A new first host is a node that has moved, so its old address is not missed.
    if (old.host_count && issued.host_count && !has_host(&old, issued.hosts[0])) {
        old.hosts += 1;
        old.host_count -= 1;
    }
    ca_warn_of_hosts(path, &issued, &old);
    if (!code && issued.days < wish->days)
        complain("warning: the CA expires within %u days, and %s with it; man quorate-node "
                 "explains how to replace a CA",
                 issued.days, path);
    *out_days = issued.days;
    arena_done(&arena);
    return code;
}

int ca_revoke(const char *directory, const char *path)
{
    struct ca_path list = ca_path(directory, SECRETS_CRL);
    struct buffer old = {0}, revoked = {0};
    int code = ca_file_read(path, &revoked);
    int lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    // Concurrent revocations must not replace each other's lists. Some file systems have no locks.
    while (lock >= 0 && flock(lock, LOCK_EX) && errno == EINTR)
        continue;
    buffer_add_u8(&revoked, '\n'); // an empty file must not mean "revoke nothing"
    if (!code && ca_file_exists(directory, SECRETS_CRL))
        code = ca_file_read(list.text, &old);
    if (!code)
        code = sign(directory, NULL,
                    &(struct certificate_revocation){buffer_slice(&old), buffer_slice(&revoked)},
                    list.text);
    if (lock >= 0)
        (void)close(lock);
    buffer_done(&old);
    secret_forget(&revoked);
    return code;
}
