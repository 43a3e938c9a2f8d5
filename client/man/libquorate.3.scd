libquorate(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

libquorate - client library of the quorate key-value store

# SYNOPSIS

*#include <quorate.h>*

cc program.c $(pkg-config --cflags --libs quorate)

# DESCRIPTION

*quorate.h* documents each call's guarantees, memory ownership, units and errors.
This page is an overview.

A client is opened with the addresses of some nodes. It discovers the others and
sends each request to an owner of the key. There are two kinds of client:

*quorate_open*()
	A client for blocking calls: *quorate_get*(), *quorate_get_many*(), *quorate_put*(), *quorate_delete*(),
	*quorate_put_many*(), *quorate_delete_many*(),
	*quorate_expire*(), *quorate_scan*(), *quorate_bucket_show*(), *quorate_bucket_set*(),
	*quorate_quota_set*(),
	*quorate_defaults_show*(), *quorate_defaults_set*(), *quorate_topology*(),
	*quorate_status*(), *quorate_ping*(), *quorate_cluster_init*(), *quorate_replicas*(),
	*quorate_held*(), *quorate_compact*(). Each returns a result that the
	caller frees with *quorate_result_free*(). *quorate_keys.h* has *quorate_keys*(),
	which lists the keys of a bucket. *quorate_changes.h* has *quorate_changes*(),
	which reads the change feed. *quorate_types.h*, which *quorate.h* includes,
	has counters, sets and
	hashes: *quorate_counter_add*(), *quorate_set_add*(), *quorate_hash_put*() and
	others. *quorate_plan.h* has the topology changes:
	*quorate_plan_show*(), *quorate_plan_add*(), *quorate_plan_commit*(), *quorate_plan_abort*().

*quorate_attach*()
	A client on the application's libuv loop, for *quorate_get_start*(), *quorate_put_start*() and
	similar calls. They return at once and pass the result to a callback, during
	which it is valid.

*quorate_close*() closes either kind of client. *quorate_use_tls*() or *quorate_use_secrets*(), in
*quorate_tls.h*, enables TLS, and *quorate_use_login*(), in *quorate_access.h*,
enables authentication. *quorate_use_levels*() sets the client's default
consistency levels for a bucket.

A client measures how fast each node answers, and shares its requests among the
fastest owners of a key. *quorate_use_zone*(), in *quorate_location.h*, or the
environment variable *QUORATE_ZONE*, makes it prefer those in its own zone.
In a cluster with regions, *quorate_use_region*() or *QUORATE_REGION* makes it
send its requests for keys only to that region.

# CONCURRENT WRITES

A get returns the key's current values and a causal context. Pass the context to a
put or delete to replace the values that were read. If two programs do that
concurrently, both values are kept as siblings and the next get returns both.
Merge them and write the result with the context of that get.
*quorate_result_value*() returns the single value of a key, or QUORATE_CONFLICT if
there are siblings.

*quorate_update*() reads a key, calls a function to compute the new value, and replaces what was read.
It keeps the key's expiry time and can run as a compare-and-set loop.

# CONDITIONAL WRITES

*quorate_put_if_absent*(), *quorate_put_if_present*(), *quorate_put_if_unchanged*() and
*quorate_delete_if_unchanged*() are compare-and-set operations. If several
programs make the same conditional write, one wins. The others get
QUORATE_PRECONDITION, with the current _values_ and _context_ in the result.
*quorate_get_latest*() is a linearizable read that sees every conditional write
acknowledged before it. See *quorate_if.h* for details.

*quorate_lock*(), in *quorate_lock.h*, acquires a lease with a fencing token and
can renew it in the background.

# FAILURES

All calls return 0 or a negative QUORATE_\* error, which the result's _message_
describes. The library retries a get after any transport failure. It retries a
write only if the first attempt certainly had no effect. If a node rejects a
request for a local reason (QUORATE_DISK_FULL, QUORATE_READ_ONLY, QUORATE_DAMAGED,
QUORATE_SHUTDOWN, or its connection limit), every other node is tried before the
error is reported. A new connection carries requests only after the node has
answered a ping, so an unresponsive node is bypassed. A failed write with
_unknown_ set may still take effect: repeat it with the same context.

Retries use randomised exponential backoff. They stay within the request's timeout
and within a budget of 10% of requests, so they do not add to an overload.

# THREADS AND SIGNALS

Only one thread at a time may use a client, and clients share nothing. Call
signal(SIGPIPE, SIG_IGN), because neither the library nor libuv suppresses
SIGPIPE.

# EXAMPLE

```
#include <quorate.h>

int main(void)
{
    struct quorate_client *client;
    struct quorate_put_options options = {0};
    struct quorate_result *read;
    int err;

    if (quorate_open("127.0.0.1:7400", NULL, &client))
        return 1;
    err = quorate_get(client, quorate_key("users", "ada"), NULL, &read);
    if (err == 0) {
        options.context = read->context;
        err = quorate_put(client, quorate_key("users", "ada"), quorate_text("countess"), &options,
                          NULL);
    }
    quorate_result_free(read);
    quorate_close(client);
    return err != 0;
}
```

In the sources, examples/c/list.c merges siblings and examples/c/shorten.c
is a URL shortener.

# SEE ALSO

*quorate*(1), *quorate-node*(1)
