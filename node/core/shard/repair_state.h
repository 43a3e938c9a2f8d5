// SPDX-License-Identifier: Apache-2.0
// The entries of the replica table (table.h): the copies of each shard, here and elsewhere.
//
// A dot enters our clock only together with its effect: nothing here joins a clock. What has been
// lost on the way is asked for again, because the clocks still differ.
#ifndef NODE_CORE_SHARD_REPAIR_STATE_H
#define NODE_CORE_SHARD_REPAIR_STATE_H

#include "node/core/runtime/machine.h"

enum {
    OFFER_US = 500000,          // how often changes are offered
    BUSY_US = 100000,           // how often work that waits is looked at
    AGAIN_US_MIN = 1000000,     // offers and questions are repeated after this, doubling
    AGAIN_US_MAX = 8000000,     // up to this
    REFUSED_US_MIN = 250000,    // after a refusal, doubling up to AGAIN_US_MAX
    OFFER_BYTES_MAX = 48 << 10, // of one message
    PAGE_BYTES = 256 << 10,
    PRUNE_DOTS = 65536,  // in one go
    ALARM_US = 60000000, // at most one alarm of a kind in this time
    RESTS_PAGE = 64,
    LONG_RUNS = 256, // a clock with more has far more gaps than a healthy replica's
};

// What the horizon (prune/horizon.c) awaits from another replica.
enum horizon_step { HORIZON_PING, HORIZON_OFFER, HORIZON_WRITES, HORIZON_DONE };

// What another node is known to have of a shard durably, and how things stand with it.
struct peer_copy {
    uint64_t node;
    uint64_t actor; // of the life that said so; 0: it has said nothing yet
    bool owner;     // or heir: it must get all that we have; else a guest
    bool heir;
    struct offer offer;
    // what it has been offered
    uint64_t offered_version; // of our state; 0: nothing since the link came up
    uint64_t offer_us;        // when to offer it again while we differ
    uint64_t offer_wait_us;
    bool asked;   // it wants to know
    bool settled; // nothing is to be said before something changes
    // what we ask of it
    uint64_t retry_us; // not before then
    uint64_t backoff_us;
    uint64_t pulled_us; // when it was last asked
    bool cannot_sync;   // it has let go of dots that we lack (ERR_STALE): only a fill helps
    bool has_synced;    // it has answered a sync, so its dot log had all that we lacked then
    bool cannot_resume; // it does not cover the start clock of our fill
    // backlog; 0: none
    uint64_t it_lacks_us; // since when it lacks something of ours
    uint64_t we_lack_us;  // since when we lack something of its
    enum horizon_step horizon_step;
};

// A node whose word our copy needs before it counts (takeover.c).
struct word {
    uint64_t node;
    bool place;   // it had the place before us, or may have acknowledged for it
    bool said;    // it has offered since it knows of our present life, and has entered the epoch
    bool covered; // ... and we have had all of that; true as long as this life lasts
    bool led;     // it has promised something to leaders of the shard,
    bool told;    // and we remember that too
};

// The scan for orphaned dots in extra contexts (repair/unfound.c).
struct unfound_search {
    struct clock named; // heap
    uint64_t next_us;
    bool has_after;
    uint8_t after[TREE_KEY_SIZE];
};

// One shard that we own or are a guest of.
struct own_copy {
    uint32_t shard;
    bool owned;         // or we are an heir: our copy is to have everything
    uint64_t since;     // the epoch that gave us the place; 0: we own none of it
    struct word *words; // heap
    uint32_t word_count;
    uint64_t version;  // counts the changes of `ours`; from 1
    struct offer ours; // durable
    struct offer next; // durable at repair->next_position
    bool has_next;
    uint64_t taken;            // turn of offers in which all of `ours` was so
    uint64_t next_taken;       // the same of `next`
    struct peer_copy **others; // heap: the other owners in order, then guests
    uint32_t other_count;
    bool doubts;         // one of them has said that it does not serve, and may have gone since
    bool has_new_offers; // its own or another's, since handoff/ or prune/ last compared them
    uint64_t equal_us;   // since when all owners are known to be equal; 0: they are not
    uint64_t ahead_us;   // since when it is ahead by orphaned dots while all owners serve, or 0
    bool has_inherited;  // dots that the clock lacks, as of the last offer or page (ahead.h)
    bool has_orphans;    // see OFFER_ORPHANS
    bool settles;        // earlier lives of this node are to be (settled.c)
    uint64_t agree_us;   // since when all owners know the same of ended lives; 0: they do not
    uint64_t settled;    // from which of our dots on that is so; 0: it is not
    struct {
        uint64_t term, number;
    } open; // the newest conditional write that was open at the last look (leftover.c)
    struct unfound_search unfound;

    // Each subsystem's private state. They are freed with this entry, so a change of owners or a
    // doubling resets them all. All but the first are NULL until they are needed.
    struct replica_repair *repair;
    struct handoff_wait *handoff;
    struct replica_corruption *corruption;
    struct adoption *adoption;     // prune/
    struct publishing *publishing; // publish.c
    struct horizon *horizon;       // prune/
};

// What members say about themselves beside their offers.
struct member_report {
    uint64_t node;
    uint64_t actor;
    uint64_t actor_us; // since when
    uint64_t turn;     // of offers, the last one before
    uint64_t position; // how far that life has written for good
    bool has_heard;    // that life has, from us
    struct life before;
    uint64_t guests;
    bool lost_fill;
    uint64_t epoch;         // of the record that it follows; 0: not said, it is the first
    uint64_t received_us;   // when it last said how many
    struct era_word word;   // given under `epoch`
    uint64_t word_us;       // when it last came
    uint64_t word_since_us; // when it first came
    uint64_t previous_us;   // its previous process's last report; 0: none, or of another topology
};

#endif
