// SPDX-License-Identifier: Apache-2.0
// Eras: how lives that have ended leave the clocks. An actor says in which era of the cluster its
// dots were made, and actors of later eras are greater:
//
//     era 0    the life itself: 64 random bits
//     era e    0xff | 16 bits e | the last 40 bits of the life
//
// So "all dots of the eras before e" is "all dots of the actors below era_first(e)", and a clock
// can say that in one entry (clock.h). A life has one counter in a shard, whatever the era.
// When that may be said: core/shard/era.c.
#ifndef NODE_DATA_ERA_H
#define NODE_DATA_ERA_H

#include <stdbool.h>
#include <stdint.h>

enum {
    ERA_MAX = 0xfffe,    // the last one that a cluster can begin
    ERA_UNKNOWN = 0xffff // of a life that cannot know which it is: such dots are never folded
};

#define ERA_TAG       (UINT64_C(0xff) << 56)
#define ERA_LIFE_BITS ((UINT64_C(1) << 40) - 1)

// The least actor of the era, which no life has. 0 for era 0.
static inline uint64_t era_first(uint32_t era)
{
    return era ? ERA_TAG | (uint64_t)era << 40 : 0;
}

// Whether it is that of some era but the first.
static inline bool era_is_first(uint64_t actor)
{
    return actor > ERA_TAG && !(actor & ERA_LIFE_BITS);
}

// One life in 256 of the first release passes for one of a later era, and is as good as never
// folded.
static inline uint32_t era_of(uint64_t actor)
{
    return actor > ERA_TAG ? (uint32_t)(actor >> 40 & 0xffff) : 0;
}

// A life from 64 random bits: one of era 0.
static inline uint64_t era_life(uint64_t random)
{
    return random < ERA_TAG ? random : random >> 1;
}

// What the dots of a life are called in an era.
static inline uint64_t era_actor(uint64_t life, uint32_t era)
{
    uint64_t bits = life & ERA_LIFE_BITS;

    return era ? era_first(era) | (bits ? bits : 1) : life;
}

static inline bool era_actor_is_of(uint64_t actor, uint64_t life)
{
    return actor == life || actor == era_actor(life, era_of(actor));
}

#endif
