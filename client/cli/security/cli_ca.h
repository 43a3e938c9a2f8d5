// SPDX-License-Identifier: Apache-2.0
// A certificate authority in a directory, which holds ca.crt, ca.key and ca.crl. Files are replaced
// atomically. Functions that return an int print their error and return an exit code, or 0.
#ifndef CLIENT_CLI_SECURITY_CLI_CA_H
#define CLIENT_CLI_SECURITY_CLI_CA_H

#include "client/cli/security/cli_certificate.h"

#include <limits.h>
#include <sys/types.h>

#define CA_KEY "ca.key"

enum { CA_DAYS = 3650, CA_ISSUED_DAYS = 365, CA_DAYS_MAX = 36500 };

struct ca_path {
    char text[PATH_MAX + 1]; // the kernel refuses a path that had to be truncated
};

struct ca_path ca_path(const char *directory, const char *name);
bool ca_file_exists(const char *directory, const char *name);
int ca_file_read(const char *path, struct buffer *out);
int ca_file_write(const char *path, struct slice bytes, mode_t mode);

// Refuses to replace an existing CA.
int ca_create(const char *directory, uint32_t days);

// Checks the hosts, and that the name can also be that of a file.
int ca_check_wish(const struct certificate_wish *wish);

// certificate_read for a file, which may be missing.
struct certificate_wish ca_inspect(const char *path, struct arena *arena);

// Names each wanted host that the certificate in `path` lacks.
void ca_warn_of_hosts(const char *path, const struct certificate_wish *has,
                      const struct certificate_wish *wanted);

// Writes a new private key and its certificate to `path`, which only its owner may read. The wish
// has passed ca_check_wish. Warns if a renewal drops a host, or if the CA shortens the validity.
int ca_issue(const char *directory, const struct certificate_wish *wish, const char *path,
             uint32_t *out_days);

// Adds the certificate in the file `path` to ca.crl.
int ca_revoke(const char *directory, const char *path);

#endif
