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

/* Names the client's region (NULL or "": none). The default is the environment variable
   QUORATE_REGION. Requests for keys then go only to nodes of that region, which is what makes reads
   at QUORATE_LEVEL_LOCAL see the client's own writes. It has no effect with no_routing, or in a
   cluster without regions. Returns QUORATE_INVALID if no region can have this name. */
int quorate_use_region(struct quorate_client *client, const char *region);

#ifdef __cplusplus
}
#endif

#endif
