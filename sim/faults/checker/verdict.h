// SPDX-License-Identifier: Apache-2.0
// What the checkers found: a count for each promise, and for the first findings of each a sentence
// with the numbers of the history, so that a person can follow it.
//
// The promises, and where each can be seen:
//
//   S1  lost         no acknowledged write is lost             history + states (judge_final)
//   S2  invented     no value that nobody wrote, no value of   history (judge_history) and states
//                    another key, none before its write began
//   S3  missed       a strict read shows every write           history
//                    acknowledged before it began, or what
//                    replaced it; an acknowledgement means as  history, and messages as they
//                    many durable copies as it says (quorum)   are sent
//   S4  dot twice    a dot names one key and one value         messages, logs, states: issued.h;
//                                                              history where it tells dots
//   S5  backward     a session's contexts never go backwards   history
//   S6  read-your-writes, monotonic-reads, monotonic-writes,   history
//       writes-follow-reads: failures, and rates beside them
//   S7  returned     what an acknowledged write covered stays  history; on no disk: states
//                    away; what has expired stays away
//   S8  erased       a delete leaves what it has not seen      as S1 and S3: the same loss, when
//                                                              a delete is the suspect
//                    a write's reply covers no unseen value    history
//   S9  superfluous  of two siblings none has seen the other   history and states
//   S10 redelivered  a delta that comes again changes nothing  stores, as they apply it
//   S11 refused      "certainly had no effect" is true         history and states
//   S12 placed       N copies of each shard on distinct        topologies (placed_check)
//                    members, hosts, zones
//   S13 two winners  of conditional writes each has seen       history
//                    the ones before it
//   S14 no order     conditional writes of a key and reads of  history (order.h)
//                    the latest are linearizable
//   S15 miscounted   each addition counts once, and what    what clients are shown: counted.h
//                    nobody removed from a set stays
//   S16 redis        Redis replies are true                    sim/faults/redis
//   S17 dynamodb     DynamoDB responses are true               sim/faults/dynamo
//   S18 feed         mirrors of the change feed are right      sim/faults/check/watched.h
//   S19 abandoned    an abandoned write undoes no later one    sim/faults/native/retriers.h
//   S20 short TTL    an acknowledged put has its whole TTL     sim/faults/check/deadlines.h
//   S21 client       the C library keeps its failure contract  sim/faults/native/library.h
//   S22 adoption     an adoption deletes no version            sim/faults/check/deferral.h
//   L1  diverged     owners become equal, rests and dot logs   states (states_converged)
//                    empty
//   L2  guest left   stand-ins give all back and forget it     states (states_converged)
//   L4  unanswered   requests within reach succeed in time     history
//   L6  unbounded    queues and memory return to what they     gauges (gauges_check)
//                    were
//   L7  WAN          a write crosses once for each region,     messages as they are sent
//                    and local requests wait for no other
//   L8  catch-up     repair over a slow link wastes little     sim/faults/check/thin.h
//   L9  shares       light clients are served; quotas hold     sim/faults/check/tenants.c
//   L10 transfer     a replica catches up under load           sim/faults/check/transfer.h
//   --  broken state the invariants of one replica             states (states_check), and
//                                                              messages as they are sent
//
// S1..S22 and L1..L10 number the promises of a store of this kind; L3 (membership agrees) and L5
// (hand-over of ownership ends) are seen by neither histories nor replicas and are judged
// elsewhere.
#ifndef SIM_FAULTS_CHECKER_VERDICT_H
#define SIM_FAULTS_CHECKER_VERDICT_H

#include "base/buffer.h"
#include "sim/faults/checker/exemption.h"
#include "sim/faults/checker/incidents.h"

#define VERDICT_MAP(X)                                                                             \
    X(VERDICT_LOST, "S1 lost")                                                                     \
    X(VERDICT_INVENTED, "S2 invented")                                                             \
    X(VERDICT_MISSED, "S3 missed")                                                                 \
    X(VERDICT_QUORUM, "S3 quorum")                                                                 \
    X(VERDICT_DOT, "S4 dot twice")                                                                 \
    X(VERDICT_BACKWARD, "S5 backward")                                                             \
    X(VERDICT_READ_YOUR_WRITES, "S6 read-your-writes")                                             \
    X(VERDICT_MONOTONIC_READS, "S6 monotonic-reads")                                               \
    X(VERDICT_MONOTONIC_WRITES, "S6 monotonic-writes")                                             \
    X(VERDICT_WRITES_FOLLOW_READS, "S6 writes-follow-reads")                                       \
    X(VERDICT_RETURNED, "S7 returned")                                                             \
    X(VERDICT_ERASED, "S8 erased")                                                                 \
    X(VERDICT_SUPERFLUOUS, "S9 superfluous")                                                       \
    X(VERDICT_REDELIVERED, "S10 redelivered")                                                      \
    X(VERDICT_REFUSED, "S11 refused")                                                              \
    X(VERDICT_PLACED, "S12 placed")                                                                \
    X(VERDICT_WINNERS, "S13 two winners")                                                          \
    X(VERDICT_ORDER, "S14 no order")                                                               \
    X(VERDICT_COUNTED, "S15 miscounted")                                                           \
    X(VERDICT_REDIS, "S16 redis")                                                                  \
    X(VERDICT_DYNAMO, "S17 dynamodb")                                                              \
    X(VERDICT_FEED, "S18 feed")                                                                    \
    X(VERDICT_ABANDONED, "S19 abandoned")                                                          \
    X(VERDICT_SHORT_TTL, "S20 short TTL")                                                          \
    X(VERDICT_CLIENT, "S21 client")                                                                \
    X(VERDICT_ADOPTION, "S22 adoption")                                                            \
    X(VERDICT_REMOVAL, "S23 removal")                                                              \
    X(VERDICT_DIVERGED, "L1 diverged")                                                             \
    X(VERDICT_GUEST, "L2 guest left")                                                              \
    X(VERDICT_UNANSWERED, "L4 unanswered")                                                         \
    X(VERDICT_UNBOUNDED, "L6 unbounded")                                                           \
    X(VERDICT_WAN, "L7 WAN")                                                                       \
    X(VERDICT_CATCH_UP, "L8 catch-up")                                                             \
    X(VERDICT_SHARES, "L9 shares")                                                                 \
    X(VERDICT_TRANSFER, "L10 transfer")                                                            \
    X(VERDICT_STATE, "broken state")

enum verdict_kind {
#define VERDICT_KIND(kind, text) kind,
    VERDICT_MAP(VERDICT_KIND)
#undef VERDICT_KIND
        VERDICT_KINDS
};

// Sentences kept of one kind; later ones are counted only.
enum { VERDICT_TEXTS_MAX = 20 };

// How often a guarantee of a session was put to the test and did not hold, where nothing promised
// that it would: one of the two operations was no strict quorum, or was not acknowledged before the
// other began, or the session did not send its context. Not failures; a measured staleness.
struct verdict_rate {
    uint64_t tested;
    uint64_t broken;
};

enum verdict_guarantee {
    GUARANTEE_READ_YOUR_WRITES,
    GUARANTEE_MONOTONIC_READS,
    GUARANTEE_MONOTONIC_WRITES,
    GUARANTEE_WRITES_FOLLOW_READS,
    GUARANTEE_MONOTONIC_CONTEXT, // S5 beyond what is promised
    GUARANTEES
};

// A mutant is a copy of a clean run's results with one error planted in it. The share of mutants
// that a checker rejects is its sensitivity. Mutants are chosen without regard to exemptions.
enum mutant_api {
    MUTANT_NATIVE,
    MUTANT_COUNTERS,
    MUTANT_REDIS,
    MUTANT_DYNAMO,
    MUTANT_FEED,
    MUTANT_APIS
};
enum mutation { MUTATION_ERASE, MUTATION_REVERT, MUTATION_DUPLICATE, MUTATIONS };

struct sensitivity {
    uint64_t planted[MUTATIONS];
    uint64_t noticed[MUTATIONS];
};

struct verdict {
    uint64_t counts[VERDICT_KINDS];
    // What was looked at: a verdict that is clean because nothing was judged proves nothing.
    uint64_t reads_judged;        // reads against which a strict quorum promise held (S3, S7)
    uint64_t writes_judged;       // acknowledged writes that S1 asked for
    uint64_t promises_tested;     // session guarantees that were promised (S5, S6)
    uint64_t conflicts;           // conditional writes that went on beside others, or did not win
    uint64_t orders_judged;       // conditional writes and latest reads of which an order was found
    uint64_t orders_given_up;     // those for which the search took too long
    uint64_t region_reads_judged; // as reads_judged, by the quorums of one region
    uint64_t region_losses_judged; // writes_judged that had to survive the loss of a region
    struct verdict_rate rates[GUARANTEES];
    uint64_t exempted[EXEMPTIONS]; // violations that were tolerated
    uint64_t disabled;             // the set of exemptions that must not be used
    struct incidents *incidents;   // that justify exemptions; NULL: none
    struct sensitivity sensitivity[MUTANT_APIS];
    struct buffer text; // a line for each finding kept, not terminated by 0
};

// A zeroed verdict is empty and ready. Checkers add to it.
void verdict_done(struct verdict *verdict);

// Counts a finding; the sentence goes without the kind and without a line end.
void verdict_add(struct verdict *verdict, enum verdict_kind kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Call this last, for a violation that a recorded event explains. Counts the use of the exemption,
// or returns false if it is disabled.
bool verdict_exempts(struct verdict *verdict, enum exemption exemption);

// The same, if one of these kinds of incident has occurred in these slots.
bool verdict_exempts_after(struct verdict *verdict, enum exemption exemption, unsigned incidents,
                           uint64_t slots);

// An empty verdict with the same exemptions and incidents, for findings that may not count.
static inline struct verdict verdict_scratch(const struct verdict *verdict)
{
    return (struct verdict){.disabled = verdict->disabled, .incidents = verdict->incidents};
}

// Frees a scratch verdict, and returns whether it had findings.
bool verdict_discard(struct verdict *scratch);

void verdict_add_mutant(struct verdict *verdict, enum mutant_api api, enum mutation mutation,
                        bool is_noticed);

// "S1 lost"
const char *verdict_kind_text(enum verdict_kind kind);

uint64_t verdict_count(const struct verdict *verdict); // findings of all kinds
static inline bool verdict_is_clean(const struct verdict *verdict)
{
    return verdict_count(verdict) == 0;
}

// One line: what was looked at and the kinds found. Appended to `out`.
void verdict_summary(const struct verdict *verdict, struct buffer *out);

#endif
