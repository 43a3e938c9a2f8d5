// SPDX-License-Identifier: Apache-2.0
// The end of a process whose tree turns out to be damaged while it is in use. LMDB reads its file
// as memory and believes its own pages: a block that cannot be read, a file cut short and a wild
// offset are faults of the processor there, others fail its assertions. Whatever it is, the log
// gets one sentence, what is damaged and the command that helps, and the process ends with the exit
// code of ERR_DAMAGED. It may end anywhere: what was acknowledged is in the log.
#ifndef NODE_STORE_TREE_LMDB_FAULT_H
#define NODE_STORE_TREE_LMDB_FAULT_H

#include <stdint.h>

#define LMDB_FAULT_NOWHERE UINT64_MAX

// For a program's start. From now on a SIGSEGV or SIGBUS at an address in or close behind a mapped
// tree, or where LMDB follows a null pointer, ends the process as above. Any other keeps the action
// that it had, a core as a rule.
void lmdb_fault_catch(void);

// Only the operator knows the node's user and settings, and whether other replicas exist.
#define REBUILD_ADVICE                                                                             \
    "check the mounts; if other nodes have intact replicas of its shards, start this node once "   \
    "as its usual user, with its usual settings and --rebuild"

// Ends the process. `path`: the environment's directory, DIR/tree. `what`: why, half a sentence.
// `at`: the byte of its file, or LMDB_FAULT_NOWHERE. May be called in a handler of signals.
_Noreturn void lmdb_fault_end(const char *path, const char *what, uint64_t at);

// The same for an I/O error, after which the file may well be intact.
_Noreturn void lmdb_fault_end_io(const char *path, uint64_t at);

// The same if there is no address space for the file's map.
_Noreturn void lmdb_fault_end_map(const char *path);

#endif
