// SPDX-License-Identifier: Apache-2.0
// As in Amazon's API reference, with the constants in the order in which Amazon lists them when one
// is wrong.
#include "node/dynamo/schema/shapes.h"

#include "node/dynamo/schema/table.h"

enum {
    NAME_MAX_SIZE = 255,
    DEFINITIONS_MAX = 100, // a table with all its indexes has 52 keys
};

// clang-format off
#define END               {.kind = SHAPE_END}
#define STRING(n)         {.name = n, .kind = SHAPE_STRING}
#define BOOLEAN(n)        {.name = n, .kind = SHAPE_BOOLEAN}
#define LONG(n)           {.name = n, .kind = SHAPE_LONG}
#define UNITS(n)          {.name = n, .kind = SHAPE_LONG, .required = true, .min = 1}
#define INTEGER(n, a, z)  {.name = n, .kind = SHAPE_INTEGER, .min = a, .max = z}
#define ANY(n, r)         {.name = n, .kind = SHAPE_ANY, .required = r}
#define CHOICE(n, r, c)   {.name = n, .kind = SHAPE_STRING, .required = r, .choices = c}
#define SIZED(n, r, a, z) {.name = n, .kind = SHAPE_STRING, .required = r, .min = a, .max = z}
#define STRUCT(n, r, o)   {.name = n, .kind = SHAPE_STRUCT, .required = r, .of = o}
#define LIST(n, r, a, z, o)                                                                        \
    {.name = n, .kind = SHAPE_LIST, .required = r, .min = a, .max = z, .of = o}
#define MAP(n, r, a, z, o)                                                                         \
    {.name = n, .kind = SHAPE_MAP, .required = r, .min = a, .max = z, .of = o}
#define NAME(n, r)                                                                                 \
    {.name = n, .kind = SHAPE_STRING, .required = r, .min = 3, .max = NAME_MAX_SIZE,               \
     .is_name = true}
#define INERT_STRUCT(n, o, why) {.name = n, .kind = SHAPE_STRUCT, .of = o, .no_effect = why}
#define INERT_STRING(n, c, why) {.name = n, .kind = SHAPE_STRING, .choices = c, .no_effect = why}
// clang-format on

#define COMPARISONS                                                                                \
    "IN, NULL, BETWEEN, LT, NOT_CONTAINS, EQ, GT, NOT_NULL, NE, LE, BEGINS_WITH, GE, CONTAINS"

static const struct shape any = ANY(NULL, false);
static const struct shape string = STRING(NULL);

#define TABLE                      NAME("TableName", true)
#define ATTRIBUTES(name, required) MAP(name, required, 0, 0, &any)
#define NAMES                      MAP("ExpressionAttributeNames", false, 0, 0, &string)
#define VALUES                     ATTRIBUTES("ExpressionAttributeValues", false)
#define CAPACITY                   CHOICE("ReturnConsumedCapacity", false, "INDEXES, TOTAL, NONE")
#define TO_GET                     LIST("AttributesToGet", false, 1, 0, &string)
#define OPERATOR                   CHOICE("ConditionalOperator", false, "OR, AND")
#define METRICS                                                                                    \
    INERT_STRING("ReturnItemCollectionMetrics", "SIZE, NONE",                                      \
                 "item collections have no size limit and are not measured")

// ---- items --------------------------------------------------------------------------------------

static const struct shape expected_members[] = {
    ANY("Value", false),
    BOOLEAN("Exists"),
    CHOICE("ComparisonOperator", false, COMPARISONS),
    LIST("AttributeValueList", false, 0, 0, &any),
    END,
};
static const struct shape expected = STRUCT(NULL, false, expected_members);

static const struct shape filter_members[] = {
    CHOICE("ComparisonOperator", true, COMPARISONS),
    LIST("AttributeValueList", false, 0, 0, &any),
    END,
};
static const struct shape filter = STRUCT(NULL, false, filter_members);

static const struct shape update_members[] = {
    ANY("Value", false),
    CHOICE("Action", false, "ADD, DELETE, PUT"),
    END,
};
static const struct shape update = STRUCT(NULL, false, update_members);

#define WRITING                                                                                    \
    CAPACITY, TABLE, OPERATOR, MAP("Expected", false, 0, 0, &expected),                            \
        CHOICE("ReturnValues", false, "ALL_NEW, UPDATED_OLD, ALL_OLD, NONE, UPDATED_NEW"),         \
        METRICS, CHOICE("ReturnValuesOnConditionCheckFailure", false, "ALL_OLD, NONE"),            \
        STRING("ConditionExpression"), NAMES, VALUES

const struct shape shapes_get[] = {
    TABLE,  ATTRIBUTES("Key", true),        CAPACITY, BOOLEAN("ConsistentRead"),
    TO_GET, STRING("ProjectionExpression"), NAMES,    END,
};

const struct shape shapes_put[] = {WRITING, ATTRIBUTES("Item", true), END};

const struct shape shapes_delete[] = {WRITING, ATTRIBUTES("Key", true), END};

const struct shape shapes_update[] = {
    WRITING,
    ATTRIBUTES("Key", true),
    MAP("AttributeUpdates", false, 0, 0, &update),
    STRING("UpdateExpression"),
    END,
};

// ---- batches ------------------------------------------------------------------------------------

static const struct shape key = ATTRIBUTES(NULL, false);

static const struct shape keys_members[] = {
    LIST("Keys", true, 1, 100, &key),
    BOOLEAN("ConsistentRead"),
    TO_GET,
    STRING("ProjectionExpression"),
    NAMES,
    END,
};
static const struct shape keys = STRUCT(NULL, false, keys_members);

const struct shape shapes_batch_get[] = {
    CAPACITY,
    MAP("RequestItems", true, 1, 100, &keys),
    END,
};

static const struct shape put_members[] = {ATTRIBUTES("Item", true), END};
static const struct shape delete_members[] = {ATTRIBUTES("Key", true), END};
static const struct shape write_members[] = {
    STRUCT("PutRequest", false, put_members),
    STRUCT("DeleteRequest", false, delete_members),
    END,
};
static const struct shape write = STRUCT(NULL, false, write_members);
static const struct shape writes = LIST(NULL, false, 1, 25, &write);

const struct shape shapes_batch_write[] = {
    CAPACITY,
    METRICS,
    MAP("RequestItems", true, 1, 25, &writes),
    END,
};

// ---- transactions -------------------------------------------------------------------------------

static const struct shape get_action[] = {
    ATTRIBUTES("Key", true), TABLE, STRING("ProjectionExpression"), NAMES, END,
};
static const struct shape get_element_members[] = {STRUCT("Get", true, get_action), END};
static const struct shape get_element = STRUCT(NULL, false, get_element_members);

const struct shape shapes_transact_get[] = {
    LIST("TransactItems", true, 1, 100, &get_element),
    CAPACITY,
    END,
};

#define ACTION(member, needs_condition)                                                            \
    ATTRIBUTES(member, true), TABLE, SIZED("ConditionExpression", needs_condition, 0, 0), NAMES,   \
        VALUES, CHOICE("ReturnValuesOnConditionCheckFailure", false, "ALL_OLD, NONE")

static const struct shape check_action[] = {ACTION("Key", true), END};
static const struct shape put_action[] = {ACTION("Item", false), END};
static const struct shape delete_action[] = {ACTION("Key", false), END};
static const struct shape update_action[] = {
    ACTION("Key", false),
    SIZED("UpdateExpression", true, 0, 0),
    END,
};
static const struct shape write_element_members[] = {
    STRUCT("ConditionCheck", false, check_action),
    STRUCT("Put", false, put_action),
    STRUCT("Delete", false, delete_action),
    STRUCT("Update", false, update_action),
    END,
};
static const struct shape write_element = STRUCT(NULL, false, write_element_members);

const struct shape shapes_transact_write[] = {
    LIST("TransactItems", true, 1, 100, &write_element), CAPACITY, METRICS,
    SIZED("ClientRequestToken", false, 1, 36),           END,
};

// ---- queries and scans --------------------------------------------------------------------------

#define READING                                                                                    \
    TABLE, CAPACITY, NAME("IndexName", false), INTEGER("Limit", 1, 0), OPERATOR, TO_GET,           \
        CHOICE("Select", false,                                                                    \
               "SPECIFIC_ATTRIBUTES, COUNT, ALL_ATTRIBUTES, ALL_PROJECTED_ATTRIBUTES"),            \
        BOOLEAN("ConsistentRead"), ATTRIBUTES("ExclusiveStartKey", false),                         \
        STRING("FilterExpression"), STRING("ProjectionExpression"), NAMES, VALUES

const struct shape shapes_query[] = {
    READING,
    BOOLEAN("ScanIndexForward"),
    STRING("KeyConditionExpression"),
    MAP("KeyConditions", false, 0, 0, &filter),
    MAP("QueryFilter", false, 0, 0, &filter),
    END,
};

const struct shape shapes_scan[] = {
    READING,
    MAP("ScanFilter", false, 0, 0, &filter),
    INTEGER("TotalSegments", 1, 1000000),
    INTEGER("Segment", 0, 999999),
    END,
};

// ---- tables -------------------------------------------------------------------------------------

static const struct shape definition_members[] = {
    SIZED("AttributeName", true, 1, NAME_MAX_SIZE),
    CHOICE("AttributeType", true, "B, N, S"),
    END,
};
static const struct shape definition = STRUCT(NULL, false, definition_members);

static const struct shape key_element_members[] = {
    SIZED("AttributeName", true, 1, NAME_MAX_SIZE),
    CHOICE("KeyType", true, "HASH, RANGE"),
    END,
};
static const struct shape key_element = STRUCT(NULL, false, key_element_members);

static const struct shape throughput[] = {
    UNITS("WriteCapacityUnits"),
    UNITS("ReadCapacityUnits"),
    END,
};

static const struct shape included = SIZED(NULL, false, 1, NAME_MAX_SIZE);
static const struct shape projection[] = {
    CHOICE("ProjectionType", false, "ALL, INCLUDE, KEYS_ONLY"),
    LIST("NonKeyAttributes", false, 1, 20, &included),
    END,
};

#define KEY_SCHEMA(most) LIST("KeySchema", true, 1, most, &key_element)

static const struct shape on_demand[] = {
    LONG("MaxReadRequestUnits"),
    LONG("MaxWriteRequestUnits"),
    END,
};
static const struct shape warm[] = {LONG("ReadUnitsPerSecond"), LONG("WriteUnitsPerSecond"), END};

static const struct shape stream[] = {
    {.name = "StreamEnabled", .kind = SHAPE_BOOLEAN, .required = true},
    CHOICE("StreamViewType", false, "NEW_IMAGE, OLD_IMAGE, NEW_AND_OLD_IMAGES, KEYS_ONLY"),
    END,
};

static const struct shape encryption[] = {
    BOOLEAN("Enabled"),
    CHOICE("SSEType", false, "AES256, KMS"),
    SIZED("KMSMasterKeyId", false, 0, 2048),
    END,
};

#define UNMETERED "quorate neither reserves nor limits throughput"
#define THROUGHPUT                                                                                 \
    INERT_STRUCT("ProvisionedThroughput", throughput, UNMETERED),                                  \
        INERT_STRUCT("OnDemandThroughput", on_demand, UNMETERED),                                  \
        INERT_STRUCT("WarmThroughput", warm, UNMETERED)

// The members of both CreateTable and UpdateTable.
#define SETTINGS                                                                                   \
    INERT_STRING("BillingMode", "PROVISIONED, PAY_PER_REQUEST", UNMETERED), THROUGHPUT,            \
        INERT_STRUCT("StreamSpecification", stream, "quorate has no DynamoDB streams"),            \
        STRUCT("SSESpecification", false, encryption), STRING("ResourcePolicy"),                   \
        INERT_STRING("TableClass", "STANDARD, STANDARD_INFREQUENT_ACCESS",                         \
                     "all tables are stored alike"),                                               \
        BOOLEAN("DeletionProtectionEnabled"), ANY("GlobalTableSettingsReplicationMode", false)

#define INDEX(keys)                                                                                \
    NAME("IndexName", true), KEY_SCHEMA(keys), STRUCT("Projection", true, projection)

static const struct shape local_members[] = {INDEX(2), END};
static const struct shape local_index = STRUCT(NULL, false, local_members);
static const struct shape index_members[] = {INDEX(8), THROUGHPUT, END};
static const struct shape global_index = STRUCT(NULL, false, index_members);

static const struct shape tag_members[] = {
    SIZED("Key", true, 1, 128),
    SIZED("Value", true, 0, 256),
    END,
};
static const struct shape tag = STRUCT(NULL, false, tag_members);

const struct shape shapes_create_table[] = {
    LIST("AttributeDefinitions", true, 0, DEFINITIONS_MAX, &definition),
    TABLE,
    KEY_SCHEMA(2),
    SETTINGS,
    LIST("LocalSecondaryIndexes", false, 0, 0, &local_index),
    LIST("GlobalSecondaryIndexes", false, 0, 0, &global_index),
    ANY("GlobalTableSourceArn", false),
    LIST("Tags", false, 0, TAGS_MAX, &tag),
    END,
};

static const struct shape gone_members[] = {NAME("IndexName", true), END};
static const struct shape units_members[] = {NAME("IndexName", true), THROUGHPUT, END};
static const struct shape index_update_members[] = {
    STRUCT("Create", false, index_members),
    STRUCT("Delete", false, gone_members),
    STRUCT("Update", false, units_members),
    END,
};
static const struct shape index_update = STRUCT(NULL, false, index_update_members);

const struct shape shapes_update_table[] = {
    TABLE,
    LIST("AttributeDefinitions", false, 0, DEFINITIONS_MAX, &definition),
    SETTINGS,
    LIST("GlobalSecondaryIndexUpdates", false, 0, DEFINITIONS_MAX, &index_update),
    ANY("ReplicaUpdates", false),
    ANY("MultiRegionConsistency", false),
    ANY("GlobalTableWitnessUpdates", false),
    END,
};

const struct shape shapes_table[] = {TABLE, END};

const struct shape shapes_list_tables[] = {
    NAME("ExclusiveStartTableName", false),
    INTEGER("Limit", 1, 100),
    END,
};

static const struct shape time_to_live[] = {
    {.name = "Enabled", .kind = SHAPE_BOOLEAN, .required = true},
    SIZED("AttributeName", true, 1, NAME_MAX_SIZE),
    END,
};

const struct shape shapes_update_time_to_live[] = {
    TABLE,
    STRUCT("TimeToLiveSpecification", true, time_to_live),
    END,
};

#define RESOURCE SIZED("ResourceArn", true, 1, 1283)

const struct shape shapes_tag[] = {RESOURCE, LIST("Tags", true, 0, TAGS_MAX, &tag), END};
const struct shape shapes_untag[] = {RESOURCE, LIST("TagKeys", true, 0, TAGS_MAX, &string), END};
const struct shape shapes_list_tags[] = {
    RESOURCE,
    INERT_STRING("NextToken", NULL, "one response lists all tags"),
    END,
};
const struct shape shapes_none[] = {END};
