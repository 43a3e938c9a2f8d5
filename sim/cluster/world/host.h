// SPDX-License-Identifier: Apache-2.0
// The machines of a world: processes that start, stop and stand still, disks that forget, rot and
// fill up, clocks that are wrong.
#ifndef SIM_CLUSTER_WORLD_HOST_H
#define SIM_CLUSTER_WORLD_HOST_H

#include "node/store/tree/tree.h"
#include "node/store/wal/disk_memory.h"
#include "sim/cluster/world/sim.h"

enum host_state { HOST_DOWN, HOST_UP, HOST_PAUSED };

enum host_end {
    HOST_KILLED,   // the process alone: what it had written stays, peers see connections close
    HOST_POWER_OFF // the machine: what was not synced is lost or torn, nobody is told
};

enum host_state host_state(const struct sim *sim, uint32_t node);
const struct member *host_member(const struct sim *sim, uint32_t node);

// NULL while the process is down.
struct store *host_store(const struct sim *sim, uint32_t node);
struct node *host_node(const struct sim *sim, uint32_t node);

// How many messages and requests have reached its processes.
uint64_t host_handled(const struct sim *sim, uint32_t node);

// When its queue of writes that wait for a checkpoint was last full; 0: never.
uint64_t host_queue_full_us(const struct sim *sim, uint32_t node);

// Starts the process. 0, or why the store did not open; the sentence by host_why. Already up: 0.
int host_start(struct sim *sim, uint32_t node);
const char *host_why(const struct sim *sim, uint32_t node);

// Whether the process has exited because its disk was written off, and with how many keys.
bool host_is_fenced(const struct sim *sim, uint32_t node, uint64_t *out_keys);

// Whether the node runs on a disk that another one has replaced, and was not readmitted.
bool host_is_written_off(const struct sim *sim, uint32_t node);

// The next start has the option --readmit.
void host_readmit(struct sim *sim, uint32_t node);

// Whether a node that is written off stays down (sim_settings.keeps_fences).
void sim_keep_fences(struct sim *sim, bool keeps);

// Nothing happens when it is down.
void host_stop(struct sim *sim, uint32_t node, enum host_end how);

// As SIGTERM: the node drains, and the process ends by itself within HOST_DRAIN_US unless it is
// paused. Nothing happens unless it is up.
enum { HOST_DRAIN_US = 5000000 };
void host_terminate(struct sim *sim, uint32_t node);

// As SIGSTOP and SIGCONT: what comes meanwhile waits, and deadlines have passed afterwards.
void host_pause(struct sim *sim, uint32_t node);
void host_resume(struct sim *sim, uint32_t node);

// A pause in which clocks stop too, as in a suspended virtual machine. They stay behind afterwards.
enum host_clocks { CLOCKS_NONE, CLOCKS_MONOTONIC, CLOCKS_BOTH };
void host_suspend(struct sim *sim, uint32_t node, enum host_clocks stopped);

uint64_t host_monotonic_us(const struct sim *sim, uint32_t node);

// Whether the node has yet to notice a suspend, or waits for the members' clocks because of one.
bool host_is_waking(const struct sim *sim, uint32_t node);

// Handling a message or request takes so many times as long (1: as ever); settings.service_us is
// what it takes.
void host_slow(struct sim *sim, uint32_t node, uint32_t factor);

// ---- front ends inside a process

struct host_call {
    void (*run)(void *data, uint64_t number);
    void *data;
    uint64_t number;
};

// Runs the call at that time, or when the paused process continues, and then ends the process's
// loop iteration. The call also runs if the process is down.
void host_call(struct sim *sim, uint32_t node, uint64_t at_us, struct host_call call);

// One step of a running process, from a host_call or from sim_calls.resume.
void host_step(struct sim *sim, uint32_t node, struct event *event);

// ---- the disk (medium.c)

// Jobs take so many times as long (1: as ever).
void host_slow_disk(struct sim *sim, uint32_t node, uint32_t factor);

// Nothing is written before then.
void host_stall_disk(struct sim *sim, uint32_t node, uint64_t until_us);

// Nothing of that kind completes until the next call, even after a restart or with a new disk.
enum hang { HANG_NONE, HANG_CHECKPOINTS, HANG_ALL };
void host_hang_disk(struct sim *sim, uint32_t node, enum hang hang);

// Room for so many log segments more, or as much for the tree; 0 extra: full. Starts change nothing
// about it; host_room_disk makes room.
void host_fill_disk(struct sim *sim, uint32_t node, uint32_t extra);
void host_room_disk(struct sim *sim, uint32_t node);

// The n-th operation from now fails, and with `forever` all behind it. 0: none any more.
void host_fail_disk(struct sim *sim, uint32_t node, uint64_t n, bool forever);

// Flips bits of a record in the tree; false: there is none.
bool host_rot_tree(struct sim *sim, uint32_t node, enum tree_table table, uint64_t draw);

// The tree no longer finds a record, or none between two (draw); false: there are none. From
// host_show_tree on it finds all again.
bool host_hide_tree(struct sim *sim, uint32_t node, uint64_t draw);
void host_show_tree(struct sim *sim, uint32_t node);

// The running process finds its key index corrupt, and rebuilds it.
void host_lose_index(struct sim *sim, uint32_t node);

// Flips bits somewhere in the log.
bool host_rot_log(struct sim *sim, uint32_t node, uint64_t draw);

// Flips bits in a file of the change log, if there is one.
void host_rot_feed(struct sim *sim, uint32_t node, uint64_t draw);

// Keeps an image of what is on stable storage now (an older one goes).
void host_save(struct sim *sim, uint32_t node);

// Puts the image back; the process is down. False: there is none.
bool host_restore(struct sim *sim, uint32_t node);

// Exchanges the disk and the image; the process is down.
void host_swap(struct sim *sim, uint32_t node);

// A new disk; the process is down.
void host_empty(struct sim *sim, uint32_t node);

// ---- the clock

// The wall clock is so far off from now on.
void host_set_wall(struct sim *sim, uint32_t node, int64_t skew_ms);

// It is right now, and gains so many thousandths (negative: loses them).
void host_drift_wall(struct sim *sim, uint32_t node, int32_t thousandths);

// What a correct wall clock shows, in milliseconds since 1970.
uint64_t sim_wall_ms(const struct sim *sim);

// What it shows, in milliseconds since 1970.
uint64_t host_wall_ms(const struct sim *sim, uint32_t node);

// Whether a running node has too few time reports to outvote one wrong clock, and its cluster time
// is unknown or wrong.
bool host_time_is_unsure(const struct sim *sim, uint32_t node);

#endif
