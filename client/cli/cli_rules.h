// SPDX-License-Identifier: Apache-2.0
// The properties of buckets as text: bucket show tells them, and dump writes them into its JSON
// lines for load. There they stand in a line of their own, as the member "rules" of a record whose
// time was over in 1970:
//
//     {"bucket":"users","key":"rules","value":"","expires_ms":1,"rules":{"conflict":"lww"}}
//
// So a load that knows no rules passes over it.
#ifndef CLIENT_CLI_CLI_RULES_H
#define CLIENT_CLI_CLI_RULES_H

#include "client/cli/cli_options.h"
#include "client/lib/api.h"

struct json;

// This bucket has properties from the start of a full restore until its success. It has no keys.
#define RULES_RESTORE_MARK "$table.$restore"

// The cluster's defaults stand there under the name "$default", which no bucket can have.
bool rules_are_for_all(struct quorate_bytes bucket);

// Asks for the rules of a bucket, or for the cluster's defaults. 0, or the exit code for a failure
// that it has told. The result is to be freed in either case.
int rules_show(struct quorate_client *client, struct quorate_bytes bucket,
               struct quorate_result **out);

// Changes them: those that `set` names.
int rules_set(struct quorate_client *client, struct quorate_bytes bucket, unsigned set,
              const struct bucket_rules *rules, struct quorate_result **out);

// Whether somebody has set what was shown.
bool rules_are_set(struct quorate_bytes bucket, const struct quorate_result *shown);

// How a level is written; `otherwise` for the default.
const char *rules_level(char out[16], int level, const char *otherwise);

// Appends the members of an object: "conflict", "r", "w", "pr", "pw", "ttl_ms", "strict", and
// "max_rate" and "max_bytes" if they are set.
void rules_add_json(struct buffer *out, const struct bucket_rules *rules);

// Appends the line.
void rules_write(struct buffer *out, struct quorate_bytes bucket, const struct bucket_rules *rules);

// Reads such an object; what is missing is the default. ERR_INVALID: *out is unspecified.
int rules_read(const struct json *object, struct bucket_rules *out);

// Rules that a file has, until its records are written: a time to live would count for them.
struct rules_list {
    struct rules_item *items; // heap
    size_t count;
    struct buffer bucket; // of the file's first record
    bool mixed;           // others are of other buckets
    bool sets_none;       // rules_apply only reports the properties that differ
    bool is_dry_run;      // rules_apply changes nothing
    bool reports_ttl;     // rules_apply reports each TTL that it sets
    size_t applied;       // the buckets whose properties rules_apply has set, or would set
};

// The file has a record, or rules, of the bucket.
void rules_meet(struct rules_list *list, struct quorate_bytes bucket);

// Takes a copy.
void rules_keep(struct rules_list *list, struct quorate_bytes bucket,
                const struct bucket_rules *rules);

// Sets the rules of buckets that have none yet, and the cluster's defaults if it has none; says of
// others that they stay. Where all records have gone into one bucket (--bucket) that gets the rules
// if they were of one bucket before, too. 0, or the exit code for a failure that it has told.
int rules_apply(struct rules_list *list, struct cli *cli);
void rules_done(struct rules_list *list);

#endif
