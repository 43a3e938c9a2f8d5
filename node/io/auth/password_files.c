// SPDX-License-Identifier: Apache-2.0
#include "node/io/auth/password_files.h"

#include "base/check.h"
#include "net/secret.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

void password_files_add(struct password_files *all, const char *path, struct slice user,
                        struct slice password)
{
    struct password_file *file = &all->files[all->count];
    struct stat status;

    if (stat(path, &status) || !S_ISREG(status.st_mode))
        return;
    check(all->count < PASSWORD_FILES_MAX);
    all->count += 1;
    file->path = memory_text(path);
    buffer_add_slice(&file->user, user);
    buffer_add_slice(&file->password, password);
}

static void *file_check(void *data)
{
    struct password_file *file = data;

    file->works = secret_check(buffer_slice(&file->secret), buffer_slice(&file->password));
    return NULL;
}

// A password counts as working until its first check has ended.
bool password_files_sweep(struct password_files *all, const struct node *node)
{
    if (all->is_checking && pthread_tryjoin_np(all->thread, NULL))
        return all->any_works;
    all->is_checking = all->any_works = false;
    for (size_t i = 0; i < all->count && !all->any_works && !all->is_checking; i++) {
        struct password_file *file = &all->files[i];
        struct slice secret = node_secret_of(node, buffer_slice(&file->user));
        bool is_checked = slice_equal(secret, buffer_slice(&file->secret));

        if (!secret.size)
            continue;
        all->any_works =
            (is_checked ? file->works : !file->secret.size) && !access(file->path, F_OK);
        if (is_checked)
            continue;
        file->secret.size = 0;
        buffer_add_slice(&file->secret, secret);
        all->is_checking = pthread_create(&all->thread, NULL, file_check, file) == 0;
        if (!all->is_checking)
            file->secret.size = 0;
    }
    return all->any_works;
}

void password_files_done(struct password_files *all)
{
    if (all->is_checking)
        (void)pthread_join(all->thread, NULL);
    for (size_t i = 0; i < all->count; i++) {
        free(all->files[i].path);
        buffer_done(&all->files[i].user);
        secret_forget(&all->files[i].password);
        buffer_done(&all->files[i].secret);
    }
}
