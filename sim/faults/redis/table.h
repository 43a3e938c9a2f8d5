// SPDX-License-Identifier: Apache-2.0
// The commands that the workload sends, and what each means in the model.
#ifndef SIM_FAULTS_REDIS_TABLE_H
#define SIM_FAULTS_REDIS_TABLE_H

#include "sim/faults/redis/history.h"

#include <stddef.h>

// How the reply of a row is read, beyond its shape.
enum redis_form {
    FORM_PLAIN,
    FORM_LIST,     // all names, or all names and values
    FORM_SCAN,     // the same, after a cursor
    FORM_ONE,      // any one name, or nil
    FORM_SIZE,     // the length of the list is the number
    FORM_BYTES,    // a positive number if the key exists, otherwise nil
    FORM_SIBLINGS, // a causal context, then the values
    FORM_SECONDS,
    FORM_MS,
    FORM_AT_SECONDS,
    FORM_AT_MS,
    FORM_EACH,  // of two keys: one item for each
    FORM_SUM,   // of two keys: the sum of their numbers
    FORM_INTER, // of two sets
    FORM_UNION,
    FORM_DIFF,
    FORM_KEYS, // of all keys: their names
    FORM_CURSOR,
    FORM_DBSIZE,
    FORM_KEYSPACE, // the same number within the text of INFO
    FORM_FLUSH,
    FORM_FLUSH_ALL,
    FORM_DENIED // names a key for which the client has no permission
};

enum {
    ROW_LENIENT = 1,
    ROW_KEEPS_TTL = 2,
    ROW_CAS = 4,
    ROW_COMMON = 8, // applications use it most; some keys receive only such commands
    ROW_SCRIPT = 16,
    ROW_LOCK = 32,    // it commits by compare-and-set; some keys receive only such commands
    ROW_DERIVES = 64, // another command whose write depends on what it reads
    ROW_LED = ROW_CAS | ROW_SCRIPT | ROW_LOCK | ROW_DERIVES // any of these must run as a program
};

// Placeholders in `text`:
//   $k $K   the first and the second key       $v      the value for the key named last
//   $f      one field or member                $F $P   several of them; with values
//   $n $m   an amount; its negative            $+ $-   nothing: the amount is 1 or -1
//   $s $t   a time to live in seconds; in ms   $S $T   the same as a moment
//   $u      in ms, and possibly short
struct redis_row {
    const char *text;
    unsigned roles;
    enum redis_verb verb;
    enum redis_kind kind;
    enum redis_shape shape;
    enum redis_condition condition;
    unsigned flags;
    enum redis_form form;
};

extern const struct redis_row redis_rows[];
extern const size_t redis_row_count;

// Commands without keys, separated by commas, and how their replies must begin. An empty
// expectation means that the node closes the connection without a reply.
struct redis_probe {
    const char *commands;
    const char *replies;
    bool ends; // the connection cannot be used afterwards
};

extern const struct redis_probe redis_probes[];
extern const size_t redis_probe_count;

#endif
