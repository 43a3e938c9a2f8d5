// SPDX-License-Identifier: Apache-2.0
// cluster plan commit --inline: a topology change that does not use the staged plan, and therefore
// needs only a majority of the members.
#ifndef CLIENT_CLI_CLUSTER_CLI_PLAN_INLINE_H
#define CLIENT_CLI_CLUSTER_CLI_PLAN_INLINE_H

#include "client/cli/cli_survey.h"

enum { COMMIT_MS = 15000 }; // the default timeout of any commit

// Appends a word of a step in double quotes, inside which it can have blanks and semicolons.
void step_word_quote(const char *word, struct buffer *out);

// The option's steps as they can be printed and copied, with the same plan ID.
const char *inline_without_cr(const char *steps, struct arena *arena);

// Commits the option's steps if their preview had this id, or previews them if `id` is NULL.
// Returns 0, or prints the failure and returns its exit code. The caller frees *out.
int inline_send(struct cli *cli, const struct survey *survey, const char *steps, const char *id,
                struct quorate_result **out);

// The same preview, after checking the steps and the members. A failed check does not set *out.
int inline_preview(struct cli *cli, const struct survey *survey, const char *steps,
                   struct quorate_result **out);

// Prints why a request for the staged plan failed, and returns the exit code. It recommends
// --inline if that could succeed. `steps` are the lines that were to be staged, or NULL.
int staging_complain(const struct quorate_result *result, const struct survey *survey,
                     const char *steps);

#endif
