/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quorate_location.h: tells the client where it runs, so that it asks nearby nodes.
 */
#ifndef QUORATE_LOCATION_H
#define QUORATE_LOCATION_H

#ifndef QUORATE_H
#error "include quorate.h before quorate_location.h"
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* Names the client's zone (NULL or "": none). The default is the environment variable QUORATE_ZONE.
   Requests then go to an owner in that zone, unless none is up or another owner is clearly faster.
   Returns QUORATE_INVALID if the name is longer than a zone's name can be. */
int quorate_use_zone(struct quorate_client *client, const char *zone);

#ifdef __cplusplus
}
#endif

#endif
