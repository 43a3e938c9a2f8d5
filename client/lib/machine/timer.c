// SPDX-License-Identifier: Apache-2.0
// The machine's timers share one timer of the driver.
#include "client/lib/machine/client.h"

void client_timer_set(struct quorate_client *client, struct client_timer *timer, uint64_t due_ms)
{
    heap_remove(&client->timers, &timer->item);
    heap_add(&client->timers, &timer->item, due_ms);
    if (heap_first(&client->timers) == &timer->item)
        client->driver->wake(client, due_ms);
}

void client_timer_clear(struct quorate_client *client, struct client_timer *timer)
{
    heap_remove(&client->timers, &timer->item);
    if (!client->timers.count)
        client->driver->wake(client, UINT64_MAX);
}

void client_tick(struct quorate_client *client)
{
    uint64_t now_ms = client_now_ms(client);
    size_t left = client->timers.count; // timers that set themselves again must not block input
    struct heap_item *first;

    while ((first = heap_first(&client->timers)) && first->key <= now_ms && left-- > 0) {
        struct client_timer *timer = (struct client_timer *)first;

        heap_remove(&client->timers, first);
        timer->ring(timer);
    }
    client->driver->wake(client, first ? first->key : UINT64_MAX);
}
