// SPDX-License-Identifier: Apache-2.0
// What may happen in a script, and the words for it.
#include "sim/cluster/experiment/script.h"

#include "base/err.h"
#include "node/data/region.h"
#include "sim/cluster/world/phrase.h"
#include "sim/study/placement/list.h"

#include <inttypes.h>

enum { FACTOR_MAX = 100000, COPIES_MAX = 9, EVERY_US_MIN = 1000 };

// What a word takes besides nodes.
enum {
    TAKES_FOR = 1,
    TAKES_APART = 2,
    TAKES_FACTOR = 4,
    TAKES_SIDES = 8,  // nodes | nodes
    NEEDS_SIDES = 16, // both of them
    NEEDS_FOR = 32,
    TAKES_EVERY = 64,
    TAKES_SHARE = 128
};

static const struct act_word {
    const char *name;
    enum act_kind kind;
    unsigned takes;
    const char *for_text; // when nothing is said
    const char *like;
} act_words[] = {
    {"restart", ACT_KILL, TAKES_FOR | TAKES_APART, "1s", "restart n1..n3 for=1s apart=5s"},
    {"kill", ACT_KILL, TAKES_FOR | TAKES_APART, NULL, "kill n1"},
    {"power", ACT_POWER, TAKES_FOR | TAKES_APART, NULL, "power n1 n2 for=2s"},
    {"replace", ACT_REPLACE, TAKES_FOR | TAKES_APART, "1s", "replace n1 for=5s"},
    {"loss", ACT_LOSS, TAKES_FOR | TAKES_APART | TAKES_SHARE, NULL, "loss n1 share=0.05 for=2s"},
    {"start", ACT_START, TAKES_APART, NULL, "start n1"},
    {"pause", ACT_PAUSE, TAKES_EVERY | TAKES_FOR | TAKES_APART, NULL, "pause n1 for=500ms"},
    {"resume", ACT_RESUME, 0, NULL, "resume n1"},
    {"slow", ACT_SLOW, TAKES_FOR | TAKES_APART | TAKES_FACTOR, NULL, "slow n1 factor=10 for=2s"},
    {"stall", ACT_STALL, TAKES_EVERY | TAKES_FOR | TAKES_APART | NEEDS_FOR, NULL,
     "stall n1 for=1s"},
    {"cut", ACT_CUT, TAKES_FOR | TAKES_SIDES, NULL, "cut eu, or cut n1 n2 | n3 for=2s"},
    {"oneway", ACT_ONEWAY, TAKES_FOR | TAKES_SIDES | NEEDS_SIDES, NULL, "oneway n1 | n2 n3"},
};

static const struct act_word *act_word_find(const char *name)
{
    for (size_t i = 0; i < sizeof act_words / sizeof *act_words; i++) {
        if (strcmp(act_words[i].name, name) == 0)
            return &act_words[i];
    }
    return NULL;
}

// ---- what befalls nodes -------------------------------------------------------------------------

static bool is_empty(const struct node_set *set)
{
    static const struct node_set none;

    return memcmp(set, &none, sizeof none) == 0;
}

static int read_sides(const struct script *script, const struct act_word *like,
                      struct phrase *words, struct act *out, struct buffer *why)
{
    struct node_set *side = &out->nodes;
    const char *word;

    while ((word = phrase_next(words))) {
        if (strcmp(word, "|") == 0 && like->takes & TAKES_SIDES && side == &out->nodes)
            side = &out->others;
        else if (script_read_nodes(script, word, side, why))
            return ERR_INVALID;
    }
    if (is_empty(&out->nodes) || (is_empty(side) && side == &out->others) ||
        (like->takes & NEEDS_SIDES && is_empty(&out->others)))
        return option_refuse(why, "%s: invalid arguments; example: %s", like->name, like->like);
    return 0;
}

static int read_times(const struct act_word *like, struct phrase *words, struct act *out,
                      struct buffer *why)
{
    const char *lasts = like->takes & TAKES_FOR ? phrase_value(words, "for", like->for_text) : NULL;
    const char *apart = like->takes & TAKES_APART ? phrase_value(words, "apart", NULL) : NULL;
    const char *every = like->takes & TAKES_EVERY ? phrase_value(words, "every", NULL) : NULL;

    if (like->takes & NEEDS_FOR && !lasts)
        return option_refuse(why, "%s: missing duration; example: %s", like->name, like->like);
    if ((lasts && script_read_time(lasts, &out->for_us, why)) ||
        (apart && script_read_time(apart, &out->apart_us, why)) ||
        (every && script_read_time(every, &out->every_us, why)))
        return ERR_INVALID;
    if (every && (!out->for_us || out->every_us <= out->for_us || out->every_us < EVERY_US_MIN))
        return option_refuse(
            why, "every=%s: give at least 1ms, and a shorter duration; example: %s every=2s", every,
            like->like);
    return 0;
}

static int read_factor(const struct act_word *like, struct phrase *words, struct act *out,
                       struct buffer *why)
{
    const char *word = like->takes & TAKES_FACTOR ? phrase_value(words, "factor", "10") : "1";
    double factor;

    if (!number_read(slice_of_text(word), &factor) || factor < 1 || factor > FACTOR_MAX)
        return option_refuse(why, "factor=%s: give a number from 1 to %d", word, FACTOR_MAX);
    out->factor = (uint32_t)factor;
    return 0;
}

static int read_share(const struct act_word *like, struct phrase *words, struct act *out,
                      struct buffer *why)
{
    const char *word = like->takes & TAKES_SHARE ? phrase_value(words, "share", "") : "0";

    if (!quantity_read(slice_of_text(word), in_shares, &out->share) || out->share < 0 ||
        out->share > 0.5)
        return option_refuse(why, "share=%s: give a fraction from 0 to 0.5; example: %s", word,
                             like->like);
    return 0;
}

// ---- changes of the cluster ---------------------------------------------------------------------

// join n10 n11: a step for each.
static int read_members(struct script *script, struct phrase *words, struct act *out,
                        struct buffer *why)
{
    bool joins = strcmp(out->word, "join") == 0;
    struct buffer steps = {0};
    const char *word;
    int err = 0;

    while (!err && (word = phrase_next(words)))
        err = script_read_nodes(script, word, &out->nodes, why);
    if (!err && (is_empty(&out->nodes) || out->nodes.all))
        err = option_refuse(why, "%s: missing nodes; example: %s n4", out->word, out->word);
    for (uint32_t node = 0; node < SIM_NODES_MAX && !err; node++) {
        if (!node_set_has(&out->nodes, node))
            continue;
        buffer_add_format(&steps, "%s%s n%" PRIu32, steps.size ? "\n" : "", out->word, node + 1);
        if (joins)
            script->joining.bits[node / 64] |= UINT64_C(1) << node % 64;
    }
    out->steps = arena_text(&script->texts, "%.*s", (int)steps.size, (const char *)steps.data);
    buffer_done(&steps);
    return err;
}

static int read_number(struct phrase *words, const char *name, double most, double *out,
                       struct buffer *why)
{
    const char *word = phrase_next(words);

    if (!word || !number_read(slice_of_text(word), out) || *out < 0 || *out > most)
        return option_refuse(why, "%s: %s expects a number up to %.0f", word ? word : name, name,
                             most);
    return 0;
}

// copies 2, or copies eu=3,us=2
static int read_copies(struct script *script, struct phrase *words, struct act *out,
                       struct buffer *why)
{
    enum { AT_NAME = 2 }; // at 2s copies
    struct regions regions;
    const char *counts, *wrong;
    double number;

    if (words->count <= AT_NAME + 1 || !strchr(words->items[AT_NAME + 1], '=')) {
        if (read_number(words, "copies", COPIES_MAX, &number, why))
            return ERR_INVALID;
        out->steps = arena_text(&script->texts, "copies %.0f", number);
        return 0;
    }
    counts = phrase_after(words, words->items[AT_NAME]);
    wrong = regions_read(slice_of_text(counts), &regions);
    if (wrong)
        return option_refuse(why, "%s: %s", counts, wrong);
    out->steps = arena_text(&script->texts, "copies %s", counts);
    return 0;
}

// ---- all of them --------------------------------------------------------------------------------

static int read_other(struct script *script, struct phrase *words, struct act *out,
                      struct buffer *why)
{
    out->kind = ACT_PLAN;
    if (strcmp(out->word, "join") == 0 || strcmp(out->word, "leave") == 0)
        return read_members(script, words, out, why);
    if (strcmp(out->word, "double") == 0 || strcmp(out->word, "balance") == 0) {
        out->steps = out->word;
        return 0;
    }
    if (strcmp(out->word, "copies") == 0)
        return read_copies(script, words, out, why);
    if (strcmp(out->word, "rate") == 0) {
        out->kind = ACT_RATE;
        return read_number(words, "rate", 1e8, &out->rate, why);
    }
    if (strcmp(out->word, "heal") == 0) {
        out->kind = ACT_HEAL;
        return 0;
    }
    buffer_add_format(why, "%s: unknown event; use one of", out->word);
    for (size_t i = 0; i < sizeof act_words / sizeof *act_words; i++)
        buffer_add_format(why, " %s,", act_words[i].name);
    return option_refuse(why, " heal, rate, join, leave, double, copies, balance");
}

static const char *text_of(struct script *script, const struct phrase *words, uint32_t from)
{
    struct buffer text = {0};
    const char *out;

    for (uint32_t i = from; i < words->count; i++)
        buffer_add_format(&text, "%s%s", i > from ? " " : "", words->items[i]);
    out = arena_text(&script->texts, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return out;
}

int script_read_act(struct script *script, struct phrase *words, struct act *out,
                    struct buffer *why)
{
    const char *name = phrase_next(words);
    const struct act_word *like = name ? act_word_find(name) : NULL;

    if (!name)
        return option_refuse(why, "at: missing event; example: at 2s restart n1");
    out->word = arena_text(&script->texts, "%s", name);
    out->text = text_of(script, words, 2);
    if (!like)
        return read_other(script, words, out, why);
    out->kind = like->kind;
    if (read_times(like, words, out, why) || read_factor(like, words, out, why) ||
        read_share(like, words, out, why))
        return ERR_INVALID;
    return read_sides(script, like, words, out, why);
}
