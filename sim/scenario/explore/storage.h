// SPDX-License-Identifier: Apache-2.0
// The data of the lesson on storage. It runs the node's store on a real LMDB file in a temporary
// directory, with the log on a simulated disk, and reads the pages of that file after each step.
#ifndef SIM_SCENARIO_EXPLORE_STORAGE_H
#define SIM_SCENARIO_EXPLORE_STORAGE_H

#include "base/buffer.h"

// Appends a JSON array with a frame for each step, or returns false and gives the reason instead.
//
//   log        [{key, value, durable}]: the puts that the data file does not cover
//   memtable   [{hash, key, value}]; missing while the store is down
//   get        the store's value for "cart"; missing likewise
//   pointer    {page, offset}: where LMDB's result for that key points; missing likewise
//   pages      the length of the file
//   snapshot   its record in a read transaction that began before the last commit, if there is one
//   tree       {transaction, tables, root, leaves}: the last commit, with its page numbers. A leaf
//              is {page, records: [{hash, key, value}]}.
//   other      the same for the commit before it, or for one that a crash has interrupted
bool storage_lesson_write(struct buffer *out);

#endif
