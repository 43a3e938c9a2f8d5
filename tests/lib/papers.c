// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/papers.h"

#include "base/check.h"
#include "client/cli/security/cli_certificate.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

static void path_of(const struct papers *papers, const char *name, char out[FILES_PATH_SIZE + 72])
{
    snprintf(out, FILES_PATH_SIZE + 72, "%s/%.64s.pem", papers->folder, name);
}

void papers_init(struct papers *papers)
{
    const struct certificate_wish wish = {.name = "a CA of tests", .days = 10};

    *papers = (struct papers){0};
    files_make_folder(papers->folder);
    snprintf(papers->ca, sizeof papers->ca, "%s/ca.crt", papers->folder);
    certificate_make_ca(&wish, &papers->ca_certificate, &papers->ca_key);
    check(files_write(papers->ca, buffer_slice(&papers->ca_certificate)));
}

void papers_done(struct papers *papers)
{
    files_remove_folder(papers->folder);
    buffer_done(&papers->ca_certificate);
    buffer_done(&papers->ca_key);
}

void papers_write(const struct papers *papers, const char *name, const char *host, uint32_t days)
{
    const char *const hosts[] = {host, "localhost"};
    const struct certificate_wish wish = {
        .name = name, .hosts = hosts, .host_count = host ? 2 : 0, .days = days};
    char path[FILES_PATH_SIZE + 72];
    struct buffer out = {0}, why = {0};
    int err = certificate_make(&wish, buffer_slice(&papers->ca_certificate),
                               buffer_slice(&papers->ca_key), &out, &why);

    check(err == 0);
    // OpenSSL 4 accepts a certificate until its last second has passed.
    for (time_t issued = time(NULL); days == 0 && time(NULL) <= issued;)
        (void)usleep(10000);
    path_of(papers, name, path);
    check(files_write(path, buffer_slice(&out)));
    buffer_done(&out);
    buffer_done(&why);
}

struct tls_context *papers_context(const struct papers *papers, const char *name)
{
    struct tls_files files = {.ca = papers->ca};
    char path[FILES_PATH_SIZE + 72];
    struct tls_context *context = NULL;
    struct buffer why = {0};

    if (name) {
        path_of(papers, name, path);
        files.certificate = path;
    }
    if (tls_context_new(&files, &context, &why))
        printf("%.*s\n", (int)why.size, (const char *)why.data);
    check(context);
    buffer_done(&why);
    return context;
}
