// SPDX-License-Identifier: Apache-2.0
// The caller frees a lookup that has ended, and the thread frees one that was abandoned.
#include "net/name_lookup.h"

#include "base/check.h"

#include <locale.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum { ABANDONED_MAX = 256 }; // each holds a thread and a socket

static atomic_int abandoned_count;

struct name_lookup {
    char host[256], port[8];
    struct addrinfo hints, *found;
    int err;
    void (*wake)(void *data);
    void *data;
    pthread_t thread;
    pthread_mutex_t lock; // orders the end and the abandonment
    bool has_ended, has_thread, is_abandoned;
};

static void destroy(struct name_lookup *lookup)
{
    if (!lookup->err)
        freeaddrinfo(lookup->found);
    abandoned_count -= lookup->is_abandoned;
    pthread_mutex_destroy(&lookup->lock);
    free(lookup);
}

static void *resolve(void *data)
{
    struct name_lookup *lookup = data;
    locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL); // for international names
    bool is_abandoned;

    uselocale(utf8);
    lookup->err = getaddrinfo(lookup->host, lookup->port, &lookup->hints, &lookup->found);
    uselocale(LC_GLOBAL_LOCALE);
    if (utf8)
        freelocale(utf8);
    pthread_mutex_lock(&lookup->lock);
    lookup->has_ended = true;
    is_abandoned = lookup->is_abandoned;
    if (!is_abandoned && lookup->wake)
        lookup->wake(lookup->data);
    pthread_mutex_unlock(&lookup->lock);
    if (is_abandoned)
        destroy(lookup);
    return NULL;
}

struct name_lookup *name_lookup_new(const char *host, uint16_t port, int family,
                                    void (*wake)(void *data), void *data)
{
    const struct addrinfo numeric = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct name_lookup *lookup = memory_new(sizeof *lookup);
    sigset_t all, before;

    (void)snprintf(lookup->host, sizeof lookup->host, "%s", host);
    (void)snprintf(lookup->port, sizeof lookup->port, "%u", (unsigned)port);
    lookup->hints =
        (struct addrinfo){.ai_socktype = SOCK_STREAM, .ai_family = family, .ai_flags = AI_IDN};
    lookup->wake = wake;
    lookup->data = data;
    pthread_mutex_init(&lookup->lock, NULL);
    lookup->has_ended = getaddrinfo(host, lookup->port, &numeric, &lookup->found) == 0;
    if (lookup->has_ended)
        return lookup;
    sigfillset(&all); // the thread must not receive the program's signals
    pthread_sigmask(SIG_SETMASK, &all, &before);
    lookup->has_thread = pthread_create(&lookup->thread, NULL, resolve, lookup) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!lookup->has_thread) {
        lookup->err = EAI_MEMORY;
        lookup->has_ended = true;
    }
    return lookup;
}

void name_lookup_free(struct name_lookup *lookup)
{
    if (!lookup)
        return;
    pthread_mutex_lock(&lookup->lock);
    if (!lookup->has_ended && abandoned_count < ABANDONED_MAX) {
        lookup->is_abandoned = true;
        abandoned_count += 1;
        pthread_detach(lookup->thread);
        pthread_mutex_unlock(&lookup->lock);
        return;
    }
    pthread_mutex_unlock(&lookup->lock);
    if (lookup->has_thread)
        pthread_join(lookup->thread, NULL);
    destroy(lookup);
}

bool name_lookup_has_ended(struct name_lookup *lookup)
{
    bool has_ended;

    pthread_mutex_lock(&lookup->lock);
    has_ended = lookup->has_ended;
    pthread_mutex_unlock(&lookup->lock);
    return has_ended;
}

const struct addrinfo *name_lookup_addresses(const struct name_lookup *lookup)
{
    return lookup->err ? NULL : lookup->found;
}

const char *name_lookup_error(const struct name_lookup *lookup)
{
    return gai_strerror(lookup->err);
}
