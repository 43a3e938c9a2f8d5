// SPDX-License-Identifier: Apache-2.0
// The turns of a loop as a client needs them: alarms at a time, and the hub of its connections,
// flushed at the end of each turn. Counts what is open on the loop, so that the memory around it
// goes when the last of it has closed.
#ifndef CLIENT_LIB_TURN_H
#define CLIENT_LIB_TURN_H

#include "base/heap.h"
#include "net/stream.h"

// Rings once when its time has come.
struct alarm {
    struct heap_item item;
    void (*ring)(struct alarm *alarm);
};

struct turn {
    uv_loop_t *loop;
    struct hub hub;
    uv_timer_t timer;
    uv_idle_t hurry; // keeps the poll short when the timer has rung
    uv_check_t check;
    uv_prepare_t prepare;
    struct heap alarms;
    unsigned handles;             // of libuv, open: these four, and whatever holds the turn
    void (*ended)(struct turn *); // after the last has closed
};

// `turn` must not move or go before `ended` has been called.
void turn_init(struct turn *turn, uv_loop_t *loop, void (*ended)(struct turn *));

// Begins closing; no alarm rings and nothing is sent any more.
void turn_close(struct turn *turn);

// One more that must close before the turn ends, one less.
void turn_hold(struct turn *turn);
void turn_release(struct turn *turn);

// Milliseconds and microseconds of a clock that only goes forward. Not the loop's cached time: the
// application may have been busy since.
uint64_t turn_now_ms(void);
uint64_t turn_now_us(void);

// Sets, or sets anew.
void alarm_set(struct turn *turn, struct alarm *alarm, uint64_t due_ms);
void alarm_clear(struct turn *turn, struct alarm *alarm);

#endif
