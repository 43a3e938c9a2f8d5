// SPDX-License-Identifier: Apache-2.0
// quorate-node: a node of a quorate cluster.
#include "base/option.h"
#include "base/streams.h"
#include "node/io/auth/insecure.h"
#include "node/io/config/command_line.h"
#include "node/io/config/dev.h"
#include "node/io/config/log_text.h"
#include "node/io/config/places.h"
#include "node/io/crash.h"
#include "node/io/preflight.h"
#include "node/io/service.h"
#include "node/io/supervisor.h"
#include "node/store/tree/lmdb_fault.h"
#include "node/store/tree/lmdb_version.h"

#include <signal.h>
#include <unistd.h>

static void exit_at_once(int number)
{
    (void)number;
    _exit(0);
}

// Process 1 of a container gets no signal for which it has no handler, and it inherits orphans.
// Until the service installs its own handlers, there is nothing to finish.
static void act_as_init(void)
{
    signal(SIGTERM, exit_at_once);
    signal(SIGINT, exit_at_once);
    signal(SIGCHLD, SIG_IGN); // the kernel then reaps children
}

static int run(struct settings *settings)
{
    struct buffer why = {0};
    int code, err = places_await(settings, &why);

    if (err == ERR_CONNECT)
        log_alarm("%.*s", (int)why.size, (const char *)why.data);
    buffer_done(&why);
    if (err)
        return err == ERR_SHUTDOWN ? 0 : err_exit(ERR_IO);
    if (insecure_check(settings, &why))
        option_fail("quorate-node", &why);
    code = settings->processes.count > 1 ? supervisor_run(settings) : SUPERVISOR_CHILD;
    return code == SUPERVISOR_CHILD ? service_run(settings) : code;
}

int main(int argc, char **argv)
{
    struct settings settings;
    struct buffer why = {0};
    int code;

    streams_hold();
    signal(SIGPIPE, SIG_IGN); // a write to a closed connection is an error, not the end
    if (getpid() == 1)
        act_as_init();
    crash_catch();
    lmdb_fault_catch(); // passes on the faults that are not caused by a corrupt data file
    settings_init(&settings);
    command_line_read(argc, argv, &settings);
    log_configure(settings.log_level, settings.log_json);
    if (lmdb_version_check(&why) || (settings.only_checks && preflight_run(&settings, &why)))
        option_fail("quorate-node", &why);
    code = settings.only_checks ? 0 : run(&settings);
    dev_clean_up();
    buffer_done(&why);
    settings_done(&settings);
    return code;
}
