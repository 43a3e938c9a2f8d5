// SPDX-License-Identifier: Apache-2.0
// Removes the demo's folder, however the demo ends.
#ifndef CLIENT_DEMO_CLEANER_H
#define CLIENT_DEMO_CLEANER_H

#include <sys/types.h>

// Starts the process that removes a folder, NULL for none, once this one has ended or called
// process_clean. It leads the group of the nodes. Returns its id, or -1.
pid_t process_keep_clean(const char *folder);

// Waits until that is done.
void process_clean(pid_t keeper);

#endif
