// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/effect.h"

// ---- what was given -----------------------------------------------------------------------------

// Takes the next word of a command as a shell would cut it, quotes left in; size 0: there is none.
static struct slice word_take(struct slice *rest)
{
    bool quoted = false;
    size_t begin = 0, end;

    while (begin < rest->size && rest->data[begin] == ' ')
        begin += 1;
    for (end = begin; end < rest->size && rest->data[end]; end++) {
        if (rest->data[end] == ' ' && !quoted)
            break;
        quoted ^= rest->data[end] == '\'' && (quoted || !end || rest->data[end - 1] != '\\');
    }
    *rest = slice_of(rest->data + end, rest->size - end);
    return slice_of(rest->data - (end - begin), end - begin);
}

bool options_given(const struct options *options, const char *name)
{
    struct slice rest = buffer_slice(&options->command), word;

    while ((word = word_take(&rest)).size > 0) {
        if (word.size > 2 && word.data[0] == '-' &&
            slice_is(slice_of(word.data + 2, word.size - 2), name))
            return true;
    }
    return false;
}

// ---- what matters -------------------------------------------------------------------------------

// X(name, why what needs it has no effect without it)
#define NEED_MAP(X)                                                                                \
    X(NEED_KEYS, "no selected question depends on the keys or their popularity")                   \
    X(NEED_NUMBERS, "a trace has its own keys")                                                    \
    X(NEED_THETA, "no selected workload uses theta")                                               \
    X(NEED_HOTSPOT, "it applies only to --workload hotspot")                                       \
    X(NEED_TRACE, "the workload is not a trace")                                                   \
    X(NEED_SHARDS, "no selected scheme has shards")                                                \
    X(NEED_VNODES, "no selected scheme has tokens or ranges")                                      \
    X(NEED_PARTITIONS, "no selected scheme has a partition count")                                 \
    X(NEED_BOUND, "it applies only to --scheme bounded")                                           \
    X(NEED_BOOST, "it applies only to --scheme static-boost")                                      \
    X(NEED_DRAWN, "no selected question samples operations")                                       \
    X(NEED_SCHEME, "no selected question involves placement schemes")                              \
    X(NEED_R, "no selected question depends on it")                                                \
    X(NEED_W, "no selected question waits for writes")                                             \
    X(NEED_MOVEMENT, "it applies only to the movement question")                                   \
    X(NEED_DRIFT, "it applies only to the drift question")                                         \
    X(NEED_RANGES, "it applies only to the ranges question")                                       \
    X(NEED_LOSS, "it applies only to the loss question")                                           \
    X(NEED_LATENCY, "it applies only to the latency question")                                     \
    X(NEED_STALENESS, "it applies only to the staleness question")

enum need {
#define X(name, why) name,
    NEED_MAP(X)
#undef X
};

#define BIT(need) (1U << (need))

static const struct effect {
    const char *option;
    enum need need;
} effects[] = {
    {"theta", NEED_THETA},
    {"keys", NEED_NUMBERS},
    {"read-share", NEED_KEYS},
    {"value-bytes", NEED_KEYS},
    {"hot-operations", NEED_HOTSPOT},
    {"hot-keys", NEED_HOTSPOT},
    {"trace", NEED_TRACE},
    {"columns", NEED_TRACE},
    {"layout", NEED_TRACE},
    {"shards", NEED_SHARDS},
    {"partners", NEED_SHARDS},
    {"vnodes", NEED_VNODES},
    {"partitions", NEED_PARTITIONS},
    {"bound", NEED_BOUND},
    {"bound-on", NEED_BOUND},
    {"boost-copies", NEED_BOOST},
    {"boost-shards", NEED_BOOST},
    {"table", NEED_SHARDS},
    {"scheme", NEED_SCHEME},
    {"nodes", NEED_SCHEME},
    {"zones", NEED_SCHEME},
    {"weights", NEED_SCHEME},
    {"r", NEED_R},
    {"w", NEED_W},
    {"operations", NEED_DRAWN},
    {"event", NEED_MOVEMENT},
    {"to", NEED_MOVEMENT},
    {"changes", NEED_DRIFT},
    {"outage", NEED_LOSS},
    {"scan", NEED_RANGES},
    {"load", NEED_LATENCY},
    {"service", NEED_LATENCY},
    {"reads", NEED_LATENCY},
    {"hedge", NEED_LATENCY},
    {"requests", NEED_LATENCY},
    {"legs", NEED_STALENESS},
    {"leg", NEED_STALENESS},
    {"sites", NEED_STALENESS},
    {"client", NEED_STALENESS},
    {"coordinator", NEED_STALENESS},
    {"pair", NEED_STALENESS},
    {"t", NEED_STALENESS},
    {"p", NEED_STALENESS},
    {"trials", NEED_STALENESS},
};

enum { EFFECTS = sizeof effects / sizeof effects[0] };

static unsigned workload_needs(enum workload_kind kind)
{
    switch (kind) {
    case WORKLOAD_ZIPF:
    case WORKLOAD_SCRAMBLED:
    case WORKLOAD_LATEST:
        return BIT(NEED_THETA) | BIT(NEED_NUMBERS);
    case WORKLOAD_HOTSPOT:
        return BIT(NEED_HOTSPOT) | BIT(NEED_NUMBERS);
    case WORKLOAD_TRACE:
        return BIT(NEED_TRACE);
    case WORKLOAD_UNIFORM:
        break;
    }
    return BIT(NEED_NUMBERS);
}

// Tokens matter to no scheme whose partitions are given.
static unsigned scheme_needs(const struct scheme_kind *kind, const struct options *options)
{
    bool given = kind->partitions == 0 && options->partitions.values[0] > 0;
    unsigned uses = kind->uses;

    if (uses & SCHEME_USES_PARTITIONS && given)
        uses &= ~(unsigned)SCHEME_USES_VNODES;
    return BIT(NEED_SCHEME) | (uses & SCHEME_USES_SHARDS ? BIT(NEED_SHARDS) : 0) |
           (uses & SCHEME_USES_VNODES ? BIT(NEED_VNODES) : 0) |
           (uses & SCHEME_USES_PARTITIONS ? BIT(NEED_PARTITIONS) : 0) |
           (uses & SCHEME_USES_BOUND ? BIT(NEED_BOUND) : 0) |
           (uses & SCHEME_USES_BOOST ? BIT(NEED_BOOST) : 0);
}

static unsigned question_needs(const struct question *question)
{
    static const struct {
        const char *name;
        enum need need;
    } own[] = {{"movement", NEED_MOVEMENT},   {"latency", NEED_LATENCY},
               {"staleness", NEED_STALENESS}, {"drift", NEED_DRIFT},
               {"ranges", NEED_RANGES},       {"loss", NEED_LOSS}};
    unsigned needs = (question->uses & QUESTION_USES_OPERATIONS ? BIT(NEED_DRAWN) : 0) |
                     (question->uses & QUESTION_USES_R ? BIT(NEED_R) : 0) |
                     (question->uses & QUESTION_USES_W ? BIT(NEED_W) : 0);

    if (question->uses & QUESTION_USES_SCHEME && question->uses & QUESTION_USES_LEGS) // a cluster
        return needs | BIT(NEED_DRAWN) | BIT(NEED_MOVEMENT) | BIT(NEED_LATENCY) |
               BIT(NEED_STALENESS);
    for (unsigned i = 0; i < sizeof own / sizeof own[0]; i++) {
        if (strcmp(question->name, own[i].name) == 0)
            needs |= BIT(own[i].need);
    }
    return needs;
}

// What there is of all that options may need.
static unsigned needs_met(const struct options *options)
{
    unsigned uses = 0, met = 0;

    for (unsigned i = 0; i < options->asked_count; i++) {
        uses |= options->asked[i]->uses;
        met |= question_needs(options->asked[i]);
    }
    if (uses & QUESTION_USES_SCHEME) {
        for (unsigned i = 0; i < options->scheme_count; i++)
            met |= scheme_needs(options->schemes[i], options);
    }
    if (options->endless)
        return (met & ~BIT(NEED_DRAWN)) | BIT(NEED_NUMBERS);
    if (!(uses & QUESTION_USES_WORKLOAD))
        return met;
    for (unsigned i = 0; i < options->workload_count; i++)
        met |= workload_needs(options->workloads[i]);
    return met | BIT(NEED_KEYS);
}

static const char *const reasons[] = {
#define X(name, why) why,
    NEED_MAP(X)
#undef X
};

void effects_find(const struct options *options, struct buffer *out)
{
    unsigned met = needs_met(options);

    for (unsigned i = 0; i < EFFECTS; i++) {
        enum need need = effects[i].need;

        if (met & BIT(need) || !options_given(options, effects[i].option))
            continue;
        if (need <= NEED_TRACE && !(met & BIT(NEED_KEYS)) && !options->endless)
            need = NEED_KEYS;
        buffer_add_format(out, "--%s has no effect: %s\n", effects[i].option, reasons[need]);
    }
}

// A new option is recorded unless it is listed here.
static bool needs_recording(struct slice name, unsigned met)
{
    static const char *const labelled[] = {
        "scheme",       "nodes",      "replicas", "r",          "w",           "shards",
        "vnodes",       "partitions", "bound",    "workload",   "theta",       "keys",
        "operations",   "read-share", "zones",    "weights",    "rate",        "clients",
        "service-us",   "event",      "to",       "loss",       "repetitions", "seed",
        "partners",     "strategy",   "think",    "clock-skew", "pause",       "paused",
        "gossip-timing"};

    for (size_t i = 0; i < sizeof labelled / sizeof *labelled; i++) {
        if (slice_is(name, labelled[i]))
            return false;
    }
    for (unsigned i = 0; i < EFFECTS; i++) {
        if (slice_is(name, effects[i].option))
            return met & BIT(effects[i].need);
    }
    return true;
}

const char *effects_unlabelled(const struct options *options, struct arena *arena)
{
    struct slice rest = buffer_slice(&options->command), word;
    unsigned met = needs_met(options), wanted = 0; // words: an option, and its value if it has one
    const char *text = "";

    while ((word = word_take(&rest)).size > 0) {
        if (word.size > 2 && memcmp(word.data, "--", 2) == 0)
            wanted = needs_recording(slice_of(word.data + 2, word.size - 2), met) ? 2 : 0;
        if (wanted == 0)
            continue;
        text = arena_text(arena, "%s %.*s", text, (int)word.size, (const char *)word.data);
        wanted -= 1;
    }
    return *text ? text + 1 : NULL;
}

int effects_refuse(const struct options *options, struct buffer *why)
{
    const struct {
        const char *name;
        bool given;
    } late[] = {{"columns", options->trace_columns},
                {"layout", options->trace_layout},
                {"every", options->trace_every_ms}};
    bool traced = needs_met(options) & BIT(NEED_TRACE);

    for (unsigned i = 0; i < sizeof late / sizeof late[0]; i++) {
        if (!traced && late[i].given)
            return option_refuse(why, "--%s: %s: give --trace FILE", late[i].name,
                                 reasons[NEED_TRACE]);
    }
    if (options->trace_columns && options->trace_layout)
        return option_refuse(why,
                             "--columns and --layout both describe the columns: give only one");
    return 0;
}
