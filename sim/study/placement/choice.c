// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/choice.h"

#include "base/check.h"
#include "base/lines.h"
#include "sim/common/number/number.h"
#include "sim/study/placement/effect.h"

enum { WORDS_MAX = 64, OWNERS_FILE_MAX = 64 << 20 };

// The index of a text in a list; its count when it is not there.
static unsigned text_find(const char *const *texts, unsigned count, const char *text)
{
    unsigned at = 0;

    while (at < count && strcmp(texts[at], text) != 0)
        at += 1;
    return at;
}

// The words between commas, in the options' arena; 0 when one is empty or there are too many.
static unsigned words_of(struct options *options, const char *text, const char **words)
{
    struct slice rest = slice_of_text(text), word;
    unsigned count = 0;

    while (list_part(&rest, &word)) {
        if (word.size == 0 || count == WORDS_MAX)
            return 0;
        words[count++] =
            arena_text(&options->texts, "%.*s", (int)word.size, (const char *)word.data);
    }
    return count;
}

static unsigned words_once(struct options *options, const char *text, const char **words)
{
    unsigned all = words_of(options, text, words);
    unsigned count = 0;

    for (unsigned i = 0; i < all; i++) {
        if (text_find(words, count, words[i]) == count)
            words[count++] = words[i];
    }
    return count;
}

// ---- schemes, questions, workloads -------------------------------------------------------------

static int unknown_scheme(const char *word, struct buffer *why)
{
    buffer_add_format(why, "unknown scheme '%s': use all, or any of", word);
    for (size_t i = 0; scheme_kinds[i]; i++)
        buffer_add_format(why, "%s %s", i ? "," : "", scheme_kinds[i]->name);
    for (size_t i = 0; scheme_key_kinds[i]; i++)
        buffer_add_format(why, ", %s", scheme_key_kinds[i]->name);
    buffer_add_format(why, "; consistent hashing is ring");
    return ERR_INVALID;
}

int choose_schemes(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;
    const char *words[WORDS_MAX];
    unsigned count = words_once(options, text, words);

    (void)row;
    options->every_scheme = count == 1 && strcmp(words[0], "all") == 0;
    options->scheme_count = 0;
    for (size_t i = 0; options->every_scheme && scheme_kinds[i]; i++)
        options->schemes[options->scheme_count++] = scheme_kinds[i];
    for (unsigned i = 0; !options->every_scheme && i < count; i++) {
        const struct scheme_kind *kind =
            strcmp(words[i], scheme_custom.name) == 0 ? &scheme_custom : scheme_find(words[i]);

        if (!kind)
            return unknown_scheme(words[i], why);
        check(options->scheme_count < SCHEMES_MAX);
        options->schemes[options->scheme_count++] = kind;
    }
    return count > 0 ? 0 : unknown_scheme(text, why);
}

int choose_question(struct options *options, const char *word, struct buffer *why)
{
    bool all = strcmp(word, "all") == 0;
    bool found = false;

    for (size_t i = 0; questions[i].name; i++) {
        unsigned at = 0;

        if (all ? questions[i].uses & QUESTION_NOT_IN_ALL : strcmp(questions[i].name, word) != 0)
            continue;
        while (at < options->asked_count && options->asked[at] != &questions[i])
            at += 1;
        options->asked[at] = &questions[i];
        options->asked_count += at == options->asked_count;
        found = true;
    }
    if (found)
        return 0;
    buffer_add_format(why, "unknown question '%s': use all, or any of", word);
    for (size_t i = 0; questions[i].name; i++)
        buffer_add_format(why, "%s %s", i ? "," : "", questions[i].name);
    return ERR_INVALID;
}

static int unknown_workload(const char *word, struct buffer *why)
{
    buffer_add_format(why, "unknown workload '%s': use any of ", word);
#define X(name, text, about) buffer_add_format(why, "%s%s", name ? ", " : "", text);
    WORKLOAD_MAP(X)
#undef X
    return ERR_INVALID;
}

int choose_workloads(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;
    const char *words[WORDS_MAX];
    unsigned count = words_once(options, text, words);

    (void)row;
    options->workload_count = 0;
    for (unsigned i = 0; i < count; i++) {
        if (!workload_find(words[i], &options->workloads[options->workload_count]))
            return unknown_workload(words[i], why);
        options->workload_count += 1;
    }
    return count > 0 ? 0 : unknown_workload(text, why);
}

// ---- levels, weights, sizes, events ------------------------------------------------------------

// 0: there is no such level.
static int level_of(struct slice word)
{
    double value;

    if (slice_is(word, "quorum"))
        return CHOICE_QUORUM;
    if (slice_is(word, "all"))
        return CHOICE_ALL;
    if (slice_is(word, "one"))
        return 1;
    if (number_read(word, &value) && value >= 1 && value <= SCHEME_REPLICAS_MAX)
        return value == (int)value ? (int)value : 0;
    return 0;
}

int choose_levels(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    struct levels *levels = at;
    struct slice rest = slice_of_text(text), word;

    (void)row;
    levels->count = 0;
    while (list_part(&rest, &word)) {
        int level = levels->count < SCHEME_REPLICAS_MAX ? level_of(word) : 0;

        if (level == 0)
            return option_refuse(why, "give numbers from 1 to %d, or one, quorum, all",
                                 SCHEME_REPLICAS_MAX);
        levels->values[levels->count++] = level;
    }
    return 0;
}

int choose_weights(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;
    struct list list;

    (void)row;
    if (!list_read(slice_of_text(text), &list) || !list_within(&list, 0.01, 10000, false))
        return option_refuse(why, "give relative node weights from 0.01 to 10000, such as 1,1,2; "
                                  "the list repeats over the "
                                  "nodes");
    for (size_t i = 0; i < list.count; i++)
        options->weights[i] = (uint32_t)(list.values[i] * SCHEME_WEIGHT + 0.5);
    options->weight_count = (uint32_t)list.count;
    options->weights_text = text;
    return 0;
}

int choose_bytes(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;
    const char *dash = strchr(text, '-');
    double min, max;

    (void)row;
    if (!number_read(slice_of(text, dash ? (size_t)(dash - text) : strlen(text)), &min) ||
        !number_read(slice_of_text(dash ? dash + 1 : text), &max) || min < 0 || max < min ||
        max > 1e9 || min != (uint32_t)min || max != (uint32_t)max)
        return option_refuse(
            why, "give a size in bytes up to 1G, or MIN-MAX for a uniform distribution");
    options->bytes_min = (uint32_t)min;
    options->bytes_max = (uint32_t)max;
    return 0;
}

int choose_events(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;
    const char *words[WORDS_MAX];
    unsigned count = words_of(options, text, words);

    (void)row;
    if (count == 0 || options->event_count + count > EVENTS_MAX)
        return option_refuse(why, "give 1 to %d comma-separated events", EVENTS_MAX);
    for (unsigned i = 0; i < count; i++) {
        if (!movement_event_valid(words[i], why))
            return ERR_INVALID;
        if (text_find(options->events, options->event_count, words[i]) == options->event_count)
            options->events[options->event_count++] = words[i];
    }
    return 0;
}

// ---- legs and sites ----------------------------------------------------------------------------

static const char leg_letters[LEGS] = {'W', 'A', 'R', 'S'};

int choose_legs(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;
    const char *words[WORDS_MAX];
    unsigned count = words_of(options, text, words);

    (void)row;
    options->leg_count = 0;
    for (unsigned i = 0; i < count && i < LEGS_MAX; i++) {
        struct leg_choice *legs = &options->legs[options->leg_count++];

        legs->name = words[i];
        legs->is_model = !strpbrk(words[i], ":0123456789");
        for (unsigned leg = 0; leg < LEGS; leg++)
            legs->text[leg] = legs->is_model ? delay_fit(words[i], leg_letters[leg]) : words[i];
        if (!legs->text[0])
            return option_refuse(why,
                                 "unknown latency model '%s': use lnkd-ssd, lnkd-disk, ymmr, one "
                                 "DELAY for all four legs "
                                 "(such as exp:1), or --leg for each leg",
                                 words[i]);
    }
    if (count == 0)
        return option_refuse(why, "give lnkd-ssd, lnkd-disk or ymmr");
    return 0;
}

int choose_leg(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;

    (void)row;
    for (unsigned leg = 0; leg < LEGS; leg++) {
        if (text[0] == leg_letters[leg] && text[1] == '=') {
            options->leg_text[leg] = text + 2;
            return 0;
        }
    }
    return option_refuse(why, "give W=DELAY, A=DELAY, R=DELAY or S=DELAY");
}

// The number of a site's name, new ones are added; STALENESS_SITES_MAX when there are too many.
static uint8_t site_of(const char **sites, unsigned *count, const char *name)
{
    unsigned site = text_find(sites, *count, name);

    if (site == *count && site < STALENESS_SITES_MAX)
        sites[(*count)++] = name;
    return (uint8_t)site;
}

// "a-b=DELAY".
static int pair_read(struct options *options, const char *text, const char **sites,
                     unsigned site_count, struct buffer *why)
{
    struct site_delay *pair = &options->staleness.pairs[options->staleness.pair_count];
    char *copy = (char *)arena_text(&options->texts, "%s", text);
    char *dash = strchr(copy, '-');
    char *equal = strchr(copy, '=');
    unsigned known = site_count;

    if (!dash || !equal || equal < dash)
        return option_refuse(why, "--pair %s: give SITE-SITE=DELAY, like eu-us=const:40", text);
    *dash = *equal = 0;
    pair->a = site_of(sites, &known, copy);
    pair->b = site_of(sites, &known, dash + 1);
    if (known != site_count || pair->a == STALENESS_SITES_MAX || pair->b == STALENESS_SITES_MAX)
        return option_refuse(why, "--pair %s: both sites must be listed in --sites or --client",
                             text);
    if (delay_read(equal + 1, &pair->delay, why))
        return ERR_INVALID;
    options->staleness.pair_count += 1;
    return 0;
}

// The sites of replicas and clients: replicas stand at the names in turn; `words` of the clients
// are the writer's and the reader's, or one for both.
static bool sites_name(struct options *options, const char **sites, unsigned *known)
{
    struct staleness_setup *staleness = &options->staleness;
    const char *words[WORDS_MAX];
    unsigned count = words_of(options, options->sites_text ? options->sites_text : "here", words);
    const char *client = count > 0 ? words[0] : "";

    if (count == 0 || count > SCHEME_REPLICAS_MAX)
        return false;
    for (unsigned i = 0; i < SCHEME_REPLICAS_MAX; i++) {
        staleness->replica_sites[i] = site_of(sites, known, words[i % count]);
        if (staleness->replica_sites[i] == STALENESS_SITES_MAX)
            return false;
    }
    count = words_of(options, options->client_text ? options->client_text : client, words);
    if (count == 0 || count > 2)
        return false;
    staleness->writer_site = site_of(sites, known, words[0]);
    staleness->reader_site = site_of(sites, known, words[count - 1]);
    return staleness->writer_site < STALENESS_SITES_MAX &&
           staleness->reader_site < STALENESS_SITES_MAX;
}

static int sites_read(struct options *options, struct buffer *why)
{
    const char *sites[STALENESS_SITES_MAX];
    unsigned known = 0;
    int err = 0;

    if (!sites_name(options, sites, &known))
        return option_refuse(why,
                             "--sites takes 1 to %d comma-separated names, and --client takes one "
                             "name or the writer's "
                             "and the reader's; at most %d distinct names in total",
                             SCHEME_REPLICAS_MAX, STALENESS_SITES_MAX);
    for (unsigned i = 0; i < options->pair_count && !err; i++)
        err = pair_read(options, options->pair_text[i], sites, known, why);
    return err;
}

static int legs_read(struct options *options, struct leg_choice *legs, struct buffer *why)
{
    int err = 0;

    for (unsigned leg = 0; leg < LEGS && !err; leg++) {
        if (options->leg_text[leg]) {
            legs->text[leg] = options->leg_text[leg];
            legs->name = "custom";
        }
        err = delay_read(legs->text[leg], &legs->delay[leg], why);
    }
    return err;
}

// Adds the scheme custom. Its first table gives the default numbers of nodes and replicas.
static int owners_read(struct options *options, struct buffer *why)
{
    struct buffer text = {0}, cause = {0};
    int err = lines_read_all(options->owners_path, OWNERS_FILE_MAX, &text, why);
    unsigned at = 0;

    if (!err && (err = owner_tables_read(buffer_slice(&text), &options->tables, &cause)))
        buffer_add_format(why, "%s: %.*s", options->owners_path, (int)cause.size,
                          (const char *)cause.data);
    buffer_done(&text);
    buffer_done(&cause);
    if (err)
        return ERR_INVALID;
    if (!options_given(options, "nodes"))
        options->nodes = (struct list){.count = 1, .values = {options->tables.list[0].nodes}};
    if (!options_given(options, "replicas"))
        options->replicas = (struct list){.count = 1, .values = {options->tables.replicas}};
    while (at < options->scheme_count && options->schemes[at] != &scheme_custom)
        at += 1;
    check(at < SCHEMES_MAX);
    options->schemes[at] = &scheme_custom;
    options->scheme_count += at == options->scheme_count;
    return 0;
}

int choose_finish(struct options *options, struct buffer *why)
{
    bool custom = false;
    double mean;

    if (options->owners_path && owners_read(options, why))
        return ERR_INVALID;
    for (unsigned leg = 0; leg < LEGS; leg++)
        custom = custom || options->leg_text[leg];
    if (custom && options->leg_count > 1)
        return option_refuse(why, "--leg modifies a single latency model: give --legs one name");
    for (unsigned i = 0; i < options->leg_count; i++) {
        if (legs_read(options, &options->legs[i], why))
            return ERR_INVALID;
    }
    if (delay_read(options->service_text, &options->latency.service, why))
        return ERR_INVALID;
    mean = delay_mean(&options->latency.service);
    if (!(mean > 0 && mean < NUMBER_INFINITY))
        return option_refuse(why,
                             "--service %s: its mean must be above 0 and finite (alpha above 1)",
                             options->service_text);
    return sites_read(options, why);
}
