// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/calls.h"

#include "base/err.h"
#include "client/lib/machine/levels.h"
#include "client/lib/machine/region.h"
#include "client/lib/machine/types.h"
#include "client/lib/machine/why.h"

// A client that asks once does not need to know the cluster; one that asks again does.
static bool refresh_is_due(const struct quorate_client *client)
{
    uint64_t age_ms = client_now_ms(client) - client->refreshed_ms;

    if (client->options.no_routing || client->refresh ||
        (client->requests < 2 && !region_is_set(client)))
        return false;
    if (client->refreshed_ms == 0 || (region_is_set(client) && !client->topology))
        return true;
    if (client->outdated)
        return age_ms >= CLIENT_REFRESH_MS_MIN;
    return age_ms >= (client->has_member_down ? CLIENT_REFRESH_MS_DOWN : CLIENT_REFRESH_MS);
}

size_t quorate_in_flight(const struct quorate_client *client)
{
    return client->in_flight - client->probes - (client->refresh ? 1 : 0);
}

struct operation *calls_start(struct quorate_client *client, struct ask *ask,
                              struct quorate_done done)
{
    struct operation *operation;
    struct buffer record = {0};
    struct slice lent = {0};

    if (client->closing)
        return NULL;
    client->requests++;
    if (!ask->ignores_levels)
        levels_apply(client, &ask->request);
    if (ask_has_type(ask))
        types_encode(ask, &record);
    if (region_is_set(client) && refresh_is_due(client)) // the request may have to wait for it
        operation_refresh(client);
    if (ask->lends_value && ask->request.method == METHOD_PUT && !record.size) {
        lent = ask->request.write.value;
        ask->request.write.value.size = 0;
    }
    operation = operation_create(client, &ask->request, done);
    if (lent.size)
        operation->request.write.value = lent;
    operation->is_record = ask->is_record;
    buffer_done(&record);
    if (ask->refused) {
        operation_refuse(operation, ask->refused, ask->why);
    } else if (quorate_in_flight(client) > client->options.in_flight_max) {
        why_begin(operation);
        buffer_add_format(&operation->why, "%zu requests are in flight: wait for some to complete",
                          quorate_in_flight(client) - 1);
        operation_refuse(operation, ERR_OVERLOADED, NULL);
    } else {
        operation_start(operation, ask->address);
    }
    if (refresh_is_due(client))
        operation_refresh(client);
    return operation;
}

void calls_close(struct quorate_client *client)
{
    struct operation *operation;
    struct site *site;

    client->closing = true;
    while ((operation = TAILQ_FIRST(&client->operations)))
        operation_abort(operation);
    TAILQ_FOREACH(site, &client->sites, entry)
        site_close(site);
}
