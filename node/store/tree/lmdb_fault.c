// SPDX-License-Identifier: Apache-2.0
// Which tree an address belongs to is looked up when it is too late anyway: so nobody has to keep a
// list of maps, which grow, and are exchanged by compactions, while others read.
//
// Only what POSIX allows in a handler is called.
#include "node/store/tree/lmdb_fault.h"

#include "base/err.h"
#include "node/store/common/last_line.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <ucontext.h>
#include <unistd.h>

enum { MAPPED_PATH_SIZE = 4096 };

struct mapped {
    uintptr_t begin;
    uintptr_t end;
    uint64_t offset; // in the file, of `begin`
    uint64_t inode;
    char path[MAPPED_PATH_SIZE]; // cut when it is longer; " (deleted)" behind a file without a name
};

struct mapped_list {
    int fd;
    size_t size;
    size_t at;
    char bytes[1024];
};

enum {
    BEHIND = 192 << 10, // a node's offset, its key's and its own size lead so far behind a page
    MISSING = 64 << 10, // addresses of parts of what is not there
};

static const char file_name[] = "/data.mdb";
static const char tree_name[] = "/tree/data.mdb"; // also of one that a compaction made elsewhere

static struct sigaction before_segv;
static struct sigaction before_bus;

// ---------------------------------------------------------------- the end

// How much of the path is the data directory.
static size_t directory_size(const char *path)
{
    size_t size = strlen(path);

    while (size > 0 && path[size - 1] != '/')
        size -= 1;
    return size > 1 ? size - 1 : size;
}

static struct last_line *fault_line_begin(const char *path, const char *state, uint64_t at)
{
    static atomic_flag ending = ATOMIC_FLAG_INIT;
    static struct last_line line; // too large for the stack of a thread that is in trouble

    while (atomic_flag_test_and_set(&ending)) // another thread is about to end us
        poll(NULL, 0, 1);
    last_line_begin(&line);
    last_line_some(&line, path, directory_size(path));
    last_line_text(&line, tree_name);
    last_line_text(&line, state);
    if (at != LMDB_FAULT_NOWHERE) {
        last_line_text(&line, " at byte ");
        last_line_number(&line, at, 1);
    }
    last_line_text(&line, ": ");
    return &line;
}

_Noreturn void lmdb_fault_end(const char *path, const char *what, uint64_t at)
{
    struct last_line *line = fault_line_begin(path, " is corrupt", at);

    last_line_text(line, what);
    last_line_text(line, ": stopping now; " REBUILD_ADVICE);
    last_line_write(line);
    _exit(err_exit(ERR_DAMAGED));
}

_Noreturn void lmdb_fault_end_io(const char *path, uint64_t at)
{
    struct last_line *line = fault_line_begin(path, " cannot be read", at);

    last_line_text(
        line,
        "I/O error: stopping now; check the disk and the kernel log, then start the node again");
    last_line_write(line);
    _exit(err_exit(ERR_IO));
}

_Noreturn void lmdb_fault_end_map(const char *path)
{
    struct last_line *line = fault_line_begin(path, " cannot be mapped", LMDB_FAULT_NOWHERE);

    last_line_text(line, "out of address space: stopping now; no acknowledged write is lost; "
                         "remove the limit on virtual memory (ulimit -v, LimitAS), then start the "
                         "node again");
    last_line_write(line);
    _exit(err_exit(ERR_IO));
}

// ---------------------------------------------------------------- what is in memory

// /proc/self/maps lists the files. A line is: begin-end rights offset device inode path
// -1: the end.
static int next_char(struct mapped_list *list)
{
    ssize_t got;

    if (list->at == list->size) {
        do
            got = read(list->fd, list->bytes, sizeof list->bytes);
        while (got < 0 && errno == EINTR);
        if (got <= 0)
            return -1;
        list->size = (size_t)got;
        list->at = 0;
    }
    return (unsigned char)list->bytes[list->at++];
}

static int digit_of(int c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : 16;
}

// A number and the character behind it.
static uint64_t next_number(struct mapped_list *list, unsigned base)
{
    uint64_t number = 0;
    int c = next_char(list);

    while (digit_of(c) < (int)base) {
        number = number * base + (unsigned)digit_of(c);
        c = next_char(list);
    }
    return number;
}

static void skip_word(struct mapped_list *list)
{
    int c = next_char(list);

    while (c >= 0 && c != ' ')
        c = next_char(list);
}

// The next one, in the order of addresses. False: no more.
static bool mapped_next(struct mapped_list *list, struct mapped *out)
{
    size_t size = 0;
    int c;

    out->begin = (uintptr_t)next_number(list, 16);
    out->end = (uintptr_t)next_number(list, 16);
    skip_word(list); // rights
    out->offset = next_number(list, 16);
    skip_word(list); // device
    out->inode = next_number(list, 10);
    c = next_char(list);
    while (c == ' ')
        c = next_char(list);
    for (; c >= 0 && c != '\n'; c = next_char(list)) {
        if (size < sizeof out->path - 1)
            out->path[size++] = (char)c;
    }
    out->path[size] = 0;
    return out->end != 0;
}

// ---------------------------------------------------------------- faults of the processor

// Cuts the path of a tree's file down to its directory's. False: it is another file.
static bool path_cut(char *path)
{
    char *name = NULL;

    for (char *at = path; (at = strstr(at, file_name)); at++)
        name = at;
    if (!name || (name[sizeof file_name - 1] && name[sizeof file_name - 1] != ' '))
        return false; // " (deleted)": a compaction's
    *name = 0;
    return true;
}

// Where in memory a fault happened, and what the process was doing.
struct fault {
    uintptr_t address;
    uintptr_t code;     // of the instruction; 0: unknown
    bool in_tree;       // the address lies in a tree's file, or close behind
    bool in_lmdb;       // the instruction is LMDB's
    struct mapped tree; // that one; else any
};

static uintptr_t code_of(const ucontext_t *context)
{
#if defined(__x86_64__)
    return (uintptr_t)context->uc_mcontext.gregs[REG_RIP];
#elif defined(__aarch64__)
    return (uintptr_t)context->uc_mcontext.pc;
#else
    (void)context;
    return 0;
#endif
}

static void fault_look_up(struct fault *fault)
{
    static struct mapped next;
    struct mapped_list list = {.fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC)};

    if (list.fd < 0)
        return;
    while (!fault->in_tree && mapped_next(&list, &next)) {
        if (fault->code >= next.begin && fault->code < next.end)
            fault->in_lmdb = strstr(next.path, "/liblmdb") != NULL;
        if (!path_cut(next.path))
            continue;
        fault->in_tree = fault->address >= next.begin && fault->address < next.end + BEHIND;
        fault->tree = next;
    }
    close(list.fd);
}

static bool is_past_end(const struct mapped *tree, uint64_t at)
{
    static char name[MAPPED_PATH_SIZE + sizeof file_name];
    struct stat status;
    size_t size = strlen(tree->path);

    memcpy(name, tree->path, size);
    memcpy(name + size, file_name, sizeof file_name);
    return stat(name, &status) == 0 && status.st_ino == tree->inode &&
           at >= (uint64_t)status.st_size;
}

static void on_fault(int number, siginfo_t *info, void *context)
{
    static atomic_flag busy = ATOMIC_FLAG_INIT;
    static struct fault fault;
    bool is_sent = info->si_code <= 0; // by somebody; else it is our own

    while (atomic_flag_test_and_set(&busy)) // another thread is here
        poll(NULL, 0, 1);
    fault = (struct fault){.address = (uintptr_t)info->si_addr, .code = code_of(context)};
    if (!is_sent)
        fault_look_up(&fault);
    if (fault.in_tree) {
        uint64_t at = fault.tree.offset + (fault.address - fault.tree.begin);

        if (is_past_end(&fault.tree, at))
            lmdb_fault_end(fault.tree.path, "the file ends before that byte", at);
        if (number == SIGBUS && fault.address < fault.tree.end)
            lmdb_fault_end_io(fault.tree.path, at);
        lmdb_fault_end(fault.tree.path, "a page has an invalid offset", at);
    }
    // Flags that no record of ours has lead LMDB to a part of its cursor that is not there.
    if (fault.in_lmdb && fault.address < MISSING && fault.tree.end)
        lmdb_fault_end(fault.tree.path, "a record has invalid flags", LMDB_FAULT_NOWHERE);
    atomic_flag_clear(&busy);
    // As if we had never been here: the instruction is tried again and fails again.
    sigaction(number, number == SIGBUS ? &before_bus : &before_segv, NULL);
    if (is_sent)
        raise(number);
}

void lmdb_fault_catch(void)
{
    struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};

    sigemptyset(&action.sa_mask);
    sigaddset(&action.sa_mask, SIGSEGV); // a fault in here is an ordinary death
    sigaddset(&action.sa_mask, SIGBUS);
    sigaction(SIGSEGV, &action, &before_segv);
    sigaction(SIGBUS, &action, &before_bus);
}
