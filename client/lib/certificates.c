// SPDX-License-Identifier: Apache-2.0
// A client's TLS files. They are checked for changes before each new connection.
#include "base/err.h"
#include "client/lib/api.h"
#include "client/lib/loop.h"
#include "client/quorate_tls.h"
#include "node/data/security/secrets.h"

#include <limits.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

// Changes when one of the files does. 0: one is missing, or cannot be read twice, like a pipe.
static uint64_t files_version(const struct tls_files *files)
{
    const char *paths[] = {files->ca, files->certificate, files->key};
    uint64_t version = 0;
    struct stat file;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        if (!paths[i])
            continue;
        if (stat(paths[i], &file) || !S_ISREG(file.st_mode))
            return 0;
        version = rng_mix(version + file.st_ino) + (uint64_t)file.st_size;
        version = rng_mix(version + (uint64_t)file.st_ctim.tv_sec) + (uint64_t)file.st_ctim.tv_nsec;
    }
    return version;
}

void loop_reload_tls(struct client_loop *loop)
{
    uint64_t version = files_version(&loop->tls_files);
    struct tls_context *context = NULL;
    struct buffer why = {0};

    if (version && version != loop->tls_version &&
        tls_context_new(&loop->tls_files, &context, &why) == 0 &&
        (!context->end_ms || context->end_ms / 1000 > (uint64_t)time(NULL))) {
        hub_set_tls(&loop->turn.hub, context);
        loop->tls_version = version;
    }
    tls_context_release(context);
    buffer_done(&why);
}

// The application may change its directory. Symbolic links stay, because a renewal may move them.
static const char *path_keep(struct client_loop *loop, const char *path)
{
    char directory[PATH_MAX];

    if (path && path[0] != '/' && getcwd(directory, sizeof directory))
        return arena_text(&loop->tls_paths, "%s/%s", directory, path);
    return path ? arena_text(&loop->tls_paths, "%s", path) : NULL;
}

uint64_t client_certificate_end_ms(const struct quorate_client *client)
{
    const struct tls_context *context = ((const struct client_loop *)client)->turn.hub.tls;

    return context ? context->end_ms : 0;
}

int quorate_use_tls(struct quorate_client *client, const char *ca, const char *certificate,
                    const char *key, const char **why)
{
    const struct tls_files files = {.ca = ca, .certificate = certificate, .key = key};
    uint64_t version = files_version(&files);
    struct client_loop *loop = loop_of(client);
    struct tls_context *context = NULL;
    int err = ERR_INVALID;

    loop->complaint.size = 0;
    if (client->requests)
        buffer_add_format(&loop->complaint, "this must be set before the first request");
    else
        err = tls_context_new(&files, &context, &loop->complaint);
    if (!err) {
        hub_set_tls(&loop->turn.hub, context);
        loop->tls_version = version;
        loop->tls_files = (struct tls_files){.ca = path_keep(loop, ca),
                                             .certificate = path_keep(loop, certificate),
                                             .key = path_keep(loop, key)};
    }
    tls_context_release(context);
    buffer_add_u8(&loop->complaint, 0);
    if (why)
        *why = (const char *)loop->complaint.data;
    return err;
}

int quorate_use_secrets(struct quorate_client *client, const char *directory, const char **why)
{
    struct arena arena = {0};
    const char *ca = arena_text(&arena, "%s/" SECRETS_CA, directory);
    const char *certificate = arena_text(&arena, "%s/" SECRETS_ADMIN_CERT, directory);
    int err =
        quorate_use_tls(client, ca, access(certificate, F_OK) ? NULL : certificate, NULL, why);

    arena_done(&arena);
    return err;
}
