// SPDX-License-Identifier: Apache-2.0
// The interface of typed buckets for other subsystems.
#ifndef NODE_CORE_TYPES_API_H
#define NODE_CORE_TYPES_API_H

#include "node/core/quorum/poll.h"
#include "node/data/counter.h"

struct lifetime;
struct own_copy;

// ---- erased.c -----------------------------------------------------------------------------------

// The dots in the owners' answers that a majority is not known to have. They are in the arena.
struct clock minority_dots(struct node *node, uint32_t shard, const struct clock *answers,
                           uint32_t count);

// Whether anti-entropy cannot spread those dots soon: they are too many, or this replica or one
// that has answered needs a full shard transfer.
bool minority_is_slow(struct node *node, uint32_t shard, const struct clock *answers,
                      uint32_t count, const struct clock *dots);

// Whether one of those dots has erased a record of the key's group that is not in `found`, a table
// by `low ^ high`. That is uncertain if this replica lacks a dot, if there are too many to look
// up, or if the key names only a shard.
enum lingering { LINGERS_NOT, LINGERS_PERHAPS, LINGERS };
enum lingering erased_lingering(struct node *node, const struct key *key, const struct clock *dots,
                                const struct table *found);

// The tree keys in (after, upto]. An empty bound is no limit.
struct tree_span {
    struct slice after, upto;
};

// Whether the dot log proves that no such record is in the span. This costs more lookups and reads
// than erased_lingering, so it is for a removal that would otherwise be refused.
bool erased_ruled_out(struct node *node, const struct key *key, const struct clock *dots,
                      const struct table *found, struct tree_span span);

// ---- kind.c -------------------------------------------------------------------------------------

// Nothing was found under the key. When its group holds another kind of record the reply says that
// (ERR_KIND). Only the local replica is consulted, so the reply also says if that replica is behind
// what was read (doubted_key).
void kind_tell(struct node *node, const struct key *key, const struct object *merged,
               struct reply *reply);

// ---- lapsed.c -----------------------------------------------------------------------------------

// Adds to an increment or a renewal the expired sums that another replica may have renewed.
void lapsed_keep(struct node *node, const struct key *key, const struct object *stored,
                 struct delta *delta);

// ---- ordered.c, ordered_replica.c ---------------------------------------------------------------

// As range_locate, for an ordered request.
int ordered_locate(const struct node *node, const struct request *request, struct key *out);

// The key of any request for data.
int request_locate(const struct node *node, const struct request *request, struct key *out);

// Makes a poll's range an ordered one. Its question lives in `kept`.
void ordered_begin(struct node *node, struct poll *poll, const struct request *request,
                   struct buffer *kept);

// The question for one replica, in the arena. It continues the partial page that the answer holds.
struct slice ordered_ask(struct node *node, const struct poll *poll, const struct answer *answer);

// As range_read. A page with `has_upto` is partial, and the replica must be asked again. ERR_STALE:
// the coordinator knows fewer shards.
int ordered_read(struct node *node, const struct key *key, const struct range *range,
                 struct slice *out, uint64_t *out_position);

// Load what ordered_read will read, for a peer's question or a request; see store_fetch_key.
uint64_t ordered_fetch(struct node *node, const struct key *key, const struct range *range);
uint64_t ordered_fetch_request(struct node *node, const struct request *request,
                               const struct key *key, uint32_t items_max);

// Merges what has been answered. False: the question has changed, and all must be asked again.
bool ordered_merge(struct node *node, struct poll *poll, struct buffer *kept, struct reply *reply);

// ---- prolong.c ----------------------------------------------------------------------------------

// Turns a version with the new deadline into the next version of an expiry register. The context of
// `previous` has the members that the deadline applies to. Returns false if the register is full.
bool prolong_version(struct node *node, const struct key *key, const struct object *previous,
                     struct version *version);

// Applies lifetime_close and makes the register's next version. Returns false if nothing changes.
bool prolong_close_version(struct node *node, struct lifetime *lifetime, uint64_t stamp,
                           const struct clock *known, struct version *out);

// Closes the register of a record's group for writes from `stamp` on. Returns 1 if that took a
// write, otherwise 0 or an error of the store.
int prolong_close(struct node *node, const struct key *record, uint64_t stamp);

// Whether the `stored` register would give a new version of a member another deadline. If so, *out
// becomes the register's closed version, without a dot.
bool prolong_must_close(struct node *node, const struct key *member, const struct object *stored,
                        struct version version, struct version *out);

// Call it before a version of a member gets its dot. Closes the register if that would give the
// version another deadline. After an error, the version must not be written.
int prolong_admit(struct node *node, const struct key *member, struct version version);

// ---- range.c ------------------------------------------------------------------------------------

// The key of what is read: of the group, or without one a key without a name in the shard in which
// a walk through the bucket goes on behind that tree key (empty: it begins). ERR_INVALID,
// ERR_TOO_LARGE.
int range_locate(const struct node *node, struct slice bucket, struct slice name,
                 struct slice after, struct key *out);

// What our own replica holds of the group of a key, as bytes of a page in the arena; it depends on
// the position. ERR_DAMAGED: some of it may be hidden.
int range_read(struct node *node, const struct key *key, const struct range *range,
               struct slice *out, uint64_t *out_position);

// Loads what range_read will read; see store_fetch_key.
uint64_t range_fetch(struct node *node, const struct key *key, const struct range *range);

// Reads on in the group or shard of a key, in tree order. ERR_DAMAGED: some of it may be hidden.
int range_scan(struct node *node, const struct key *key, struct store_scan *scan,
               struct store_page *out);

// The same for a group, whose key needs no name.
int group_scan(struct node *node, const struct key *key, const struct store_scan *scan,
               struct store_page *out);

// The same without expired members.
int group_scan_live(struct node *node, struct store_omit *omit, const struct store_scan *scan,
                    struct store_page *out);

// Whether a record belongs to the group of a key, or to its bucket if the key has no name.
bool range_includes(const struct key *key, struct slice bucket, struct slice name);

// Merges what has been answered, without the versions that have expired by wall_ms. Returns false
// if the result depends on records that a page has left out.
bool range_merge(struct node *node, const struct poll *poll, uint64_t wall_ms, struct reply *reply);

// Repairs the local replica, whose page must be among the answers, until it shows the same type and
// deadline for the key as their merge. ERR_AGAIN: read poll->range, which has changed, and call
// this again. Other errors are those of store_apply.
int range_repair_type(struct node *node, struct poll *poll);

// Whether the last read for a removal ran under the same lock as `poll`, and all its replicas had
// the shard clock that this one has now. Such a read would have found exactly the local records.
bool range_is_agreed(const struct node *node, const struct poll *poll);

// ---- resets.c -----------------------------------------------------------------------------------

// counter_remove for any put or delete.
bool resets_add(struct node *node, const struct key *key, struct counter_removal removal,
                struct delta *delta);

// Deletes the resets of a record that can no longer be needed. Returns whether there were any.
bool resets_reap(struct node *node, const struct key *key);

// ---- settled.c ----------------------------------------------------------------------------------

// Starts to find out whether all owners have everything that this node's earlier lives wrote.
void lives_settle(struct node *node, uint32_t shard);

// The turn of repair: true when that is wanted, and the owners have agreed for long enough. When
// all members are well too, it is so.
bool lives_calm(struct node *node, struct own_copy *own);

void lives_end(const struct node *node, struct own_copy *own);

// This node, as the coordinator of a write to a counter.
struct typed_adder lives_adder(const struct node *node, uint32_t shard);

// ---- shown.c ------------------------------------------------------------------------------------

// The versions that have not expired; where the last write wins, only that one.
struct object object_shown(struct node *node, const struct object *merged, enum conflict_rule rule);

// The same, none left out. In a typed bucket none when they amount to nothing.
struct object object_there(struct node *node, const struct key *key, const struct object *merged);

// The versions that have not expired by then, as they are stored, for a write that keeps them.
struct object object_surviving(struct node *node, const struct object *stored, uint64_t wall_ms);

// Whether a read shows the object as it is stored: one value that is no counter and never expires.
static inline bool object_is_plain(const struct object *object, bool is_typed)
{
    return object->count == 1 && !object->versions[0].expires_ms &&
           (!is_typed || typed_is_text(object->versions[0].value));
}

// Fills the reply to a get. In typed buckets all versions count, and may amount to nothing.
void reply_versions(struct node *node, struct reply *reply, const struct key *key,
                    const struct object *merged, enum conflict_rule rule);

// What won and why, for those who asked to be told.
void trace_winner(struct poll *poll, const struct reply *reply, const struct object *merged);

// ---- tally.c ------------------------------------------------------------------------------------

// What our own replica counts, encoded in the arena; it depends on the position. ERR_DAMAGED: some
// of the group may be hidden.
int tally_read(struct node *node, const struct key *key, struct slice *out, uint64_t *out_position);

// What the answers come to: see reply.has_count.
void tally_merge(struct node *node, const struct poll *poll, struct reply *reply);

// ---- typed.c ------------------------------------------------------------------------------------

// Whether a script asks for a renewal by compare-and-set.
bool put_renews(const struct request *request);

// ---- typed_write.c ------------------------------------------------------------------------------

struct found {
    const char *refusal;  // the sentence, where nothing may be written
    bool replaced;        // there was a value
    bool inherits_expiry; // the key exists, and this write keeps its deadline or its lack of one
    uint64_t expires_ms;  // that deadline, unless the request states another; 0: never
    bool keeps_expiry;    // even if the request says when: a script adds to a field that exists
    bool has_expired;     // add: some of the stored versions have
    bool renews;          // add: a script also changes the expiry of the counter
    int64_t total;        // add: what the key then holds
    struct typed_sum sum; // add: the new version's
    struct object folded; // add: the sums that it replaces
    struct object left;   // add: the versions that stay beside it
};

// Looks at what our replica holds. After an error nothing may be written.
int found_look(struct node *node, const struct request *request, const struct key *key,
               const struct object *stored, struct found *out);

// The deadline of a write, unless PUT_SET_EXPIRES states it; 0: never. The request's TTL overrides
// the key's expiry, which overrides the bucket's TTL. Untyped buckets pass an empty `found`.
uint64_t found_deadline(const struct node *node, const struct found *found, uint64_t ttl_ms,
                        uint64_t bucket_ttl_ms);

// The versions of the delta of an addition, sorted. The new one gets its value here.
void addition_join(struct node *node, const struct found *found, const struct version *version,
                   struct delta *delta);

#endif
