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
file, *name =* _value_. In the file, case does not matter in a name, and an
underscore equals a hyphen. A value may be quoted, and may be followed by a comment
that begins with a space and _#_ or _;_. The file cannot contain *config*, nor the
options for one start: *--rebuild*, *--replace*, *--readmit*, *--salvage* and *--admin*.

Sizes are bytes, or have a suffix for a power of 1024: 64K, 8M, 1Gi. Times are
milliseconds, or have a unit: 500ms, 10s, 5m. _true_ and _false_ stand for _yes_ and
_no_. The allowed range is in brackets.

Files of settings, keys and passwords may be UTF-8, or UTF-16 with a byte
order mark, and have any line ending. PEM files cannot be UTF-16.

; <!-- made: settings -->
*data* _DIR_
	Data directory (required).

*name* _NAME_
	Node name (default: host name).

*listen* _HOST:PORT_
	Address to listen on for clients. Default: 127.0.0.1:7400.

*gossip* _HOST:PORT_
	Address for gossip, UDP and TCP. Default: 127.0.0.1:7401.

*peer* _HOST:PORT_
	Address to listen on for other nodes (default: host of listen; port 7399, or any if taken).

*join* _HOST:PORT_
	Gossip address of a node to join; repeatable, or a list with commas.

*secrets* _DIR_
	This node's directory from quorate secrets; turns on encryption and authentication.

*insecure* _yes|no_
	Allow ports beyond loopback to serve anyone, without authentication. Default: no.

*bootstrap* _NAMES_
	Form a cluster of these nodes, such as n1,n2,n3, when all are present and none has one.

*bootstrap-admin* _FILE_
	Start the new cluster with access on and with the admin whose NAME:PASSWORD is in FILE.

*bootstrap-shards* _N_
	Number of shards of the new cluster, a power of two [1..65536]. Default: 256.

*bootstrap-replicas* _N_
	Replication factor of the new cluster [1..7]. Default: 3.

*bootstrap-regions* _COUNTS_
	Replicas in each region of the new cluster, such as eu=3,us=3,ap=1.

*http* _HOST:PORT_
	Address for HTTP: status page, metrics, keys, DynamoDB API (default: off).

*redis* _HOST:PORT_
	Address to listen on for Redis clients (default: off).

*http-open* _PAGES_
	HTTP pages that need no login while access is on: none, health, metrics (includes health). Default: health.

*http-hosts* _NAMES_
	Further host names, with commas, that HTTP accepts on loopback or without authentication.

*region* _REGION_
	Region, such as a data centre; each has its own replica count.

*zone* _ZONE_
	Zone label; replicas are spread across zones.

*host* _LABEL_
	Host label; replicas of a shard never share one (default: unique to this node).

*weight* _N_
	Relative share of the shards; 0 owns none [0..10000]. Default: 100.

*processes* _N|auto_
	Processes to run; auto: one per processor (default: as at the last start, or 1).

*process-port-step* _N_
	Distance between the ports of one process and the next [1..10000]. Default: 10.

*hang-timeout* _TIME_
	With several processes, restart one that is unresponsive for this long; 0: never [0..1h]. Default: 30s.

*durability* _MODE_
	sync, or interval=MS, which may lose the last MS milliseconds of writes on power failure. Default: sync.

*memory* _SIZE_
	Memory for memtables and the dot log; more speeds up random writes (default: 1/8 of RAM, 64M to 1G) [64K..1T].

*gossip-profile* _NAME_
	Failure detection timings: lan, wan or local. Default: lan.

*gossip-key* _FILE_
	Encrypt gossip with the base64 keys in FILE; the first key encrypts.

*gossip-label* _TEXT_
	Ignore gossip without this label.

*tls* _MODE_
	TLS for clients, peers and HTTP: off, offered (plaintext is also accepted), required. Default: off.

*tls-ca* _FILE_
	CA certificate for verifying nodes and clients.

*tls-cert* _FILE_
	Certificate of this node.

*tls-key* _FILE_
	Private key, if it is not in the tls-cert file.

*tls-crl* _FILE_
	Refuse the certificates in these revocation lists.

*tls-require-eku* _yes|no|auto_
	Refuse node certificates without an extended key usage; auto: if this node's has one. Default: auto.

*client-cert* _yes|no_
	Require clients to present a certificate from the CA. Default: no.

*cluster-key* _FILE_
	Authenticate to peers with the base64 keys in FILE; the first key signs.

*peer-proof* _yes|no_
	Require peers to authenticate, by certificate or by cluster-key. Default: no.

*config* _FILE_
	Read settings from FILE; the command line overrides them.

*port-file* _FILE_
	Write the addresses in use to FILE once ready.

*advertise* _HOST[:PORT]_
	Host at which others reach this node (default: as bound); PORT is the mapped client port.

*advertise-peer* _HOST[:PORT]_
	Address at which other nodes reach the peer port.

*advertise-gossip* _HOST[:PORT]_
	Address at which other nodes reach the gossip port.

*advertise-redis* _HOST[:PORT]_
	Address at which Redis clients reach this node.

*gossip-verify* _MODE_
	With gossip-key: both (encrypt, refuse plaintext), outgoing (accept plaintext), none (also send plaintext). Default: both.

*gossip-timing* _NAME=VALUE_
	Override one timing of the profile, such as probe-interval=500ms; repeatable.

*gossip-compress* _yes|no_
	Compress outgoing gossip. Default: yes.

*gossip-serf* _yes|no_
	Share a gossip pool with Serf agents; set on all nodes or none. Default: no.

*redis-flush* _yes|no_
	Allow FLUSHDB and FLUSHALL, which delete all Redis keys. Default: no.

*redis-cluster* _yes|no|never|redirect_
	Act as a Redis Cluster node: SCAN, KEYS and DBSIZE cover only this node's slots; redirect also answers MOVED, which cluster clients need; with never, CLUSTER is refused. Default: no.

*redis-isolated-only* _yes|no|atomic_
	With atomic, refuse Redis blocks that a fault could stop half way; yes and no are the same. Default: no.

*redis-block-overlap* _yes|no_
	Let pipelined MULTI blocks on different keys take effect in any order, which is faster. Default: no. SIGHUP reloads it.

*value-max* _SIZE_
	Maximum size of a value [1..512M]. Default: 8M.

*siblings-max* _N_
	Refuse writes without a causal context once a key has this many siblings [1..10000]. Default: 100.

*fold-runs* _N_
	Compact the shard clocks when one has this many retired actors; 0: never [0..4096]. Default: 6.

*connections-max* _N_
	Maximum number of client connections [1..1048576]. Default: 4096.

*in-flight-max* _N_
	Maximum requests in flight per connection; at the limit, reading pauses [1..65536]. Default: 256.

*operations-max* _N_
	Maximum requests in flight on the node; more get OVERLOADED [1..1048576]. Default: 16384.

*memory-max* _SIZE_
	Maximum memory for requests in flight; more get OVERLOADED (default: memory if set, else 1/8 of RAM, at most 256M) [64K..1T].

*buffers-max* _SIZE_
	Maximum memory for all client buffers; large requests wait or get OVERLOADED (default: 1/4 of RAM, at most 256M) [64K..1T].

*output-max* _SIZE_
	Maximum unread responses per connection; further requests get OVERLOADED [4K..1T]. Default: 32M.

*link-queue-max* _SIZE_
	Maximum queued messages per peer; more are dropped (default: 1/16 of RAM, at most 64M) [64K..1T].

*sync-log-max* _SIZE_
	Memory for the dot log; a replica that is further behind needs a full shard transfer (default: 1/8 of memory) [64K..64G].

*scrub-reads* _N_
	Maximum disk reads per second for the scrub and other routine checks of uncached data [10..1048576]. Default: 100. SIGHUP reloads it.

*repair-rate* _SIZE_
	Maximum anti-entropy bytes per second; reduced when requests slow down [64K..1T]. Default: 64M. SIGHUP reloads it.

*repair-keys* _N_
	Maximum anti-entropy keys per second; the default applies only under client load [100..1073741824]. Default: 50000. SIGHUP reloads it.

*wan-rate* _SIZE_
	Maximum anti-entropy bytes per second that this node fetches from other regions [64K..1T]. Default: 32M. SIGHUP reloads it.

*slow-threshold* _TIME_
	Keep requests that take at least this long in the slow-request log [1ms..1h]. Default: 100ms. SIGHUP reloads it.

*step-aside* _yes|no_
	Stop leading, and ask clients to use other nodes, while this node is much slower than its peers. Default: yes. SIGHUP reloads it.

*log-level* _LEVEL_
	Least level that is logged: info, warning or alarm. Default: info. SIGHUP reloads it.

*log-format* _FORMAT_
	Format of log lines: text or json. Default: text. SIGHUP reloads it.

*stall-timeout* _TIME_
	Disconnect clients that stall this long while sending or reading [10ms..1h]. Default: 10s.

*link-timeout* _TIME_
	Reconnect to a peer that accepts no data for this long [10ms..1h]. Default: 5s.

*drain-timeout* _TIME_
	Time allowed for requests to finish at shutdown [0..1h]. Default: 5s.

*resolve-timeout* _TIME_
	Time to wait at startup for this node's own host names and addresses [0..1h]. Default: 2m.

*hedge-min* _TIME_
	Minimum delay before a hedged read to another replica [0..1m]. Default: 1ms.

*log-segment* _SIZE_
	Size of a write-ahead log segment; raised to 4M or twice value-max [64K..4G]. Default: 16M.

*memtable* _SIZE_
	Memtable size that triggers a checkpoint (default: about 1/8 of memory) [64K..64G].

*index-keys* _yes|no_
	Keep a key index, so that listing a bucket does not scan all keys. Default: yes.

*feed-max* _SIZE_
	Disk space for the change log; with 0, feeds can only take snapshots [0..1T]. Default: 256M.

*reclaim-min* _SIZE_
	Compact the data file automatically only if that frees at least this much; 0: never [0..1T]. Default: 8M.

*compression* _yes|no_
	Compress values in the data file with zstd where that saves space. Default: yes.

*dictionary-age* _TIME_
	Replace compression dictionaries, which contain parts of values, at this age; 0: use none [0..3650d]. Default: 30d.

*map-initial* _SIZE_
	Initial LMDB map size; it grows automatically [64K..1T]. Default: 1G.

; <!-- end: settings -->

# CHECKING A CONFIGURATION

*--check* takes the steps of a start that change nothing. For each process, it reads
the secrets, resolves and tries the addresses, and inspects the data directory. It then
prints the settings that differ from the defaults, or exits with 2.

It does not read the write-ahead log, or test for free disk space and memory. While
the node is running, it also skips the data file, and assumes that a port in use is
the node's own.

# ADDRESSES

An address is _10.0.0.1:7400_ or _[::1]:7400_. The host defaults to 127.0.0.1, and the
port to 7400 for *listen*, 7401 for *gossip* and *join*, 7399 for *peer*, 7402 for *http*
and 6379 for *redis*. Port 0 selects a free port; for clients, peers and gossip, the
previous one if possible. *port-file* reports the result atomically, in lines such as
_client=HOST:PORT_.

*join* takes up to 32 addresses, which may include the node's own. The node retries
them until one answers.

A node that binds 0.0.0.0 or :: announces the address of the default route's interface,
or else the first that is not loopback. The host of *advertise* overrides that for every
port without a setting of its own. Clients that cannot reach the announced addresses
still work through their endpoints, with one more hop.

# FORMING A CLUSTER

Give all founders the same *bootstrap* settings. Those of the founder whose name sorts
first apply. If that founder lacks *bootstrap-admin* and another has it, no cluster
forms. Other nodes wait for *quorate cluster plan join*.

While any founder keeps its disk, no restart or partition forms a second cluster.
Remove *bootstrap* anyway, because founders that all start empty would form one.
If a founder loses its disk while the cluster is forming, the others wait and log that.
If no node has a topology then, empty the data directories of all founders.

A node with *bootstrap-admin* or *secrets* refuses clients, including *quorate cluster init*,
until it has the list of users. These settings can stay, and never reset the password.

*zone*, *host* and *weight* take effect when a node joins. With at least as many hosts as
replicas, no two replicas of a shard share a host, even on fallback nodes. With fewer,
owners share hosts, and fallback nodes ignore the labels.

# PROCESSES

With *processes*, process 2 of node n1 is the member n1.2, keeps its data in _DIR_/2, and
logs with the prefix [2] or the JSON field _process_. Its client, peer and gossip ports, bound
and advertised, are higher by *process-port-step*. So is its Redis port with *redis-cluster*.
Otherwise the HTTP and Redis ports are shared, and a request there may take one more hop.
Administrative commands and recovery options apply to whole nodes.

_auto_ respects the cgroup's CPU quota, and gives each process at least four times
*value-max* of *memory*, if that is set. It is resolved only at the first start.
A node runs at most 64 processes, and a cluster 1,024.

The processes divide *memory*, *weight* and the defaults that follow the machine's memory.
Every other limit applies to each. Each has its own write-ahead log, so the disk performs more
syncs. /metrics has the series of all processes, up to a second old, with the label
_process_. /readyz fails while any process is not serving.

The process that you start is a supervisor without data. It passes on signals, and reports
readiness once all processes serve. If one fails during startup, the node stops with its
exit code. Later, the supervisor restarts it after 0.1 s, or up to 30 s if it keeps
failing. Killing the supervisor kills all processes.

If all nodes of a region run K processes, shard S is placed only on the processes with the
index S mod K. Each process then replicates with one process of every other node, which keeps
its batches large. If the numbers differ, or K exceeds the initial number of shards, any process
can own any shard. The replicas of a shard are always on different nodes.

Adding processes node by node moves more data than one plan for all. Each process votes on
topology changes, so a plan warns while one node has half of them. To run fewer, remove the
highest with *quorate cluster plan leave n1.4*, and then restart the node.

# MEMORY

The default limits follow the memory of the machine, the container or *ulimit -d*.
With less than 512 MiB, lower *value-max*. Their sum excludes the page cache, socket
buffers and about 4 bytes per key. Its parts, with their defaults on 512 MiB, are:

- The store, with its caches of ranks and expiring keys: *memory* (64M).
- Requests in flight: *memory-max* (64M).
- Client buffers: *buffers-max*, plus 25 to 100% for small requests or one large one (170M).
- Messages to peers: one to four times *link-queue-max* (42M).
- Incomplete messages from peers: 1/16 of RAM, up to 256M, which one message may exceed (32M).
- The program, its Lua states and temporary copies: about 37M and 12 times *value-max* (133M).

The metric quorate_memory_used_bytes divides the anonymous memory by purpose. Buffers count in full,
so its total can be higher. store_spare is kept for the next memtables. _other_ includes LMDB's changed
pages and memory that is kept for reuse. It rises in steps, and can be half of the total during a bulk load.
Every 30 seconds, the node returns the heap's free pages to the system.

A memtable takes up to a seventh of *memory*, and at most 2 GiB. The write-ahead log grows to four
memtables between checkpoints, and to eight during one. A start after a crash replays all of it.

The page cache should hold the hot keys and the inner pages of the data file, which are about
1% of it. quorate_disk_waits_total counts the misses. If quorate_disk_reads_in_flight stays in the
hundreds, the disk is saturated. Each fault in quorate_loop_major_faults_total delays all requests.

# NOTES ON LIMITS

- With *durability* interval=MS, writers wait if the disk falls further behind than MS.
- A write without a causal context also gets SIBLINGS if the siblings would exceed twice *value-max*.
- The dictionaries of *compression* can contain parts of deleted values until *dictionary-age*.
- The node lowers *connections-max* to fit *ulimit -n*. Further clients get OVERLOADED.
- A write takes 64 bytes of *sync-log-max* until all owners have it. A fallback node refuses
  writes when that is full.
- While latency is doubled, anti-entropy halves its rate repeatedly, down to a sixteenth.
- *index-keys* can change at any restart. A missing index is built in the background.
- A write takes about 20 bytes of *feed-max*, plus its bucket and key. A consumer that falls
  further behind receives its keys again.

# A FULL DISK

A node reserves disk space of twice *memtable*, or 32 MiB with less than 4 MiB of data. It keeps up to four spare write-ahead log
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
	the two refuse each other. In an empty directory, a copy of this file does what
	*--replace* does, even if two members have the same name.

_DIR_/log, _DIR_/tree
	The write-ahead log and the LMDB data file. _DIR_/tree/data.mdb-new exists during a compaction.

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
status 8. It logs the file, the byte offset and the cause. Check the mounts first.
If other nodes have intact replicas of its shards, run it once as its usual user:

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
members, and waits up to a minute until none of them sees the old node. It refuses
to start if the old node answers, or had more *processes*. It then
copies its shards, as after *--rebuild*. If its address has changed, the cluster
accepts it once the old node has been dead for 30 seconds. The option has no effect
if the directory already has an identity, unless the node's log has asked for it.

A disk is _written off_ once its member has been removed twice, or another disk has
completely replaced it. The node then exits with 7, and keeps its data. *--rebuild*
reuses the machine. *--salvage* starts the node without peers, for *quorate dump --r one*.
*--readmit* lets a replaced disk serve again, like a restored backup.

# CLOCKS

Expiry, the displayed order of writes and last-write-wins (_lww_) buckets depend
on the wall clock. Nodes use the median of all members' clocks, so one wrong clock
does no harm. A node whose clock is off by five seconds or more logs a warning, and
*quorate cluster status* shows it. Run NTP anyway: two nodes cannot tell which of
their clocks is right, and values then expire late by the difference.

After a start, nothing expires until a majority of the members have reported their
clocks. A single-node cluster uses its own clock. If that clock is behind the newest
write on disk, expiry is paused until the clock is corrected, for at most an hour.

# GOSSIP

*gossip-label* is no secret; it keeps pools from merging by accident. Compressed
gossip is always accepted. Use the same *gossip-timing* on all nodes:

- *stream-timeout*: the deadline of an exchange over TCP.
- *probe-interval*: the time between probes. It grows while a node doubts its own health.
- *probe-timeout*, *indirect-checks*: when other members are asked to probe, and how many.
- *retransmit-mult*: how often an update is sent, for each decimal digit of the member count.
- *suspicion-mult*, *suspicion-max-mult*: scale the shortest and the longest suspicion timeout.
- *awareness-max*: the limit of Lifeguard's local health multiplier.
- *gossip-interval*, *gossip-nodes*: how often updates are sent, and to how many members.
- *gossip-dead*: how long dead members receive updates before they are forgotten.
- *push-pull*: the time between full state exchanges.
- *reclaim*: how long a member must be dead before it can return at another address with another disk.

# SIGNALS

SIGHUP: the node reloads its keys and certificates, if it has any, and logs the
result. From the configuration file it reloads the settings
that are marked above, and it names every other changed
setting, which requires a restart. It does not reopen the log, which is standard error. Rotate the log by
copying and truncating the file, or use the journal.

SIGTERM and SIGINT: the node refuses new requests (SHUTDOWN), finishes the
requests in flight, announces its departure by gossip and closes the store. After a
second signal it stops waiting for requests.

SIGSEGV, SIGBUS, SIGILL, SIGFPE and SIGABRT: the node logs the signal and a
backtrace, and then dies of that signal. With the same build and its debug information,
*addr2line -f -i -e quorate-node* _OFFSET_ resolves a frame.

# ENVIRONMENT

QUORATE\_NODE\_\*: any setting, or *--replace*, in capitals and with underscores, such as
QUORATE_NODE_VALUE_MAX. A variable overrides the configuration file, and an option
overrides the variable. An empty variable counts as unset. Separate the values of a
repeatable setting with commas or spaces. Quotes, blanks and CR around a value are dropped. They are
refused in the path of an existing file, and quotes and blanks also in *name*,
*zone*, *host* and *gossip-label*.

NOTIFY_SOCKET: the socket of a service manager. The node sends READY=1 to it when it
is ready to serve, as a systemd unit with *Type=notify* expects.

# EXIT STATUS

0 after a clean shutdown, 2 for invalid settings, 7 for a disk that was written off,
8 for any other failure. If a write
to the log fails or the node's files are corrupt, the node exits immediately with 8
and acknowledges nothing more.

# SECURITY

Encryption and authentication are off by default, and all ports are bound to loopback.
If a port would be open beyond loopback, a start and *--check* exit with 2, unless *insecure* or *--dev* is set.
Client, HTTP and Redis ports are closed by access control or *client-cert*, the peer port by
*peer-proof* or *tls* _required_, and gossip by *gossip-key*. A new node whose peer port is closed may start,
but refuses clients until it has found its cluster, and exits if access is off there.

*secrets* _DIR_ changes these defaults. Each file must exist, but the last one only to form a cluster:

```
tls = required            tls-ca = DIR/ca.crt
tls-require-eku = yes     tls-crl = DIR/ca.crl
peer-proof = yes          tls-cert = DIR/node.pem
                          gossip-key = DIR/gossip.key
                          cluster-key = DIR/cluster.key
                          bootstrap-admin = DIR/admin.hash
```

_admin.hash_ has the hash of the admin's first password. Without it, the node reads _admin.login_.

Each part can also be enabled by itself, with one rolling restart for each step:
*tls* _offered_, then _required_; *cluster-key*, then *peer-proof*; *gossip-key* with *gossip-verify*
_none_, then _outgoing_, then _both_. The reverse steps disable it. Authenticate peers before you
rely on users, because an open peer port bypasses all permissions.

## Keys

A key file has up to 8 base64 keys of 16, 24 or 32 bytes, one per line, and may have # comments.
The node uses the first key and accepts all. Gossip is encrypted with AES-GCM. The cluster key
encrypts no traffic. It authenticates peers, signs causal contexts and, with *peer-proof*,
encrypts the secrets of API keys on disk (AES-GCM), so it is useful even with TLS.

## Certificates

Nodes support TLS 1.2 and 1.3, with X25519, P-256 or P-384 and AES-GCM or ChaCha20. Every server
certificate that chains to *tls-ca* identifies a node, and every common name identifies a user.
If you use your own CA, it must therefore serve only this cluster:

- Put an intermediate CA in *tls-ca* without its root, so that its siblings are refused. Node.js,
  and Python before 3.13, need the root as well.
- Node certificates need the extended key usages serverAuth and clientAuth; public CAs give only the
  first. Client certificates need clientAuth alone. Nodes whose certificates have these usages
  refuse those without, so set *tls-require-eku* to _no_ while a cluster has both kinds.
- A certificate without a common name satisfies *client-cert*, but names no user.
- If certificates have only DNS names, set *advertise* to one of at most 57 bytes.
- *tls-crl* is in PEM format. Nodes check neither its signature nor its expiry, and do not use OCSP.
  A reload closes the connections of revoked certificates, and unfinished handshakes.

To replace a CA, add the new CA's certificate to every _ca.crt_, issue new certificates to all
nodes and clients, and then remove the old CA. Send SIGHUP after each step. If a reloaded certificate
fails a check that the old one passes, the node keeps the old one. *quorate cert* and *quorate secrets*
sign with the CA whose key is in _ca.key_. Keep the old revocation list in _ca.crl_ while the old CA is trusted.

## Logins

A wrong name or password is refused after one second, even while access is off. Beyond 64 waiting
logins from one address, or 1,024 in total, a node answers OVERLOADED. Passwords are stored as salted
scrypt hashes (N = 2^14, r = 8, p = 5, one of OWASP's minimum settings). A node computes one at a time,
in 16 MiB and a few tenths of a second. Each process hashes a correct password once. Logging in does not
upgrade a weaker hash.

Without a login, a node serves only ping and the pages of *http-open*. It also shows the topology
to a node certificate. Wipe the disk of a node that leaves, because it keeps the list of users.

If the last admin's password is lost, start one node with *--admin* _FILE_. The first line of
the file is NAME:PASSWORD, and that user becomes an admin. Delete the file when the log says so.

## Audit lines

They cover changes to users, permissions, API keys, access switches, bucket properties, DynamoDB tables
and the topology. _result_ is OK, an error code, or UNKNOWN if the client disconnected first. Refusals and
failed logins (LOGIN_FAILED) are each limited to ten lines a second, and the next line counts the rest.
A failed login shows the name only if that user exists, because it could be a mistyped password.
No line contains a password, hash, API secret or stored value.

# SEE ALSO

*quorate*(1), *quorate-members*(1)
