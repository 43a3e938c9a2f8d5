quorate-node(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

quorate-node - a node of a quorate key-value cluster

# SYNOPSIS

*quorate-node* --data _DIR_ [--join _HOST:PORT_]... [_setting_]...

*quorate-node* --dev [_setting_]...

*quorate-node* --check [_setting_]...

*quorate-node* --data _DIR_ --rebuild [_setting_]...

*quorate-node* --data _DIR_ --replace _NAME_ --join _HOST:PORT_ [_setting_]...

# DESCRIPTION

*quorate-node* runs one node of a cluster. It stores its replicas in a data
directory and serves clients. It stays in the foreground, logs to standard
error, and shuts down cleanly on SIGTERM or SIGINT.

Nodes discover each other by gossip. Start the first node alone, and the others
with *--join* and the gossip address of any running node. Then run *quorate
cluster init* once to form the cluster, or set *bootstrap*. Until then, nodes answer clients with
NO_CLUSTER. A node stores the addresses of its peers in its data directory, so
it needs no *--join* after a restart.

With *--dev*, the node forms a cluster by itself, serves all APIs on loopback, and
prints how to connect when it is ready. Its data is temporary unless *--data* is
given, and *value-max* is 1M. With *--listen :0*, it chooses free ports for all APIs.

# EXAMPLE

Three nodes on one machine:

```
quorate-node --data n1 --name n1 &
quorate-node --data n2 --name n2 --listen 127.0.0.1:7410 --gossip 127.0.0.1:7411 \\
    --join 127.0.0.1:7401 &
quorate-node --data n3 --name n3 --listen 127.0.0.1:7420 --gossip 127.0.0.1:7421 \\
    --join 127.0.0.1:7401 &
quorate cluster init --nodes 3
```

# SETTINGS

Give a setting as an option, *--name* _value_, or as a line of the configuration
file, *name =* _value_. Sizes are bytes, or have a suffix: 64K, 8M, 1G. Times are
milliseconds, or have a unit: 500ms, 10s, 5m. In the file, a value may be quoted
and may be followed by a comment, which begins with a space and _#_ or _;_.

*data* _DIR_
	The data directory. It is created if it is missing. Only one process can
	use it at a time. Required.

*name* _NAME_
	The node's name in commands, logs and status output. Default: the host name.

*listen* _HOST:PORT_
	The address for clients. Default: 127.0.0.1:7400. Either part may be
	omitted: _10.0.0.1_, _:7410_. Port 0 selects a free port, which the log and
	*port-file* report. The node reuses its previous port if that is free.

*gossip* _HOST:PORT_
	The address for gossip, UDP and TCP. Default: 127.0.0.1:7401.

*peer* _HOST:PORT_
	The address for other nodes, which learn it by gossip. Default: the host of
	*listen* and port 7399, or any free port if 7399 is taken. The node tries its
	previous port first.

*join* _HOST:PORT_
	The gossip address of a node to join. The port defaults to 7401. May be given
	up to 32 times; the node retries until one answers. The list may include the
	node itself.

*bootstrap* _NAMES_, *bootstrap-shards* _N_ (256), *bootstrap-replicas* _N_ (3)
	Form a cluster of the named nodes, such as _n1,n2,n3_, when all of them are
	connected and none belongs to a cluster. Give every node the same list. Remove
	*bootstrap* afterwards: founders that all start empty would form a second cluster.

*bootstrap-admin* _FILE_
	The first line of _FILE_ is _NAME:PASSWORD_. The cluster forms with access on and
	with this admin. The node refuses clients until it has the cluster's user list.

*http* _HOST:PORT_
	The address for HTTP: the status page, Prometheus metrics, keys at
	_/kv/BUCKET/KEY_, and the DynamoDB API. The port defaults to 7402. Default: off.

*redis* _HOST:PORT_
	The address for Redis clients. The port defaults to 6379. Default: off.

*bootstrap-regions* _COUNTS_
	With *bootstrap*: the replicas in each region, such as _eu=3,us=3,ap=1_.

*region* _REGION_
	The data centre of the node. Each region has its own number of replicas of every shard.

*zone* _ZONE_
	The replicas of a shard are placed in different zones if there are enough.

*host* _LABEL_
	Two replicas of a shard are never placed under the same label. Give processes
	on one machine the same label. Default: a label unique to this node.

*weight* _N_
	The node's share of the shards, relative to other nodes; 0 owns none. Default: 100.

*processes* _N_|auto
	Run so many processes under a supervisor, to use that many cores; *auto* means one per processor.
	The data directory keeps the number for later starts. Default: 1.

*process-port-step* _N_
	The distance between the client, peer and gossip ports of one process and the next. Default: 10.

*durability* _MODE_
	*sync*: a write is on stable storage before it is acknowledged.
	*interval=*_MS_: a write is acknowledged once written, and is synced within _MS_
	milliseconds. A power failure may lose the writes of that period. If the disk
	falls further behind, writers wait for it. Default: sync.

*memory* _SIZE_
	Memory for memtables and the dot log; more speeds up random writes. It sets the
	defaults of *memtable*, *sync-log-max* and *memory-max*. Default: an eighth of the
	machine's memory, or of the container's or service's limit; at least 64M, at
	most 1G.

*gossip-profile* _NAME_
	Failure detection timings: *lan*, *wan*, *local*. Default: lan.

*gossip-key* _FILE_
	Encrypt and authenticate gossip (AES-GCM). _FILE_ holds up to 8 base64 keys of
	16, 24 or 32 bytes, one per line; lines that begin with # are ignored. The first
	key encrypts, and all keys decrypt. SIGHUP reloads the file.

*gossip-label* _TEXT_
	Add this label to gossip. Messages with another label or none are ignored and
	counted. The label is not a secret; it keeps gossip pools from merging by accident.

*gossip-verify* _MODE_
	With *gossip-key*: *both* encrypts and refuses plaintext; *outgoing* encrypts and
	accepts plaintext; *none* also sends plaintext. Default: both.

*gossip-timing* _NAME=VALUE_
	Override one timing of the profile; may be repeated. Names:
	*stream-timeout*, *probe-interval*, *probe-timeout*, *indirect-checks*,
	*retransmit-mult*, *suspicion-mult*, *suspicion-max-mult*, *awareness-max*,
	*gossip-interval*, *gossip-nodes*, *gossip-dead*, *push-pull*, *reclaim*.
	Use the same timings on all nodes.

*gossip-compress* *yes*|*no*
	Compress outgoing gossip (LZW), as memberlist does. Compressed gossip is
	always accepted. Default: yes.

*gossip-serf* *yes*|*no*
	Announce the protocol versions of Serf agents, to share a gossip pool with them.
	Set it on all nodes or none, because memberlist does not allow a pool to mix
	these versions with others. Default: no.

*tls* *off*|*offered*|*required*
	TLS for clients, peers and HTTP. _offered_ also accepts plaintext on the same
	ports, and connects with TLS to peers that support it. _required_ accepts and
	opens only TLS connections. Default: off.

*tls-ca* _FILE_, *tls-cert* _FILE_, *tls-key* _FILE_
	The trusted CA, this node's certificate, and its private key if that is in a
	separate file; all PEM. *quorate cert* creates them. SIGHUP reloads them.

*tls-crl* _FILE_
	Refuse the certificates in these revocation lists (PEM). *quorate cert revoke* writes one.
	SIGHUP reads the file again and closes connections whose certificate is now revoked.

*tls-require-eku* *yes*|*no*
	Refuse node certificates that have no extended key usage, because a client's certificate
	of that kind would also be accepted as a node's. Default: no.

*client-cert* *yes*|*no*
	Require clients to present a certificate from the CA. Default: no.

*cluster-key* _FILE_
	A key that all nodes share, in the format of *gossip-key*. The node uses it to
	authenticate to its peers, to sign causal contexts (*quorate access seal*) and,
	with *peer-proof*, to encrypt the secrets of API keys. The last two uses need it
	even with TLS. SIGHUP reloads the file.

*peer-proof* *yes*|*no*
	Require peers to authenticate, by certificate or by *cluster-key*. Default: no.

*http-open* *none*|*health*|*metrics*
	The HTTP pages that need no login after *quorate access on*: none, the health
	check, or the health check and the metrics. Default: health.

*config* _FILE_
	A configuration file. The command line overrides it. Not allowed in the file itself.

*port-file* _FILE_
	When the node is ready, it atomically writes the addresses in use to _FILE_, as
	lines *client=*, *gossip=*, *peer=*.

*advertise* _HOST_[:_PORT_]
	The address to announce when the node binds 0.0.0.0 or ::, or is behind NAT.
	Default: the bound address, or that of the default route's interface, or the
	first that is not loopback. _HOST_ applies to all ports. _PORT_ replaces the client port only,
	as for a container's mapped port.

*advertise-peer*, *advertise-gossip*, *advertise-redis* _HOST_[:_PORT_]
	The same for one other port. Default: the host of *advertise* and the bound
	port.

*--rebuild*, *--replace* and *--admin* are command-line options that apply to one start; see
CORRUPT DATA, LOST MACHINES and SECURITY.

*--check* reads the settings, keys and certificates, prints the settings that differ from the
defaults, and exits with 0, or with 2 for an error. It opens neither the data nor a port.

Limits, and what happens when they are reached:

*value-max* _SIZE_ (8M)
	Larger values are refused with TOO_LARGE.

*siblings-max* _N_ (100)
	When a key has this many siblings, a write without a causal context is refused
	with SIBLINGS. So is one whose value and siblings together exceed twice *value-max*.

*fold-runs* _N_ (6)
	When a shard clock lists this many retired actors, the node starts a clock
	compaction, which removes them from shard clocks and causal contexts. Automatic
	compaction begins once the cluster is finalized or its topology has changed. 0: never.

*connections-max* _N_ (4096)
	Further clients get OVERLOADED and are disconnected. The node lowers this limit
	if the file descriptor limit (ulimit -n) requires it.

*in-flight-max* _N_ (256)
	The node stops reading from a connection that has this many requests in flight.

*operations-max* _N_ (16384), *memory-max* _SIZE_ (*memory* if given, else 1/8 of RAM, at most 256M)
	Requests in flight on all connections, and the memory that they hold. Further
	requests get OVERLOADED.

*buffers-max* _SIZE_ (1/4 of RAM, at most 256M), *output-max* _SIZE_ (32M)
	The buffers of all client connections, and the unread responses of one
	connection. Further requests get OVERLOADED.

*link-queue-max* _SIZE_ (1/16 of RAM, at most 64M)
	Messages queued for one peer. Further messages are dropped.

*sync-log-max* _SIZE_ (an eighth of *memory*)
	Memory for the dot log, which maps each write to its key (64 bytes per write)
	until all owners have the write. An owner that misses more writes than the log
	holds needs a full shard transfer. A fallback node whose log is full refuses
	further writes.

*repair-rate* _SIZE_ (64M), *repair-keys* _N_ (50000)
	The maximum bytes and keys per second of anti-entropy. While request latency is
	doubled, the node halves the rate repeatedly, down to a sixteenth. The default of
	*repair-keys* is lifted after a second without client requests; any other value
	always applies.

*wan-rate* _SIZE_ (32M)
	The maximum bytes per second that anti-entropy on this node fetches from other regions.
	Client writes are not limited.

*slow-threshold* _TIME_ (100ms)
	Requests that take at least this long are kept for *quorate slow* and SLOWLOG.

*log-level* _LEVEL_ (info), *log-format* _FORMAT_ (text)
	The least level that is logged: *info*, *warning* or *alarm*. Audit lines are
	always logged. With *json*, each line is an object with _time_, _level_ and
	_message_.

*stall-timeout* _TIME_ (10s)
	A client that does not finish a request, or does not read its responses, is
	disconnected after this time.

*link-timeout* _TIME_ (5s)
	The node reconnects to a peer that accepts no data for this long.

*drain-timeout* _TIME_ (5s)
	How long requests may take to finish after SIGTERM.

*hang-timeout* _TIME_ (30s)
	With several processes, one that is unresponsive for this long is restarted. 0: never.

*resolve-timeout* _TIME_ (2m)
	How long the node waits at startup for its own host names, in *listen*,
	*advertise* and the like, to resolve. Names in *join* are retried without limit.

*hedge-min* _TIME_ (1ms)
	The minimum delay before a hedged read to another replica.

*reclaim-min* _SIZE_ (8M)
	The node compacts its data file after a load or large deletes, if that frees at least
	this much. 0: never.

*compression* yes|no (yes), *dictionary-age* _TIME_ (30d)
	Compress values in the data file, once the cluster is finalized. Dictionaries
	contain parts of values, even deleted ones, and are replaced at this age,
	which rewrites their records. With 0, no dictionaries are used.

*log-segment* _SIZE_ (16M), *memtable* _SIZE_ (about an eighth of *memory*), *map-initial* _SIZE_ (1G)
	The size of a write-ahead log segment (at least twice the largest value), the
	memtable size that triggers a checkpoint, and the initial LMDB map size.

*redis-flush* _yes|no_ (no)
	Allow FLUSHDB and FLUSHALL, which delete all Redis keys.

*redis-cluster* _yes|no_ (no)
	Act as a Redis Cluster node: SCAN, KEYS and DBSIZE cover only the slots for
	which this node is the master.

*redis-isolated-only* _yes|no_ (no)
	Refuse MULTI blocks that cannot run in isolation, such as those whose keys do
	not share a hash tag.

*index-keys* _yes|no_ (yes)
	With the index, the cost of *quorate keys* is proportional to the keys listed.
	Without it, the node scans all its keys. The setting can change at any restart;
	a missing index is built in the background.

*feed-max* _SIZE_ (256M)
	Disk space for the change log, which *quorate watch* and *quorate backup* read. A write
	takes about 20 bytes plus its bucket and key names. A consumer that falls further behind
	must receive its keys again. With 0, a feed can only take snapshots.

# A FULL DISK

A node reserves disk space of twice *memtable* and keeps up to four spare write-ahead log
segments. When the disk is full, the node uses them for the writes that it has accepted and
then refuses puts. It still starts, reads and deletes. Clients are not affected while other
owners have free space: those owners take the puts, and the node catches up when it has space.

The node accepts puts again within seconds after keys or other files are deleted. Deletes do
not shrink the data file, so *df* may still report a full disk; new writes reuse the space.
On copy-on-write file systems (btrfs), the node has its log and data file updated in place.
If an existing data file is still copy-on-write, the node warns at startup, and *quorate
compact* creates a new one.

# FILES

_DIR_/lock
	Locked while a process uses the directory; contains the process id.

_DIR_/identity
	The node's id. A copy of the directory is a second node with the same id, and
	the two refuse each other. Back up this file: placed in an empty directory, it
	lets the node rejoin after its disk is lost.

_DIR_/log, _DIR_/tree
	The write-ahead log and the LMDB data file. _DIR_/tree-new exists during a compaction.

_DIR_/ring
	The node's ports and its gossip peers, for the next start. Safe to delete.

_DIR_/aside-_TIME_
	The data that *--rebuild* has moved aside.

/etc/quorate/node.conf
	The settings of *quorate.service* in the Debian package.

# CORRUPT DATA

The node detects a corrupt record by its checksum and rebuilds it from other
replicas. Corruption in the write-ahead log or in the structure of the data file
cannot be repaired in place. The node then exits, or refuses to start, with
status 8. It logs the file, the byte offset and the command to run:

```
quorate-node --data DIR --rebuild
```

Add the node's usual settings. The node keeps its identity, moves its log and
data file to _DIR_/aside-_TIME_, and copies its shards from other replicas. It
accepts writes immediately. It serves reads once its replicas are complete and it
has heard from all other owners of its shards. Nothing is deleted, so the disk must
hold both copies. Delete the old directory when *quorate cluster status* no longer
shows the node as filling or waiting. After a crash, the next start resumes the
rebuild.

Rebuild one node at a time, and wait until it is complete. Writes that no other
node has remain only in the old directory. This affects clusters with a replication
factor of 1, and writes that only this node acknowledged. A node that has never
known another node refuses to rebuild.

Do not leave *--rebuild* in a unit file, because every start would rebuild again.

# LOST MACHINES

```
quorate-node --data DIR --replace NAME --join HOST:PORT
```

This starts a node with an empty directory in place of a member whose disk or
machine is permanently lost. The node gets the member's identity from the other
members, and refuses to start while any of them still sees the old node. It then
copies its shards, as after *--rebuild*. If its address has changed, the cluster
accepts it once the old node has been dead for 30 seconds. The option has no effect
if the directory already has an identity, unless the node's log has asked for it.
While access is on, start the node first with *--name* _NAME_ and without *--replace*.

# CLOCKS

Expiry, the displayed order of writes and last-write-wins (_lww_) buckets depend
on the wall clock. Nodes use the median of all members' clocks, so one wrong clock
does no harm. A node whose clock is off by five seconds or more logs a warning, and
*quorate cluster status* shows it. Run NTP anyway: two nodes cannot tell which of
their clocks is right, and values then expire late by the difference.

After a start, nothing expires until a majority of the members have reported their
clocks. A single-node cluster uses its own clock. If that clock is behind the newest
write on disk, expiry is paused until the clock is corrected, for at most an hour.

# GOSSIP KEYS

Create a key with *head -c 32 /dev/urandom | base64*. To rotate keys without a
restart, complete each of these steps on all nodes, with SIGHUP, before the next:
add the new key as the second line; move it to the first line; remove the old key.

To enable encryption in a running cluster, do three rolling restarts: with
*gossip-key* and *gossip-verify none*, then with *outgoing*, then without
*gossip-verify*.

# SIGNALS

SIGHUP: the node reloads its keys and certificates, if it has any, and logs the
result. From the configuration file it reloads *log-level*, *log-format*,
*slow-threshold*, *repair-rate*, *repair-keys* and *wan-rate*, and it names every other changed
setting, which requires a restart. It does not reopen the log, which is standard error. Rotate the log by
copying and truncating the file, or use the journal.

SIGTERM and SIGINT: the node refuses new requests (SHUTDOWN), finishes the
requests in flight, announces its departure by gossip and closes the store. After a
second signal it stops waiting for requests.

SIGSEGV, SIGBUS, SIGILL, SIGFPE and SIGABRT: the node logs the signal and a
backtrace, and then dies of that signal.

# ENVIRONMENT

QUORATE\_NODE\_\*: any setting, or *--replace*, in capitals and with underscores, such as
QUORATE_NODE_VALUE_MAX. A variable overrides the configuration file, and an option
overrides the variable. An empty variable counts as unset. Separate the values of a
repeatable setting with commas or spaces.

NOTIFY_SOCKET: the socket of a service manager. The node sends READY=1 to it when it
is ready to serve, as a systemd unit with *Type=notify* expects.

# EXIT STATUS

0 after a clean shutdown, 2 for invalid settings, 8 for any other failure. If a write
to the log fails or the node's files are corrupt, the node exits immediately with 8
and acknowledges nothing more.

# SECURITY

Encryption and authentication are off by default, and all ports are bound to
loopback. Set *tls*, *client-cert* and *gossip-key* before binding other addresses.
Each can be enabled by rolling restarts: *tls offered* on all nodes, then *tls
required*; *cluster-key* on all nodes, then *peer-proof yes*. At startup,
*quorate-node* warns about each unauthenticated port that other machines can reach.

*quorate access on* requires clients to authenticate and enforces their permissions. If
the last admin's password is lost, start one node with *--admin* _FILE_. The first line of
the file is NAME:PASSWORD, and that user becomes an admin. Delete the file afterwards.

# SEE ALSO

*quorate*(1), *quorate-members*(1)
