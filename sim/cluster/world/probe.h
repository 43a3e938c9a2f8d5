// SPDX-License-Identifier: Apache-2.0
// "Sometimes" probes: things that must happen now and then in a campaign, or it does not test what
// it claims to (FoundationDB's "sometimes" assertions). A campaign tells those never hit.
#ifndef SIM_CLUSTER_WORLD_PROBE_H
#define SIM_CLUSTER_WORLD_PROBE_H

// X(name, what happened)
#define PROBE_MAP(X)                                                                               \
    X(RESTART_REPLAYED, "a start replayed log records")                                            \
    X(RESTART_TORN, "a start cut a torn tail")                                                     \
    X(RESTART_DAMAGED, "a start refused a damaged disk")                                           \
    X(RESTART_FAILED, "a start failed because the disk did")                                       \
    X(DISK_STOPPED, "a process stopped because its disk failed")                                   \
    X(DISK_FULL, "a put was refused for a full disk")                                              \
    X(RESTART_FULL, "a start found the disk full")                                                 \
    X(CHECKPOINT, "a checkpoint was committed")                                                    \
    X(LINK_BROKE, "a link was given up after silence")                                             \
    X(LINK_RESET, "a link was reset by the other side")                                            \
    X(HELD_DELIVERED, "messages held by a cut arrived after it")                                   \
    X(HELD_LOST, "messages held by a cut were lost with their link")                               \
    X(CORRUPT_CAUGHT, "a corrupted message was refused")                                           \
    X(FALSE_DEATH, "a living node was called dead")                                                \
    X(PAUSED_LONG, "a process was stopped longer than its links last")                             \
    X(FORWARDED, "a request was forwarded")                                                        \
    X(READ_REPAIR, "a read repaired a replica")                                                    \
    X(DAMAGE_SEEN, "a read met a damaged record")                                                  \
    X(SIBLINGS, "a read showed siblings")                                                          \
    X(SIBLINGS_REFUSED, "a write was refused for too many siblings")                               \
    X(OVERLOADED, "a request was refused for overload")                                            \
    X(UNAVAILABLE, "a request was refused for want of replicas")                                   \
    X(TIMED_OUT, "a request timed out")                                                            \
    X(CLOSED, "a client lost its connection with a request in flight")                             \
    X(STALE_TOKEN, "a write carried an old token")                                                 \
    X(RETRIED, "a client tried again with the same token")                                         \
    X(DELETED, "a delete was acknowledged")                                                        \
    X(WON, "a conditional write was acknowledged")                                                 \
    X(LOST, "a condition did not hold")                                                            \
    X(LATEST, "a read of the latest was answered")                                                 \
    X(ROLLED_BACK, "a disk went back to an older image")                                           \
    X(SET_BACK, "a node found out that its disk had gone back")                                    \
    X(EMPTIED, "a disk was emptied")                                                               \
    X(LOST_REFUSED, "a request for a lost shard failed")                                           \
    X(LOST_SERVED, "fallback nodes served a request for a lost shard")                             \
    X(SHARD_LOST, "a run accepted the loss of a shard")                                            \
    X(LOST_IN_TRANSFER, "the last owner lost its disk during a shard transfer")                    \
    X(ALL_DOWN, "all processes were down at once")                                                 \
    X(PROPOSER_DIED, "the proposer of a topology died")                                            \
    X(CORE_SERVED, "a healed quorum had to serve")                                                 \
    X(ROLLED, "no request was allowed to fail during a graceful restart")                          \
    X(ABANDONED, "a key was read back after a write of it had been abandoned")                     \
    X(SILENCED, "the waits of clients were limited while a node was silent")                       \
    X(FETCHED, "uncached pages were read")                                                         \
    X(QUEUE_FULL, "an expiry queue overflowed")                                                    \
    X(COARSENED, "the ranges of a sorted set were merged to save memory")                          \
    X(SYNCED, "replicas synchronised")                                                             \
    X(SYNC_STALE, "a sync asked below the floor")                                                  \
    X(FILLED, "a replica was filled")                                                              \
    X(FILL_REFUSED, "a source could not go on with a fill")                                        \
    X(WRITE_DEFERRED, "a replica deferred a version that a write carried")                         \
    X(SYNC_DEFERRED, "a sync deferred the dots of a key")                                          \
    X(TRANSFER_DEFERRED, "a transfer continued with deferred dots")                                \
    X(TRANSFER_SYNCED, "a replica synced during a transfer")                                       \
    X(HOT_KEY, "a page omitted dots of a hot key")                                                 \
    X(PUBLISHED, "a replica published an orphaned version")                                        \
    X(REMOVAL_ADOPTED, "a removal led to publishing and an adoption")                              \
    X(FENCED, "a node exited because its disk was written off")                                    \
    X(OLD_DISK_BACK, "a removed member returned after its loss was accepted")                      \
    X(ADOPTED, "an adoption was checked")                                                          \
    X(CAUGHT_UP, "a replica had to catch up under load")                                           \
    X(NAMED, "an owner named a damaged key")                                                       \
    X(REGIONS_PLACED, "a topology with regions was checked")                                       \
    X(REGION_GAINED, "a cluster gained a region under load")                                       \
    X(REGION_READ, "a read was checked against the quorums of a region")                           \
    X(REGION_OUTLIVED, "a write had to survive the loss of a region")                              \
    X(CUT_SERVED, "a local request had to succeed in a WAN partition")                             \
    X(CUT_DELETED, "a key was deleted in a WAN partition")                                         \
    X(CROSSED_ONCE, "a write had to cross the WAN only once")                                      \
    X(FEED_PUT, "a watcher received a put")                                                        \
    X(FEED_DELETE, "a watcher received a delete")                                                  \
    X(GRANT_REFUSED, "a node without a majority refused to grant access")                          \
    X(PASSWORD_AFTER_REMOVAL, "a majority set the password of a user that a minority had removed") \
    X(GRANT_AFTER_REVOKE, "a grant was changed without knowing of a revocation")                   \
    X(FEED_WHOLE, "a watcher had a whole commit at a mark")                                        \
    X(FEED_MARK, "a watcher received a mark")                                                      \
    X(FEED_SWEEP, "a watcher received a sweep")                                                    \
    X(FEED_GAP, "a watcher was told of a gap")                                                     \
    X(FEED_RESYNC, "a shard was sent to a watcher again")                                          \
    X(FEED_COMPARED, "a watcher's mirror was compared with a replica")                             \
    X(PROGRAM_COMMITTED, "a leader committed a Redis program")                                     \
    X(BLOCK_ACROSS_TAGS, "a Redis block across hash tags succeeded")                               \
    X(BLOCK_LOCK_BUSY, "a Redis block found a lock busy")                                          \
    X(BLOCK_LOCK_LOST, "a Redis block lost a lock")                                                \
    X(TRANSACTED, "a DynamoDB transaction committed")                                              \
    X(PREMISE_VERIFIED, "a DynamoDB table was verified for a leader")                              \
    X(FINALIZED_1_2, "a cluster was finalized for 1.2 during the faults")                          \
    X(GUESTED, "a guest took a write")

enum probe {
#define X(name, text) PROBE_##name,
    PROBE_MAP(X)
#undef X
        PROBE_COUNT
};

const char *probe_text(enum probe probe);

struct sim;
void probe_hit(struct sim *sim, enum probe probe);

#endif
