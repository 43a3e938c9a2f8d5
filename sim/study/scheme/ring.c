// SPDX-License-Identifier: Apache-2.0
// Consistent hashing: Karger, Lehman, Leighton, Panigrahy, Levine, Lewin, "Consistent Hashing and
// Random Trees", STOC 1997. Each node has V random tokens on a ring, a key belongs to the first
// token clockwise at or after it, and its copies to the next distinct nodes (Dynamo, SOSP 2007,
// sections 4.2, 4.3, and strategy 1 of 6.2):
//
//     0 ───a────c──────b──a─────────c──b───▶ 2^64        N = 2
//       ac   cb    ba   ac    cb     ba  ac              copies of the keys in between
//
// One range for each token and one for what lies behind the last, which belongs to the first token.
// A node that joins takes over arcs with its own tokens and touches nobody else's.
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"
#include "sim/study/scheme/tokens.h"

// Puts the walk behind the last token.
static void walk_begin(struct walk *walk, const struct scheme *scheme, const struct tokens *tokens)
{
    walk_init(walk, scheme);
    for (uint32_t i = 0; i < tokens->count && !pick_offer(&walk->pick, tokens->list[i].node);)
        i += 1;
    walk_turn(walk);
}

void ring_map(struct scheme *scheme, const struct tokens *tokens)
{
    struct ranges *ranges = ranges_new(tokens->count + 1, scheme->width);
    struct walk walk;

    walk_begin(&walk, scheme, tokens);
    walk_row(&walk, ranges, tokens->count);
    ranges->ends[tokens->count] = UINT64_MAX;
    for (uint32_t i = tokens->count; i-- > 0;) {
        walk_back(&walk, tokens->list[i].node);
        walk_row(&walk, ranges, i);
        ranges->ends[i] = tokens->list[i].position;
    }
    scheme_map(scheme, ranges);
}

static void ring_build(struct scheme *scheme)
{
    struct tokens tokens = tokens_make(scheme);

    ring_map(scheme, &tokens);
    tokens_done(&tokens);
}

// Tokens say it all.
static uint64_t ring_metadata(const struct scheme *scheme)
{
    return tokens_total(&scheme->setup) * (SCHEME_POSITION_BYTES + SCHEME_OWNER_BYTES) +
           scheme_list_bytes(scheme);
}

const struct scheme_kind scheme_ring = {
    .name = "ring",
    .text = "consistent hashing: random tokens on a ring",
    .paper = "Karger et al., Consistent Hashing and Random Trees, STOC 1997",
    .uses = SCHEME_USES_VNODES | SCHEME_DOUBLES,
    .build = ring_build,
    .metadata = ring_metadata,
};

// ---------------------------------------------------------------- equal partitions
// Random tokens and equal partitions: Dynamo's second strategy (SOSP 2007, section 6.2, "T random
// tokens per node and equal-sized partitions"), which led from the first to the third. The hash
// space is cut into Q partitions of one size; tokens only say where they are placed. The copies of
// a partition are on the first N distinct nodes that own the tokens met clockwise from its end:
//
//     |────a─────|─c──────b─|──a───────|───c──b───|      Q = 4, N = 2
//          cb         ac         cb         ac           (behind the last end: from the beginning)
//
// Tokens decide nothing inside a partition, so a partition moves as a whole. With many more tokens
// than partitions each of these falls to a node as good as drawn by lot, and balance gets no better
// with further tokens.

static void equal_build(struct scheme *scheme)
{
    struct tokens tokens = tokens_make(scheme);
    struct ranges *ranges = ranges_new(scheme->setup.partitions, scheme->width);
    uint32_t behind = tokens.count; // the first token behind the partition's end
    struct walk walk;

    ranges_even(ranges);
    walk_begin(&walk, scheme, &tokens);
    for (uint32_t i = ranges->count; i-- > 0;) {
        while (behind > 0 && tokens.list[behind - 1].position > ranges->ends[i])
            walk_back(&walk, tokens.list[--behind].node);
        walk_row(&walk, ranges, i);
    }
    tokens_done(&tokens);
    scheme_map(scheme, ranges);
}

const struct scheme_kind scheme_ring_token_equal = {
    .name = "ring-token-equal",
    .text = "equal partitions, placed by random tokens (Dynamo's strategy 2)",
    .paper = "DeCandia et al., Dynamo, SOSP 2007, section 6.2",
    .uses = SCHEME_USES_VNODES | SCHEME_USES_PARTITIONS | SCHEME_DOUBLES,
    .partitions = 1024,
    .build = equal_build,
    .metadata = ring_metadata,
};
