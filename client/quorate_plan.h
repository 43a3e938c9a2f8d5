/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Topology changes in libquorate: the cluster's members and the owners of its shards. Include this
 * header together with quorate.h.
 *
 *     quorate_plan_add(client, "join n4", &result);
 *     printf("%zu replicas will move\n", result->plan->record->move_count);
 *     quorate_result_free(result);
 *     quorate_plan_commit(client, 0, NULL);
 *
 * Stage one or more steps, review the plan, and commit the steps together. All clients see the same
 * staged steps. After the commit, replicas move in the background while the cluster serves
 * requests; quorate_topology reports the progress.
 */
#ifndef QUORATE_PLAN_H
#define QUORATE_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct quorate_client;
struct quorate_cluster_options;
struct quorate_result;

/* A member of the cluster and its share of the replicas. */
struct quorate_share {
    uint64_t id;
    const char *name;
    const char *zone; /* "": none */
    const char *host;
    /* "member", "leaving" (removed once it holds no data) or "dead" (declared permanently lost) */
    const char *role;
    uint32_t weight;
    uint32_t copies;       /* replicas that it owns now */
    uint32_t copies_after; /* replicas that it will own after rebalancing */
};

/* A replica that is moving. The pending replica (`heir`) receives a full shard transfer and then
   becomes the owner. It serves reads once it has reached the handoff watermarks of the members in
   `needs`. */
struct quorate_move {
    uint32_t shard;
    const struct quorate_share *owner;
    const struct quorate_share *heir; /* NULL: `owner` has already taken over */
    const struct quorate_share *const *needs;
    size_t need_count;
};

/* A shard that is gaining or losing one replica. The replication factor changes for all shards
   together, once all are ready. */
struct quorate_row {
    const struct quorate_share *member; /* gains or loses the replica */
    bool ready; /* the new replica is complete, or the old one is no longer needed */
};

/* The replicas of each shard in one region. */
struct quorate_region {
    const char *name;
    uint32_t copies;       /* now */
    uint32_t copies_after; /* after rebalancing */
};

/* The topology: the owners of each shard, and the pending moves. */
struct quorate_record {
    uint64_t epoch;
    uint32_t shards;
    uint32_t replicas;
    const struct quorate_share *members;
    size_t member_count;
    const uint16_t *owners; /* indices into members: those of shard s begin at replicas * s */
    const struct quorate_move *moves;
    size_t move_count;
    uint32_t copies; /* the target replication factor; equals `replicas` once reached */
    /* Per shard, the next replica to add or remove; NULL: none is planned. */
    const struct quorate_row *rows;
    /* The regions that have replicas or are to get some, home first; none in a cluster without
       regions. If some gain and others lose replicas, `copies` is the goal of the present stage. */
    const struct quorate_region *regions;
    size_t region_count;
    const char *const *member_regions; /* by index into members; "": none */
};

/* The `plan` field of the results of the calls below. */
struct quorate_plan {
    const char *steps; /* the staged steps, one per line; "": none */
    /* The topology that a commit would produce. With no staged steps, and after a commit, this is
       the current topology. */
    const struct quorate_record *record;
    uint32_t shared_hosts; /* shards that would have two replicas on one host */
};

/* Like quorate_cluster_init, with a replica count for each region, such as "eu=3,us=3,ap=1", in
   place of options->replicas. The first region is home: conditional writes are led there. */
int quorate_cluster_init_regions(struct quorate_client *client,
                                 const struct quorate_cluster_options *options, const char *counts,
                                 struct quorate_result **out);

/* Gets the staged steps and the topology that they would produce. */
int quorate_plan_show(struct quorate_client *client, struct quorate_result **out);

/* Stages a step: "join n4", "leave n2", "replace n3 n7", "remove n3 --dead", "weight n1 200",
   "label n1 --zone b --host h2", "copies 3", "copies eu=3,us=3,ap=1", "double" or "fold". An
   impossible step fails with QUORATE_INVALID and is not staged. */
int quorate_plan_add(struct quorate_client *client, const char *step, struct quorate_result **out);

/* Commits the staged steps as the next topology, which a majority of the members must accept. A
   timeout_ms of 0 means 15000. */
int quorate_plan_commit(struct quorate_client *client, uint32_t timeout_ms,
                        struct quorate_result **out);

/* Discards the staged steps. If none are staged, cancels the moves that have not completed, so
   those replicas stay where they are. */
int quorate_plan_abort(struct quorate_client *client, struct quorate_result **out);

#ifdef __cplusplus
}
#endif

#endif
