// SPDX-License-Identifier: Apache-2.0
// Members that several operations have in common, read and written.
#ifndef NODE_DYNAMO_OPERATIONS_PARAMS_H
#define NODE_DYNAMO_OPERATIONS_PARAMS_H

#include "node/dynamo/expressions/read.h"
#include "node/dynamo/operations/operation.h"

// An operation takes either expressions or the parameters of 2012.
struct params_style {
    const char *legacy[8];      // up to NULL
    const char *expressions[4]; // the same; a projection last
    const char *values_want;    // what is missing when values are there without an expression
};

// Refuses a mixture, and reads what #names and :values stand for.
int params_begin(struct scope *scope, const struct json *request, const struct params_style *style,
                 struct terms *out);

// ConditionExpression or Expected; NULL: none.
int params_condition(struct scope *scope, struct terms *terms, const struct json *request,
                     struct expression **out);

// ProjectionExpression or AttributesToGet.
int params_projection(struct scope *scope, struct terms *terms, const struct json *request,
                      struct projection *out);

// A member that is a map of attributes.
int params_attributes(struct scope *scope, const struct json *request, const char *member,
                      struct attribute *out);

// True for a boolean member that is there and true.
bool params_flag(const struct json *request, const char *member);

// The name of a table that is given by name or by ARN. Region and account are not checked.
struct slice params_table_name(struct slice given);

// The name of the table in ResourceArn.
struct slice params_table(const struct json *request);

// Refuses with what clients take for "no such table".
void params_no_table(struct operation *op);

#endif
