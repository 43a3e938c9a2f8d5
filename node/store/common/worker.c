// SPDX-License-Identifier: Apache-2.0
#include "node/store/common/worker.h"

#include "base/check.h"

#include <signal.h>

enum { STACK_BYTES = 1 << 20 }; // an rlimit counts whole stacks, which have 8 MiB by default

static struct work *list_take(struct work_list *list)
{
    struct work *work = STAILQ_FIRST(list);

    if (work)
        STAILQ_REMOVE_HEAD(list, next);
    return work;
}

// With the mutex held.
static struct work *work_next(struct worker *worker)
{
    while (STAILQ_EMPTY(&worker->queue) && !worker->all->stop)
        pthread_cond_wait(&worker->wanted, &worker->all->mutex);
    return list_take(&worker->queue);
}

static void *worker_run(void *data)
{
    struct worker *worker = data;
    struct workers *all = worker->all;
    struct work *work;

    pthread_mutex_lock(&all->mutex);
    while ((work = work_next(worker))) {
        bool quiet = work->quiet;

        pthread_mutex_unlock(&all->mutex);
        work->run(work);
        pthread_mutex_lock(&all->mutex);
        if (quiet)
            continue;
        STAILQ_INSERT_TAIL(&all->done, work, next);
        all->pending -= 1;
        pthread_mutex_unlock(&all->mutex);
        pthread_cond_signal(&all->ended);
        if (all->wake)
            all->wake(all->wake_data);
        pthread_mutex_lock(&all->mutex);
    }
    pthread_mutex_unlock(&all->mutex);
    return NULL;
}

void workers_start(struct workers *workers, uint32_t count, void (*wake)(void *data),
                   void *wake_data)
{
    pthread_attr_t attributes;
    sigset_t all;
    sigset_t old;

    pthread_mutex_init(&workers->mutex, NULL);
    pthread_cond_init(&workers->ended, NULL);
    STAILQ_INIT(&workers->done);
    workers->count = count;
    workers->wake = wake;
    workers->wake_data = wake_data;
    sigfillset(&all);
    sigdelset(&all, SIGSEGV); // its own faults; blocked ones would end the process without a word
    sigdelset(&all, SIGBUS);
    sigdelset(&all, SIGILL);
    sigdelset(&all, SIGFPE);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    for (uint32_t i = 0; i < count; i++) {
        struct worker *worker = &workers->each[i];
        int failed;

        worker->all = workers;
        pthread_cond_init(&worker->wanted, NULL);
        STAILQ_INIT(&worker->queue);
        failed = pthread_create(&worker->thread, &attributes, worker_run, worker);
        check(!failed);
    }
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
}

void workers_stop(struct workers *workers)
{
    pthread_mutex_lock(&workers->mutex);
    workers->stop = true;
    pthread_mutex_unlock(&workers->mutex);
    for (uint32_t i = 0; i < workers->count; i++) {
        pthread_cond_signal(&workers->each[i].wanted);
        pthread_join(workers->each[i].thread, NULL);
        pthread_cond_destroy(&workers->each[i].wanted);
    }
}

void workers_give(struct workers *workers, uint32_t worker, struct work *work)
{
    pthread_mutex_lock(&workers->mutex);
    STAILQ_INSERT_TAIL(&workers->each[worker].queue, work, next);
    workers->pending += !work->quiet;
    pthread_mutex_unlock(&workers->mutex);
    pthread_cond_signal(&workers->each[worker].wanted); // outside, or it would wait for the mutex
}

void workers_ended(struct workers *workers, struct work *work)
{
    pthread_mutex_lock(&workers->mutex);
    STAILQ_INSERT_TAIL(&workers->done, work, next);
    pthread_mutex_unlock(&workers->mutex);
}

struct work *workers_poll(struct workers *workers)
{
    struct work *work;

    pthread_mutex_lock(&workers->mutex);
    work = list_take(&workers->done);
    pthread_mutex_unlock(&workers->mutex);
    return work;
}

bool workers_wait(struct workers *workers)
{
    bool found;

    pthread_mutex_lock(&workers->mutex);
    while (STAILQ_EMPTY(&workers->done) && workers->pending > 0)
        pthread_cond_wait(&workers->ended, &workers->mutex);
    found = !STAILQ_EMPTY(&workers->done);
    pthread_mutex_unlock(&workers->mutex);
    return found;
}
