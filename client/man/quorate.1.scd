quorate(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

quorate - read and write keys of a quorate cluster, and administer it

# SYNOPSIS

*quorate* *get* [OPTION...] KEY...++
*quorate* *put* [OPTION...] KEY VALUE++
*quorate* *del* [OPTION...] KEY...++
*quorate* *expire* --ttl TIME [OPTION...] KEY...++
*quorate* *load* [OPTION...] FILE++
*quorate* *dump* [OPTION...]++
*quorate* *backup* [*--follow*] [OPTION...] DIR++
*quorate* *backup list*|*verify*|*prune* [OPTION...] DIR++
*quorate* *restore* [*--at* TIME] [OPTION...] DIR++
*quorate* *keys* [OPTION...] [PREFIX]++
*quorate* *watch* [OPTION...] [PREFIX]++
*quorate* *counter add* [OPTION...] KEY [AMOUNT]++
*quorate* *counter get* [OPTION...] KEY...++
*quorate* *counter del* [OPTION...] KEY...++
*quorate* *set add* [OPTION...] KEY MEMBER...++
*quorate* *set remove* [OPTION...] KEY MEMBER...++
*quorate* *set has* [OPTION...] KEY MEMBER++
*quorate* *set members* [OPTION...] KEY++
*quorate* *hash put* [OPTION...] KEY FIELD VALUE++
*quorate* *hash get* [OPTION...] KEY [FIELD...]++
*quorate* *hash add* [OPTION...] KEY FIELD [AMOUNT]++
*quorate* *hash remove* [OPTION...] KEY FIELD...++
*quorate* *bucket set* [OPTION...] BUCKET|*--default*++
*quorate* *bucket show* [OPTION...] BUCKET|*--default*++
*quorate* *bucket list* [OPTION...] [PREFIX]++
*quorate* *bucket drop* [OPTION...] BUCKET++
*quorate* *cluster init* --nodes COUNT [OPTION...]++
*quorate* *cluster status* [--moves] [OPTION...]++
*quorate* *cluster plan* STEP [OPTION...]++
*quorate* *cluster export* [OPTION...]++
*quorate* *cluster can-stop* [OPTION...] [NODE...]++
*quorate* *cluster accept-loss* [OPTION...]++
*quorate* *cluster finalize* [OPTION...]++
*quorate* *verify* [OPTION...]++
*quorate* *members* [OPTION...]++
*quorate* *top* [*--limit* COUNT] [*--once*] [OPTION...]++
*quorate* *slow* [*--limit* COUNT] [*--reset*] [OPTION...]++
*quorate* *compact* [OPTION...]++
*quorate* *secrets* [OPTION...] DIR [NODE=HOST[,HOST...]]... [*admin*]++
*quorate* *cert* [OPTION...] *init*|*node* NAME HOST...|*client* NAME|*revoke* FILE++
*quorate* *user* [OPTION...] *list*|*add*|*password*|*remove*|*grant*|*revoke* [NAME [RIGHTS [BUCKET]]]++
*quorate* *user* [OPTION...] *keys*|*key* NAME|*remove-key* NAME ID++
*quorate* *access* [OPTION...] *on*|*off*|*check*|*seal*|*seal-only*|*unseal*++
*quorate* *bench* [OPTION...] WORKLOAD++
*quorate* *shell* [OPTION...]++
*quorate* *demo* [OPTION...]++
*quorate* *ping* [OPTION...]

# DESCRIPTION

Data goes to standard output, and everything else to standard error. On a terminal, data is shown as a
table. In a pipe, *get* writes only the value, and *put*, *del* and *expire* write the key's causal
context, which tables label _token_ and options call TOKEN. Colour and progress appear only on terminals.

Scripts should read the formats _json_, _raw_, _tsv_ and _csv_, which are stable; JSON objects may gain members. The
format _text_ is for people. Its piped tables keep their columns, but its other lines vary. For example, they name
fallback nodes during an outage.

A command that *quorate* prints for you to paste repeats your connection options, but not your environment variables.
If you set *QUORATE_ENDPOINTS* for one command only, set it for the pasted one too, or that command reaches your default cluster.

*get* KEY...
	Reads keys in parallel. Concurrent writes leave several values, called siblings, which are shown
	with their timestamps and one causal context. If the output can hold only one value (a pipe, or *--format*
	_raw_, _tsv_ or _csv_), siblings cause exit code 6.

	With several keys, results appear in the order of the keys. A pipe and *--format tsv* give lines of
	key, tab and value, which *load* can read. _csv_ starts with the line _key,value_, and _json_ has one
	object per key. _raw_ writes each value followed by a line feed, and an empty line for a missing
	key. The exit code is that of the first key that failed, or 1 if a key is missing.

	If the first missing key exists in the typed bucket _$redis.0_ (with *--bucket* NAME: _$redis.NAME_),
	standard error gives the command that reads it.

	If only fallback nodes answer, *get* warns on standard error, and its JSON has _fallback_only_.
	It fails if they have no value, unless you give *--pr* 0.

	*--latest* reads each key in turn from its shard's leader, and so reflects every conditional write
	that was acknowledged before the read.

*put* KEY VALUE
	Writes a value. A VALUE of _-_ is read from standard input and _@FILE_ from a file, byte for byte,
	unless *--literal* is given. With *--context* TOKEN, the value replaces the values returned by the get
	that produced the causal context. Without it, *--blind* and the bucket's conflict rule decide.

	A conditional write (compare-and-set) uses *--if-absent* (the key has no value), *--if-present* (it
	has a value) or *--if* TOKEN (it is unchanged since the get or write that returned the causal context). Of
	several competing writes, only one succeeds. If the condition is false, nothing is written, the exit
	code is 7, and the current value is shown as by *get*; a pipe receives its causal context for the next attempt.
	These guarantees require every write and delete of the key to be conditional. After exit code 4 the
	write may have taken effect: run *get --latest* against the same node.

*del* KEY...
	Deletes keys. With *--context*, it deletes the values that the causal context covers; otherwise, all values
	that the coordinator has seen. *--if* TOKEN makes the delete conditional, as for *put*. A causal context
	allows only one key. With several keys, a failure does not stop the others, each result names its
	key, and the exit code is that of the first failure.

*expire* --ttl TIME KEY...
	Sets a new time to live, counted from now, without changing the values. *--ttl never* removes the
	expiry. The coordinator reads the key and writes the value back. It reads only from owners, and
	from at least a quorum unless *--r* says otherwise.

	The exit code is 1 for a key without a value, and 6 for a key with differing siblings, which you must
	resolve first. In a last-write-wins bucket, the value that *get* shows is kept. A concurrent put is
	never lost: it wins in a last-write-wins bucket and becomes a sibling elsewhere. A concurrent delete
	may leave the value in place.

	Several keys are processed in turn, and the exit code is that of the first failure. A pipe then
	receives one line of key, tab and causal context per key.

*load* FILE
	Imports the records of a file (_-_ is standard input) in parallel, and reports the count, rate and
	latency. See *FILES*.

	Each key gets the value of its last line. *load* reads the key and writes with the causal context
	of that read, so a concurrent write by another client remains as a sibling. A value that is already
	stored is skipped, so an interrupted load can be repeated. *--blind* omits the read, except that
	_overwrite_ reads a key that the file repeats within about a million lines.
	An earlier line can remain if that read fails, or with *--w 1*, which omits it.

	A node that crashes or hangs does not end a load. Transient failures are retried through other
	nodes for a minute. If the cluster answers OVERLOADED, the load slows down, and fails only when
	nothing has succeeded for a minute. An invalid line or a permanent failure ends the load once the
	writes in flight have finished, unless *--continue-on-error* is given.

	*--if-absent* writes only keys that have no value and counts the others as _kept_. An existing set
	or hash is kept as a whole. *--prefix* TEXT loads only keys that begin with TEXT,
	and no bucket properties. *--dry-run* writes nothing, and prints _create_ or _replace_, the bucket
	and the key for each record that it would write.

	A JSON dump that is truncated, has lost lines or was incomplete when it was taken causes exit code 2,
	unless *--partial* is given. A file is checked before anything is written, standard input only at
	its end. Files without the marks of *dump* are not checked.

	The summary line counts the records _written_ and _failed_. Where they occur, it also counts those
	_skipped_, _expired_ (not written because their expiry time had passed) and _unknown_ (failed, but
	may still take effect).

	The items of DynamoDB tables in a dump are loaded last. If the dump comes from a pipe, they wait in a
	temporary file in *TMPDIR*.

	A file of 4 MiB or more is first sorted in *TMPDIR*, so it loads faster than a pipe. *load* and *restore*
	accept siblings of up to 16 times *value-max* for a key, and by default allow another second for each MiB.

*load --from-redis* [USER@]HOST:PORT
	Copies the strings, hashes, sets and sorted sets of a Redis server or of all masters of its cluster, with their expiry times. Database _n_
	goes to the bucket _$redis.n_. The password is taken from *REDISCLI_AUTH*. Keys of other types and
	databases above 15 are counted as _unsupported_ and cause exit code 2, unless *--partial* is given.
	So does a source that is incomplete, that refuses a key, or that evicts or moves keys during the copy.

	An ACL user needs _+@read +info +select_, and _+cluster|nodes_ in a cluster. For TLS, use a tunnel, with
	*--partial* for each master of a cluster. For an RDB file, start a Redis server on it. A key that has
	another type in quorate is left unchanged, with exit code 2. HyperLogLogs and expiry times of single
	fields are unsupported too. A key or value that is too large stops the copy, unless *--continue-on-error*
	is given. *--if-absent* keeps even a partly copied key.

*load --table* NAME FILE
	Puts the items of an Amazon DynamoDB export into an existing table, as _PutItem_ would. FILE is the
	directory of a full export in the format DYNAMODB_JSON, or one of its data files, which may be
	compressed with gzip. A directory with fewer items than its manifest counts causes exit code 2, unless
	*--partial* is given. So do different items with the same key.

*dump*
	Exports all records, or those of one bucket, as JSON lines or with *--format tsv*. *load* reads both
	formats. Every node lists its keys, and each key is read from a quorum (or *--r* LEVEL). The dump
	therefore contains what *get* would return, which is one value per key in an _lww_ bucket. It is not
	a point-in-time snapshot. Without *--r*, it waits for members that are catching up, as *bucket drop*
	and *backup verify* do. After *--timeout* (30s), they continue, and exit with 3.

	JSON also includes bucket names and properties, the cluster's bucket defaults, expiry times and
	siblings. After writing all records, *load* applies the properties and defaults that are not yet set
	in the target, so *quorate dump | quorate load -* into a new cluster reproduces the same answers.
	For typed buckets, JSON includes keys, set members, hash fields and counter totals. TSV omits
	records with siblings, members and fields, which causes exit code 6.

	Standard error reports everything else that is omitted: users and access control, and in TSV expiry
	times, bucket names and bucket properties. It also reports a *--bucket* that has no keys and no
	properties. The first JSON line has the extra member _dump_begin_ and the last one _dump_end_, by
	which *load* detects truncation. *--no-marks* omits them, for output that will be filtered or compared.

	Exit code 3 or 4 means that some records could not be read, or that too few owners answered to list
	all keys. The readable records were written, and standard error counts the rest. Use *--r one* to
	export what remains of a cluster that has permanently lost half of its members.

*backup* DIR [*--full*] [*--follow*] [*--interval* TIME] [*--file-size* SIZE]
	Adds a restore point to the backup in DIR. The first run copies all data, bucket properties and
	users; later runs copy only changes, and an interrupted run continues where it stopped. With
	*--follow*, it keeps running and adds a point every *--interval* (1s), and waits out outages of the
	cluster and of S3. A file is finished after
	*--file-size* (256M) of uncompressed data. With *--full*, and when the chain of files is long or
	damaged, all data is copied again. Requires the backup permission. The files contain password
	hashes and API secrets.

	For all backup commands and *restore*, DIR may be _s3://BUCKET/PREFIX_, which requires *rclone*(1),
	and *--key-file* FILE gives the keys of an encrypted backup. With *--metrics-file* FILE, *backup*,
	*list* and *verify* write the time of the newest good point for Prometheus.

*backup list* DIR
	Lists the restore points. Each has every write that a strict quorum had acknowledged before its
	_complete to_ time, and none from after its own time.

*backup verify* DIR [*--against-cluster*]
	Reads every file. Exit code 8 means that a file is corrupt, unreadable or missing, and 1 that there is no
	restore point. Damage is recorded, so that the next backup starts a new base. *--against-cluster*
	also compares the newest point with quorum reads.

*backup prune* DIR [*--before* TIME] [*--keep-daily*|*--keep-weekly*|*--keep-monthly* COUNT] [*--dry-run*]
	Keeps the newest restore point, everything since the last point before TIME (2d), and the last point
	of each of COUNT days, weeks or months. All other points are removed. TIME is
	a time with its zone, such as _2027-01-05T10:00:00Z_, or an age, such as _5min_, _12h_, _7d_, _2w_, _6mo_ or _1y_.

*restore* DIR [*--at* TIME] [*--overwrite*] [*--dry-run*] [*--continue-on-error*]
	Restores the newest point, or the last one before TIME, into an empty cluster. The files are
	verified first, and sorted in _TMPDIR_. Users are restored and access control is turned on before
	the data is loaded; *--user* must then name an admin. *--cluster-key* FILE decrypts the old API
	keys; without it, encrypted keys are listed and left out.

	*--point* NUMBER selects a point by its number in *backup list*.
	*--atomic* selects the newest point that has only whole DynamoDB transactions. If a point is not
	known to have only whole Redis commits (_whole_commits_ in *backup list*), the command prints a warning.

	*--bucket* NAME, *--prefix* TEXT or *--table* NAME restores one bucket, some of its keys, or one
	DynamoDB table into a live cluster, and does not touch users. *--to* NAME gives the bucket or table a new
	name. Existing keys keep their values unless *--overwrite* is given. No key is deleted.

	*--shards* LIST does the same for all keys, bucket properties and table definitions in the listed shards,
	such as _3,8-11_, after *cluster accept-loss*. The numbers refer to the live cluster, even if the backup
	is from before a doubling or from another cluster. The cluster repairs the indexes of tables in its next periodic check.
	If the backup has several generations, *--at* or *--point* is required. Pause the clients during the restore. It undoes
	later deletes. After a doubling, it names the shards that are still to restore.

	Unless *--overwrite* is given, *--shards* also adds the missing entries of existing hashes, sets and sorted sets,
	and names what it cannot restore; see _Lost shards_ below. A deleted table is skipped. If a table was created again, the
	exit code is 7, but everything else is restored. Otherwise it is 1 if nothing was written.

*keys* [PREFIX] [*--limit* COUNT] [*--after* KEY]
	Lists the keys of one bucket (*--bucket*) that begin with PREFIX, in byte order. Every member lists
	its keys. A key on which replicas disagree is read from a quorum (or *--r* LEVEL), so the list matches
	what *get* finds. It is not a point-in-time snapshot. With *--limit*, standard error shows how to
	continue if there may be more keys.

	In a typed bucket, each key is listed with its type (_text_, _set_, _zset_ or _hash_), and shorter keys come
	first. There is one key per line, or one object per key in _json_. In a pipe and with *--format tsv*,
	tabs, line feeds, carriage returns and backslashes are escaped as described in *FILES*.

	The cost is proportional to the number of keys listed, unless nodes run with *--index-keys no*; see
	*quorate-node*(1). Exit code 3 means that too few owners answered for some keys. *--r one* lists what
	is reachable.

*watch* [PREFIX] [*--cursor* FILE] [*--from* now|snapshot] [*--resync*]
	Follows the keys of one bucket (*--bucket*) that begin with PREFIX, and prints one JSON object per
	event. A _put_ or _delete_ has the current state of a changed key. Delivery is at least once, and rapid
	changes of a key merge into one event. Expiry has no event. After the first reply, the command waits
	out unreachable nodes.

	*--cursor* FILE continues from FILE if it exists. The command replaces FILE atomically after it has
	written the events that the cursor covers. With *--emit-cursors* it prints each cursor as an event
	instead, so that the reader can store the cursor after it has processed those events. Without a
	cursor, the feed starts now, or with all existing keys if *--from snapshot* is given.

	Exit code 7 (GAP) means that the feed cannot continue from the cursor. With *--resync*, the affected
	keys are sent again instead: a _reset_ with a range of hashes, a _put_ for each key, and a _sweep_. At
	the _sweep_, remove the keys in its range that were not sent. A snapshot has the same form.

	*--part* I/N divides the keys among N consumers, numbered from 0. *--marks* TIME prints a _mark_ at that
	interval: every write that a strict quorum read would have seen at the mark's time has been
	delivered. *--once* exits when the feed has caught up with the time at which the command started, and
	does not wait out unreachable nodes.

	N can be at most the cluster's initial number of shards. A cursor must fit into *value-max* plus 64 KiB,
	and each key must cross the links between nodes within the timeout. Without *--timeout*, *watch* and
	*backup* repeat a request that timed out with a limit of 20 seconds.

*counter add* KEY [AMOUNT], *counter get* KEY..., *counter del* KEY...
	Replicated counters (CRDTs), which accept concurrent increments, even on both sides of a partition.
	*add* adds AMOUNT, which defaults to 1 and may be negative, and prints the total. A key without a
	value starts at 0. A value that is not an integer causes exit code 2.

	Counters, sets and hashes are stored in typed buckets, whose names begin with _$redis._. The default
	is _$redis.0_, which Redis clients see as database 0. *get*, *put*, *del* and *expire* also accept typed
	buckets (*-b '$redis.0'*) for strings and counters, which have no siblings there. *del* and *expire*
	also work on whole sets and hashes, and then print the number of members or fields.

*set add* KEY MEMBER..., *set remove* KEY MEMBER..., *set has* KEY MEMBER, *set members* KEY
	Replicated sets. *add* and *remove* print the number of members added or removed. *has* prints _yes_,
	or _no_ with exit code 1. *members* lists the members unordered, one per line and escaped as by
	*keys*; _json_ uses the format of *dump*.

*hash put* KEY FIELD VALUE, *hash get* KEY [FIELD...], *hash add* KEY FIELD [AMOUNT], *hash remove* KEY FIELD...
	Replicated hashes. *put* prints 1 for a new field, otherwise 0. *get* with one FIELD writes its value.
	With several, or with none for all fields, it writes lines of field, tab and value. *add* is
	*counter add* for a field.

*bucket set* BUCKET, *bucket show* BUCKET
	Changes or shows a bucket's properties: the conflict rule, the default consistency levels, the
	default time to live, and whether quorums are strict (*--strict*).

	*--default* instead of BUCKET selects the cluster defaults, which apply to every bucket without its
	own properties. The first change to a bucket copies the defaults, and later changes to the defaults
	do not affect it. *show* reports which applies as _source_.

	*--reset* returns a bucket to the cluster defaults, or the defaults to those of a new cluster. Typed buckets
	ignore *--conflict*.

	The rate quota counts requests for keys, Redis commands, and DynamoDB items or pages. It slows *load* and
	*bucket drop*, but not backups, shard scans, listings, feeds or reads of DynamoDB indexes. A Redis block
	is refused as a whole, and a refused WATCH makes its EXEC fail.

	The size quota counts what *bucket list* shows, and expired values that are still stored. A full bucket
	accepts a put only if it has a condition or context and replaces a value at least as large. A full
	Redis database refuses blocks with scripts, and writes of several keys or fields.

*bucket list* [PREFIX]
	Lists the buckets that have keys, with the number of keys and the size of one replica of their keys
	and values. The nodes count in the background. If they have not finished after *--wait* (2s), the
	numbers are estimates and are marked with _~_. They are also estimates while a member is down or has corrupt
	records. Estimates can omit small buckets. A hash or set counts as one key. Requires read permission for all buckets.

	*-l*, *--properties* adds each bucket's conflict rule, levels, strictness, TTL and quotas, and includes the empty
	buckets that have properties. A _-_ stands for the default level, or for none. Typed buckets have no conflict rule, so
	a terminal shows none.

*bucket drop* BUCKET
	Deletes all keys of a bucket, and keeps its properties and grants. It asks for the bucket's name as
	confirmation, unless *--yes* is given. The command is not atomic: keys that are written meanwhile may
	remain. If it is interrupted or fails, repeat it to continue. It needs read and write permission.
	Delete a DynamoDB table with _DeleteTable_ instead.

*cluster init*
	Forms a cluster, once, from the nodes in the gossip pool. There must be exactly *--nodes* of them.
	The command waits up to three seconds, or *--timeout*, for them to connect.
	With *--if-absent*, an existing cluster is shown and is no error, whatever its size, and an existing
	*--admin* user keeps its password. *quorate-node*(1) can also form a cluster unattended.

*cluster status*
	Shows the members with their shards, keys, bytes and problems. All members are queried in parallel
	and have one second (*--timeout*) to answer. The exit code is 3 if a member is unhealthy. The first
	line is the verdict: _healthy_, _catching up_ or _degraded_, with the members concerned. It names faults as
	*quorate-members*(1) does, and warns 30 days before the certificate of a node or of the caller expires. A member whose peer links are
	down is shown as _cut off_. Like *keys*, *dump* and *verify*, the command needs only one reachable
	endpoint, which relays its requests to the other members.

	The table omits a node that is not in the topology, has no link, and has been gone for 30 seconds. Every member
	keeps its row, including one that was removed with *--dead* and is still on the member list.

	A terminal also shows each node's free disk space and release. It omits the zones if there are none, the
	epochs if they are all current, and the bytes if the table does not fit. In JSON, the two additions are _disk_free_bytes_ and _build_.

	Labelled lines follow the table, and members in the same state share a line.
	_region_ gives a region's replicas, and its round-trip time and lag to each other region. _loss_ says what
	its loss would stop. In JSON, these are _regions_.

	_link_ says which members cannot reach which, and why.

	_config_ names a zone, host or weight that a member was started with but that is not in effect, and
	the plan steps that apply it.

	_disk_ names a member whose disk is hung or very slow.

	_repair_ shows a member that lacks writes or holds writes for other members: for how long, how many,
	and the state of anti-entropy. _backlog_ counts the writes that some owner lacks.

	_waits_ shows a member whose new replicas serve no reads yet, for example after its disk was wiped,
	because another owner is down. The remaining owners serve those reads. Bring the other owner back.
	If its disk is also lost, start it on an empty directory with *--replace*.

	_clock_ shows a member whose wall clock is at least five seconds from the cluster median. Expiry and
	write ordering use the median, so this is harmless, but the clock should be corrected.

	_moves_, with *--moves*, shows the replicas that are moving: their source and destination, what they
	are waiting for, and what to do if they are stuck.

	_partners_ appears if the cluster limits them. In JSON, _partners_ is the most that a node has once
	the moves have finished, and _partners_limit_ is the limit.

	_staged_ lists the steps of a plan that has not been committed. In JSON, it is null if the plan cannot be read.

*cluster finalize*
	Confirms that the topology has the current storage format, and otherwise raises it, which needs a majority of the members.
	The nodes do that by themselves, so an upgrade does not need this command. In JSON, *cluster status* reports the _format_, and _finalized_ is true from format 6 on.

*cluster can-stop* [NODE...] [*--zone*=ZONE]... [*--wait*=TIME]
	Exits with 0 if every shard keeps a majority of healthy, caught-up replicas without these nodes.
	Otherwise it prints the reasons and exits with 3. A replica is caught up if it has every write that
	any reachable member had a few seconds ago. *--wait* keeps trying for that long. The command reserves
	nothing, and needs read permission for all buckets. An unreliable network causes only a warning, as long
	as the node's links are up and it has caught up. So does a node that has failed repeatedly in the last five minutes.

*cluster accept-loss* [*--confirm*=ID]
	Lists the lost shards, of which no member has had a complete replica for ten seconds. It also names the buckets whose
	properties may be lost and the members whose old disks it would write off, prints an ID, and changes nothing. *--confirm* makes those shards work again with the writes that running
	nodes still have. It then waits until no replica moves and the nodes have removed the removed members a second time. They also start a clock compaction.
	Finally it prints the command that restores the shards. It fails with 3
	after a minute without progress, and can be repeated. An ID is refused with 7 once a member has restarted or was removed.

	Until the confirmation, the owners keep a lost shard's new writes in their dot logs. Once such a log has reached *sync-log-max*, its node
	refuses those writes, and hinted writes of other shards too. The error is _OVERLOADED_. It names the lost shard if that node knows of the loss,
	and can otherwise wrongly blame the disk or the owners. If the node was only a write's fallback node, the client gets _TIMEOUT_ without that cause.

	Both forms need admin permission for all buckets. They fail with 3 while a member that is not removed is down or has a stalled
	disk, and with 7 while a removed member still answers.

*cluster plan* STEP [*--dry-run*]
	Changes the membership and the assignment of shards. Steps are staged one at a time, are visible to
	all clients, and are committed together. Each step prints the effect of the whole plan: the replicas
	that move, their approximate size, and each member's replica count before and after. It also prints
	the plan's ID, and the moves that are _blocked_ by a member that is down. A second removal says which writes it gives up. *--dry-run* stages nothing.

	*join* NAME...: add nodes that were started with *--join*.++
*leave* NAME...: move a node's replicas to the others. It can be stopped once *cluster status* marks it _not in the topology_.++
*replace* NAME BY: give a node's replicas and weight to the node BY.++
*remove* NAME *--dead*: remove a permanently lost node. Writes that only it had are lost.++
*weight* NAME NUMBER: set a node's share. The default is 100, and 0 owns nothing.++
*label* NAME [*--region* REGION] [*--zone* ZONE] [*--host* HOST]: set a node's region, zone and host.++
*copies* REGION=NUMBER,...: set the replicas in each region. The first region is home.++
*copies* NUMBER: set the replication factor, 1 to 7. Each shard gains or loses one replica at a time.++
*balance*: measure the load, and stage few moves that lower the peak, or nothing if the gain is within the noise.
	It waits until the sample covers 10 seconds.++
*move* SHARD FROM TO: move one replica, and pin it to the member TO.++
*unpin* SHARD|all: undo *move* and *balance*.++
*partners* NUMBER: let each node share shards with at most this many others of its region (copysets).
	The range is 2 x (replicas - 1) to 64, and 0 removes the limit.++
*align*: once all nodes run equally many processes, let each process replicate only with those of its number.
	Most replicas move. A step that adds or names single processes of a member does this too.++
*double*: double the number of shards. No data moves until a later step spreads them.++
*fold*: compact the clocks, which removes retired actors from clocks and causal contexts once every member is up.++
*show*: show the staged steps, what will move, and the estimated duration.++
*commit* [*--plan* ID] [*--wait*]: apply the plan, which a majority of the members must accept. Rebalancing then runs in
	the background while the cluster serves requests. *--wait* shows progress until it ends. Interrupting
	the command does not stop rebalancing, and *show --wait* resumes waiting. *--plan* refuses any other
	plan. Without it, a commit on a terminal asks before it lowers the replication factor.++
*commit --inline* 'STEP;STEP' [*--dry-run*]: apply these steps, each with one node, instead of the staged steps, which stay staged.
	This works even if the staged plan has lost its replicas. It needs a majority of the members.
	*--dry-run* previews the steps, and prints an ID for *--plan*. A line break also ends a step. Outside double
	quotes, tabs and CR count as blanks.++
*abort*: discard the staged steps. If nothing is staged, cancel the unfinished moves, except those from a
	dead owner. If those belong to a *copies* step, nothing is cancelled.

	*commit --wait* and *show --wait* exit with 7 if an abort or a later plan undoes a join, leave, replacement or
	*copies* that was pending when they began. A superseded weight, move or balance gets a warning. A wait that begins after
	the abort cannot know of the change, and *show --wait* takes a member's first replicas for a join. With *abort*, *--wait* only waits until no replica moves.

	*balance* is refused while a member is down, steps are staged or replicas are moving. It never undoes a
	*move*. *replace* works only within a region, and *label --region* only on a member that owns nothing.
	A member whose region has no replicas still votes.

*verify* [*--shard*=NUMBER] [*--wait*=TIME] [*--keys*=COUNT]
	Queries every member and reports the shards whose replicas differ. For each replica it shows the
	shard clock (_SEEN_: writes and deletes seen; _LACKS_: those that only other replicas have seen) and
	the digest. It also lists up to *--keys* differing keys per shard (default 10), with the dots of
	their values.

	Replicas differ briefly during writes, so the command retries until each shard has been equal once or
	*--wait* (default 2 seconds) has passed. A shard whose clocks were never equal is _behind_, or
	_caught up, but too busy to compare_; neither passes. Unconfirmed writes are those that a replica does not
	yet know to be on every owner; an idle cluster has none. The exit code is 3 if replicas differ, are
	incomplete, have corrupt keys (in a pipe, _DAMAGED_) or are unreachable, or if a fallback node (_stand-in_) still holds
	writes for hinted handoff.

*cluster export*
	Prints the topology, the staged plan, the round-trip times and the load of the last 10 to 20 seconds as
	JSON, for *quorate-sim forecast*. It needs read permission for all buckets. The exit code is 3 if a
	member did not report.

*members*
	Asks an endpoint for its gossip address, and runs *quorate-members*(1) there. It has that program's output,
	exit codes and options, except *--key*.

*top*
	Shows the busiest keys, shards, buckets, clients and members of the last 10 to 20 seconds, and says
	whether a balance or more shards would help. On a terminal it refreshes every two seconds, unless
	*--once* is given. *--limit* sets the rows of each list. It needs read permission for all buckets. The
	exit code is 3 if a member did not report.

*slow*
	Shows the latest requests that took at least a node's *slow-threshold*, with their key and client, and
	the milliseconds that they waited in the queue, for the disk and for the slowest replica. *--limit*
	sets their number (20). It needs read permission for all buckets. *--reset* empties the logs instead,
	and needs admin permission. The exit code is 3 if a member did not report.

*compact*
	Reclaims disk space. A node also does so by itself, after a load or large
	deletes. Each endpoint in turn compacts its data file while it keeps serving, and the command
	prints the size before and after and the duration.

	Compaction needs free space for a second copy of the data, a log segment and 32 MiB. An automatic
	one after a load needs four memtables and 128 MiB beside the copy. Compaction is optional, because new writes reuse
	the space that deletes freed. Later writes grow the file again by about the size of a checkpoint:
	some 100 MiB by default, and less for a small file.

	If space runs out, the exit code is 3 and
	nothing has changed. If a node stops responding, the remaining endpoints
	are skipped. Interrupting the command does not interrupt the node.

*secrets* DIR [NODE=HOST[,HOST...]]... [*admin*]
	Creates the secrets of a cluster. DIR/NODE is for the *secrets* setting of that node, and its
	certificate names the HOSTs. DIR/admin is for *--secrets*. DIR/ca has the CA and the originals of the
	keys and of the admin's first password; keep it off the nodes, which get only its hash. A later run issues a new certificate
	for each argument, and copies the originals to all directories again. *--days* is the validity
	(default 365). The CA is valid for ten years, and no certificate outlasts it. NODE alone renews a
	certificate with the same hosts. A renewal that drops a host warns.

*secrets* *--shared*=CA-DIR [*--renew*] DIR HOST...
	Creates one directory for all nodes and the admin, with one certificate for all HOSTs. The password goes to CA-DIR. Existing files
	are kept, with a warning if they are expired or outdated, or if the CA is missing. *--renew* replaces each
	certificate atomically. If it cannot issue both, it replaces neither.
	The container image also has this command as *quorate-secrets* DIR CA-DIR HOST...

*cert init*, *cert node* NAME HOST..., *cert client* NAME
	Creates TLS certificates. *init* creates a CA, once. Distribute _ca.crt_ to all nodes and clients,
	and protect _ca.key_, which can issue certificates. *node* writes a node's certificate and private key
	to _NAME.pem_; give every name and address at which the node is reached as a HOST. *client* does the
	same for a person or a program, and nodes never accept such a certificate from a peer. Repeat a
	command to renew a certificate. *--dir* is the directory of the files (default: the current one), and
	*--days* is the validity (default 365, or 3650 for a CA).

*cert revoke* FILE
	Adds the certificate in FILE to the revocation list _ca.crl_. Copy the list to the *tls-crl* file
	of every node and send SIGHUP. The lists of other CAs in _ca.crl_ are kept.

*user list*, *user add* NAME, *user password* NAME, *user remove* NAME
	Lists and changes users. A new password is read from a prompt or from the first line of standard
	input. With *--no-password*, the user authenticates only with a certificate or an API key. Every user may
	change their own password. A change that grants access or sets a password needs a majority of the members.

*user grant* NAME RIGHTS BUCKET, *user revoke* NAME RIGHTS BUCKET
	Grants or revokes permissions. RIGHTS is _read_, _write_ or _admin_, or several separated by commas.
	*--all* instead of BUCKET means all buckets, and *--prefix* TEXT limits the grant to keys with that
	prefix. An admin of a bucket may also change its properties. An admin of all buckets may also manage
	users and members. An empty BUCKET or TEXT is an error. The permission _backup_, with *--all*, allows
	reading all data and users, but no write. A scan needs _read_ on the whole bucket, and *dump* on all
	buckets. A write whose reply reveals a value also needs _read_. *compact*, *slow --reset* and the
	bucket defaults need an admin of all buckets.

*user key* NAME, *user keys*, *user remove-key* NAME ID
	Manages access keys for programs. *key* creates one for a user and shows it only once: an ID and a
	secret with which DynamoDB clients sign requests, and a bearer token for HTTP. *keys* lists the IDs.
	A key survives a password change, and is deleted with its user.

*access on*, *access off*
	Turns authentication and permission checks on or off. Logins also work while access control is off,
	so configure the clients' credentials before turning it on. That needs an admin of all buckets,
	and every member must be up. While it is off, a node that listens beyond loopback starts only with *insecure*.

*access check*
	Lists every unauthenticated port, plaintext password path, missing key, unusable certificate,
	weak password hash and working password in a node's files, each with its fix. Exits with 7 if there is a finding, or if a member cannot be
	checked. With access on, it needs an admin. In JSON, each finding has a stable name.

*access seal*, *access seal-only*, *access unseal*
	*seal* signs causal contexts so that clients cannot forge them, *seal-only* also rejects unsigned
	contexts, and *unseal* stops signing. Take one step at a time in either direction, and wait between
	steps until clients no longer hold older contexts. *seal* and *seal-only* require access control to be
	on, and every member to be up with the same *cluster-key*.

*bench* WORKLOAD
	Measures the cluster's throughput and latency. See *BENCHMARKING*.

*shell*
	Runs commands at a prompt. See *SHELL*.

*demo* [*--nodes*=COUNT] [*--keep*=DIR]
	Starts a local cluster to experiment with. See *DEMO CLUSTER*.

*ping*
	Pings each endpoint and prints the round-trip time.

# OPTIONS

An option may be abbreviated to any unique prefix. This prints a warning on standard error, and scripts
should use full names. If a setting such as *--timeout* is repeated, the last value wins. An option that
selects something, such as *--bucket*, refuses a second value. A TIME needs a unit, and so does a SIZE below 65536.
The following options apply to all commands and may come before or after the command.

*-e*, *--endpoint*=HOST:PORT
	A node to connect to. Repeat the option or separate several nodes with commas. Any node forwards
	requests to the owners of the key. The default port is 7400, and _:7410_ means 127.0.0.1:7410. If the
	endpoints belong to different clusters, the command fails and names both.

*-f*, *--format*=FORMAT
	_text_ (a table), _json_ (one object per line), _raw_ (the value for *get*; the causal context for *put*, *del* and
	*expire*), _tsv_ (*get*, *dump*, *load*, *keys*) or _csv_ (*get*, *bench*, *load*). A format that the
	command does not support is an error.

*--timeout*=TIME
	The timeout for each request, such as _250ms_, _10s_ or _1m_, and at most a minute. The default is 2
	seconds, 6 with a login, or 15 for *cluster init*.

*--secrets*=DIR
	Use TLS with the _ca.crt_ in DIR, and log in with its _admin.pem_ if it has one.

*--tls*, *--tls-ca*=FILE, *--tls-cert*=FILE, *--tls-key*=FILE
	Use TLS. A node's certificate must match the endpoint's host and be issued by *--tls-ca*, or by a CA
	that the system trusts if that option is absent. *--tls-cert* is the client certificate, and
	*--tls-key* its private key if that is in a separate file. Each of these three implies *--tls*.

*--user*=NAME, *--password-file*=FILE
	Log in as this user. The password is the first line of FILE, or is read from a prompt. A client
	certificate authenticates the user that it names.

*--no-color*
	Disable colour.

The following options apply to keys. LEVEL is a number of replicas, _one_, _quorum_ (a majority), _all_,
_local_ (a majority in one region; see *--region*) or, for writes, _each_ (a majority in every region).
The output shows the number that it resolved to. With _local_, *--pr* and *--pw* count the region's owners.
In a cluster without regions, _local_ means _quorum_.

*-r*, *--r*=LEVEL; *-w*, *--w*=LEVEL
	The replicas that must answer a read, and the replicas that must have a write on stable storage
	before it is acknowledged. The default is the bucket's level, or quorum.

*--pr*=LEVEL, *--pw*=LEVEL
	How many of those replicas must be owners of the key rather than fallback nodes. _0_ is allowed.

*--region*=NAME
	Send requests for keys only to nodes of this region, so that _local_ always means the same replicas.
	The default is *QUORATE_REGION*.

*-c*, *--consistency*=LEVEL
	Sets both *--r* and *--w*.

*--strict*
	Use a strict quorum of owners only. By default the quorum is sloppy: a fallback node replaces each
	owner that is down or slow, and counts for *--r* and *--w* but never for *--pr* and *--pw*. If no owner
	is reachable, the node that received the request coordinates it.

*-b*, *--bucket*=NAME
	The bucket, by default _default_. *dump* exports only this bucket, and *load* writes all records to it.

*--context*=TOKEN
	The causal context; see *put*. It is valid only for its own key. For _last_, see *SHELL*.

*--if-absent*, *--if-present*, *--if*=TOKEN
	Conditions for *put*. *del* also accepts *--if*. These options and *--context* are mutually exclusive.

*--latest*
	Makes *get* reflect every conditional write that was acknowledged before it.

*--collapse*
	Makes *get* show siblings as one value if they are all equal, as after a repeated *put*. The causal
	context still covers all of them.

*--blind*=HOW
	What a write without a causal context does. _siblings_ keeps the existing values beside the new one, and
	_overwrite_ replaces all values that the coordinator has seen.

*--ttl*=TIME
	The value expires after this time, such as _500ms_, _90s_, _5m_, _12h_ or _7d_.
	*expire* also accepts _never_.

*--literal*
	Take VALUE literally.

*--explain*
	Show which replicas were queried, when each answered and with which versions, and the reason for the
	outcome.

Options of single commands:

*bucket set*
	*--default* (also for *bucket show*), *--conflict*=siblings|lww, *--r*, *--w*, *--pr*, *--pw*, *--ttl*
	(_none_ for no expiry), *--strict*=yes|no (_yes_ applies *--strict* to every request), *--reset*.
	*--max-rate* (requests a second) and *--max-bytes* set approximate quotas for the whole cluster;
	_none_ removes one.

*cluster init*
	*--nodes*, *--shards* (a power of two, default 256), *--replicas* (default 3, or a count for each
	region, such as _eu=3,us=3,ap=1_), *--partners* (see *cluster plan*), *--if-absent*.

*load*
	*--continue-on-error*, *--window* (records in flight; default 64, or 1024 for a large file and an empty bucket), *--key*, *--value*, *--header*=yes|no,
	*--separator* (see *FILES*), *--if-absent*, *--prefix*, *--dry-run*, *--partial*,
	*--from-redis*, *--table*.

*dump*
	*--no-marks*.

# FILES

*load* detects the format from the first non-blank line. Lines are numbered from 1. Blank lines and
Windows line endings are accepted. A file that has two readings is refused before the first write. Of a pipe,
*load* checks the first 4 MiB, or what arrives without a pause, and stops at a later such line.
It cannot recognize swapped columns, a row of totals, or a heading that looks like a record, and stores them.

JSON lines
	One object per line, as *dump* writes them, with _key_, _value_ and optionally _bucket_ and _expires_ms_
	(milliseconds since 1970). A value that is not a string is stored as its JSON text. Instead of _key_
	and _value_, a set member has _set_ and _member_, and a hash field has _hash_, _field_ and _value_.
	*--key* and *--value* select other JSON members, and need *--bucket* if there is a member _bucket_.
	A member such as _ttl_ is refused without _expires_ms_ or *--ttl*. With *--key* alone, whole objects are stored if the first has no _value_.
	The key may be a MongoDB _$oid_.

Key, tab, value
	A line with a backslash or a quoted field needs an option. With *--format tsv*, as for a dump,
	_\\t_, _\\n_, _\\r_ and _\\\\_ stand for a tab, a line feed, a carriage return and a backslash, and all
	other bytes for themselves. *--separator tab* reads a spreadsheet's file as a table.

	Without *--format tsv*, *--header* must decide about a first line that has only words, or that differs from the
	next 100 in its use of digits or spaces. A third column is an error. A last line without a line feed is loaded with
	a warning, because the file may be truncated.

Tables
	A file is read as CSV if its name says so, or with *--format csv*, *--key*, *--value*, *--separator* or
	*--header yes*. Fields are separated by commas, semicolons, tabs or vertical bars, and may be quoted. If
	the first line leaves the separator in doubt, *--separator* is required. With two columns, the first
	is the key. With more, select the columns by name or number with *--key* and *--value*. If a
	column is named 2, _position=2_ selects the second one:

		quorate load --key id --value city cities.csv

	The first line is a record if one of its fields is empty or begins like a number, and the next rows are like it. It is a heading if
	*--key* or *--value* names one of its fields, if it has the usual names (_key_, _id_ or _name_, and
	_value_, _val_ or _data_), or if the keys in the next 100 rows are all numbers. One such row is enough
	if the key column has a usual name. Otherwise *load* stops with exit code 2 and asks for *--header*.

	Titles above a heading are skipped. A title with an empty column, such as _Report,_, could also be a
	record or the heading. Unless the key column has a usual name, *load* then asks you to name the columns
	with *--key* and *--value*.

Except with *--table*, compressed files, UTF-16 and other encodings are refused, with a command that converts them. Redis RDB
files and other binary files are refused too. Files of passwords, keys and cursors may be UTF-8, or UTF-16 with
a byte order mark, and have any line ending.

# BACKUPS

Contents
	A backup has the newest 128 siblings of a key, and the total of a counter. Restored values get new
	timestamps and contexts. No point is added during a full copy, which fails if *feed-max* cannot hold
	the writes meanwhile. Unless API secrets are encrypted, only an admin can back them up.
	A backup has no topology or transaction tokens. *--follow* adds a point only every minute while nothing
	changes, waits out an unavailable cluster, and adds a last point on SIGTERM. A point that is listed with
	_tables changing_ can have part of a transaction, and indexes that lag.

Verification
	A corrupt file spoils the points from there to the next full copy. Files that are missing at the end
	cannot be detected, so check the newest point's time. *--against-cluster* counts keys as _equal_,
	_changed_ since the point, _different_ (exit code 8; run *backup --full*) or _undecided_ (exit code 7;
	back up and verify again). Users are not compared.

Times
	Times come from the nodes' clocks, so subtract their skew from *--at*. Retention periods are in UTC,
	and weeks begin on Monday. As ages, _mo_ is 31 days and _y_ 366.

Pruning
	*prune* needs no cluster, and can run during a backup. It removes files only after it has read back the
	next kept point, and never while the newest full copy or its changes are corrupt. Like *restore*, it needs
	*TMPDIR* space for the uncompressed point plus 40 bytes per record, and 50 MiB of memory plus 0.05% of that.

S3
	*AWS_ENDPOINT_URL_S3* selects another server, and rclone's own variables set other options. S3 has no lock,
	so run one *backup* and one *prune* for a prefix, and repeat an interrupted *prune*. Use an
	*--interval* of at least a minute, because each run reads the end of every file since the last full copy.
	An AWS profile or the machine's role also gives credentials, and server-side encryption needs no setting.
	If no file can be read, *backup* requires *--full*. Files in Glacier must be retrieved first. EKS Pod Identity needs
	a newer rclone than Debian 12 has, such as 1.73.

Encryption
	The key file has up to eight keys, one per line, of which the first encrypts. To change the key, add a
	first line, run *backup --full*, and remove the old line once its files are pruned. File names,
	sizes and the data in *TMPDIR* are not encrypted. A backup is encrypted entirely or not at all, and a
	wrong or missing key gives exit code 7.

Existing data
	A restore keeps existing bucket properties and passwords, and lowers levels that the target cannot
	meet. Without *--shards*, it keeps an existing set or hash whole. With *--overwrite*, it removes the newer members.
	It leaves a key of another type alone. A table keeps its current definition, which must not change
	during the restore. A table that was created again needs *--to*. A restore of one bucket sets its
	properties only if it is empty. A user who has another password in the target gets no grants or keys.
	Expired values are skipped.

Lost shards
	Entries that *--shards* adds to an existing key share its current deadline. An existing DynamoDB item is kept whole.
	Standard error names the keys below, and they do not change the exit code. With *--format json*, the array _not_restored_ lists
	them instead, with _reason_, _bucket_, _key_, _saved_ and, where they apply, _field_ and _current_. Bytes that are not
	UTF-8 are in base64, as a member such as _key_encoding_ then says. *--dry-run* gives the same list.

	_counter_: a counter or hash field has only increments, so it has probably restarted, or may have survived
	if it exceeds its saved total. That total is not added.
	The counter stays on the list after you have added it. A counter that survived and was incremented since the point looks the same,
	as in a listed shard that was not lost.

	_number_: a client has overwritten a saved number or score, or has changed the key's type. A float increment counts as an overwrite,
	so it is not named if it has reached exactly the saved total. Numbers in an existing DynamoDB item are not named either.

	_deadline_: a hash or set had the deadline _saved_, and has none now.

	_earlier_: a hash or set now expires before the deadline _saved_, which is _never_ if it had none. Its restored entries expire with it.
	In JSON, these keys are in the array _expire_earlier_ instead.

	_expired_: a hash or set exists, but saved entries of it have expired and are not restored.

Incomplete restores
	*cluster status* reports one until it succeeds. To accept it, run *bucket set '$table.$restore' --reset*.

# BENCHMARKING

*quorate bench* writes and reads the keys _user000000000000_ and up in the bucket _bench_ (*--bucket*). It
accepts the request options *--r*, *--w*, *--pr*, *--pw*, *-c*, *--strict*, *--timeout* and *--blind* (plain
writes overwrite by default). *--format* is _text_, _json_ or _csv_; CSV has a heading, one row per type of
operation and one for the total.

WORKLOAD, also accepted as *--workload*=WORKLOAD, is _read_, _write_, _mixed=_PERCENT of reads, or a YCSB
workload: _a_ (half reads, half writes), _b_ (95% reads), _c_ (only reads), _d_ (95% reads of the latest keys,
5% inserts) or _f_ (half reads, half read-modify-writes). A read-modify-write is a get followed by a put with
its causal context. Both count as operations, and their combined latency is shown as _rmw_. Workload _e_ needs range
scans and is not supported.

*--keys*=COUNT, *--value-size*=BYTES|MIN-MAX
	The default is 100000 keys with values of 100 bytes. With a range, each key has a fixed size within it.
	The bytes are random, and do not compress.

*--values-from*=FILE
	Give each key one line of a text file as its value, for example a JSON document. This overrides *--value-size*.

*--distribution*=NAME, *--theta*=NUMBER, *--hot-operations*=SHARE, *--hot-keys*=SHARE, *--seed*=NUMBER
	The key distribution: _uniform_, _zipf_, _zipf-scrambled_, _latest_ or _hotspot_. The default is
	_zipf-scrambled_ for _a_, _b_, _c_ and _f_, _latest_ for _d_, and otherwise _uniform_. The same seed gives
	the same operations.

*--load*, *--load-only*
	Write every key before measuring, or instead of measuring. Loading, like a run with *--operations*,
	ends with exit code 4 if nothing has succeeded for a minute.

*--conditional*
	Use conditional writes and *--latest* reads. The condition is that the key has a value or, for
	workload _f_, that it is unchanged since it was read. Use *--load* the first time.

*--connections*=COUNT, *--depth*=COUNT, *--threads*=COUNT
	The default is 64 connections in total, one request in flight on each, and one thread.

*--spread*=owner|any|first
	_owner_ sends each request to an owner of its key in rotation, _any_ to all nodes in rotation, and
	_first_ to the first endpoint. An operation waits if its owners have no free slot, which preserves the
	key distribution.

*--rate*=COUNT, *--arrivals*=poisson|uniform
	Run an open loop that schedules COUNT requests per second, with Poisson or evenly spaced arrivals,
	regardless of responses. Latency is measured from the scheduled start, even if a request has to wait
	for a slot, which avoids coordinated omission. The report also shows how far the run fell behind
	schedule, how many requests were never sent, and the latency from the actual send. Without *--rate*,
	the loop is closed: each response triggers the next request, and latency is measured from the send.

*--warm-up*=SECONDS, *--duration*=SECONDS, *--operations*=COUNT
	By default, measure for 10 seconds after a warm-up of one second. *--operations* measures a fixed
	number of operations instead. Times may have a unit, such as _500ms_ or _5m_.

*--check*
	Validate every value that is read, using the key, sequence number and checksum that it carries, and
	detect stale reads. A read is stale if it misses a write of this run that was acknowledged before the
	read began. A wrong value causes exit code 8. So does a stale read if R + W > N and no fallback node
	can have answered (*--strict*, *--pr* and *--pw*, or every node is an owner); otherwise stale reads are
	only counted. No other client may write to the bucket during the run.

*--watch*=PID,...
	Report the CPU time, context switches and memory that these local processes used during the
	measurement, in total and per operation.

*--floor*=echo|fanout|fanout-log
	Measure built-in baseline servers instead of a cluster, with the same client and frame sizes. _echo_ is
	one server that replies at once. _fanout_ is three servers that replicate and reply when two have the
	request. _fanout-log_ also makes it durable. The difference from a cluster is quorate's own overhead.

*--protocol*=redis, *--wait*=COUNT, *--fsync*, *--wait-first*
	Measure a RESP server with GET and SET. With *--wait*, each SET is followed by a WAIT for COUNT
	replicas, and the two count as one operation. With *--fsync*, one WAITAOF follows each pipeline
	instead, so writes are on disk at the primary and at COUNT replicas. *--wait-first* sends one WAIT
	before that WAITAOF, which can otherwise stall until a replica's next periodic report.

*--histogram*=FILE
	Write the latency distribution in the format of HdrHistogram's plotter.

Latencies are in microseconds, with a precision of 0.4%. If interrupted, the benchmark reports its results so
far and exits with 130. If a node goes down, the errors are counted by code and the benchmark reconnects.

# JSON

A key that is not UTF-8 is given in base64, which _key_encoding_ indicates. So do _bucket_encoding_ and
_field_encoding_ for buckets and fields.

*get*
	_bucket_, _key_, _found_, _values_ (each with _value_, _encoding_ utf8 or base64, _stamp_ms_, _dot_,
	_expires_ms_ or null), _context_, _replies_, _r_, _unanimous_. *--explain* adds _explain_, with _shard_,
	_epoch_, _coordinator_, _replicas_ (each with _node_, _role_, _asked_, _answered_us_, _dots_, _outcome_,
	_repaired_) and _trace_.

*put*, *del*, *expire*
	_bucket_, _key_, _dot_, _context_, _acks_, _w_. *expire* adds _found_ and _expires_ms_ (null for never).

*counter add*, *hash add*
	_bucket_, _key_, _number_, _acks_, _w_.

*set add*, *hash put*, *set remove*, *hash remove*
	_bucket_, _key_, and _added_ or _removed_.

*bucket set*, *bucket show*
	_bucket_ (absent with *--default*), _conflict_, _r_, _w_, _pr_, _pw_, _ttl_ms_ or null, _strict_, and _source_
	(bucket for its own properties, cluster for the defaults, or unknown if the node does not report it).

*bucket list*
	One object per bucket: _bucket_, _keys_, _bytes_, _approximate_. *--properties* adds the members of *bucket show*.

*bucket drop*
	_bucket_, _deleted_.

*top*
	_window_ms_, _requests_, _reads_per_s_, _writes_per_s_, the lists _keys_, _shards_, _buckets_, _clients_
	and _members_, _advice_, _advice_text_, and _shard_rates_ (reads and writes per second of every shard).
	Keys have _bucket_, _key_, _shard_ and _owners_, and clients have _api_, _host_ and _user_, each with
	the two rates. Members have _name_, _received_per_s_, _owned_per_s_ and _error_. The advice is idle, balanced, key,
	balance, double or uneven. Totals and shards are exact, and other rates can be slightly low.
	A Redis or DynamoDB call counts once for each of its requests to the store, towards its key or partition
	key. Requests that are refused for lack of permission or capacity do not count.

*slow*
	One object per request: _node_, _id_, _at_ms_, _method_, _bucket_, _key_, _error_, _api_, _host_, _port_,
	_user_, _forwarded_by_, _total_us_, _cause_, _coordinator_, _queue_us_, _disk_us_, _replica_,
	_replica_us_, _replica_answered_. Each node keeps 128 entries, and omits reads that its own replica
	answers at once. After 32 entries in a second, it adds only requests that took twice as long as their slowest.

*watch*
	_event_, and for a key _bucket_, _key_ and _hash_ (0 to 65535). A put adds _values_, _context_ and perhaps
	_later_. Typed buckets add _type_ (string, hash, set or zset) and _field_. A reset or sweep has the inclusive
	range _first_ to _last_, and a reset has a _reason_. A reset can repeat, or end in several sweeps. A mark
	has _time_ms_, and a cursor has _cursor_ in URL-safe base64. In a last-write-wins bucket, a put has only
	the winner. A counter's value is its total, and that of a sorted set's member is its score. A Redis EXPIRE
	sends all members again, and expired members later get a delete.

*dump*
	The fields under *FILES*; a sorted set has _zset_, _member_ and the score as _value_. _dump_begin_ has
	_version_, _cluster_ and _users_omitted_, and _dump_end_ has _lines_ and _complete_. Lines may be sorted and dumps
	concatenated. A failed dump can leave an empty file, which loads without an error.

*backup*
	_point_, _time_, _time_ms_, _complete_ms_, _records_, _bytes_, _atomic_, _whole_commits_.

*compact*
	One object per node: _address_, _state_ (done or failed), _error_ (a code, or empty), _message_,
	_bytes_before_, _bytes_after_, _elapsed_ms_.

*cluster plan*
	_plan_ (the ID), _blocked_ and perhaps _gives_up_ (sentences), _epoch_, _steps_, _copies_ and _bytes_ (the replicas that move and their size), _seconds_ (at the default
	repair rate), _shared_hosts_ and _shared_zones_ (shards with two replicas on one host or in one zone),
	_replicas_ and _replicas_after_ (the replication factor), _members_ (each with _id_, _name_, _zone_, _host_,
	_role_, _weight_, _copies_, _copies_after_) and _moves_ (each with _shard_, _from_, _to_).

*cluster can-stop*
	_can_stop_, _short_shards_ and _reasons_ (sentences).

*cluster accept-loss*
	_lost_shards_ (a list such as 3,8-11), _shards_lost_ (their number), _id_ (if there are any), _accepted_, _continued_ (an earlier run
	recovered further shards), _writes_at_risk_ (0 unless a member runs 1.2), _written_off_ (member names), _buckets_ (each with _bucket_), _buckets_approximate_ (small buckets may be missing),
	_defaults_ and _tables_ (whether the default properties and the DynamoDB table definitions are lost), and _steps_ (each with _text_ and _command_).

*cluster status --moves*
	Adds _moves_, each with _from_ (empty for added replicas), _to_ (empty for removed replicas), _copies_,
	_stuck_ (true if the move needs an operator) and _text_.

*bench*
	The parameters of the run, _elapsed_us_, _operations_, _rate_, _failed_, _errors_ by code, _missing_ (reads
	of absent keys), and _latency_ by type of operation and for _all_ (each with _operations_, _rate_, _mean_us_,
	_p50_us_, _p90_us_, _p99_us_, _p99_9_us_, _p99_99_us_, _max_us_). *--rate* adds _schedule_ and _service_, and
	*--check* adds _check_. _watched_, _watched_together_ and _client_ (the benchmark itself) give resource use,
	where _us_each_ is the CPU time per operation. _seconds_ describes the operations that ended in each
	second (_operations_, _failed_, _max_us_, _p99_us_).

# SHELL

*quorate shell* accepts every *quorate* command without the program name. Its connection options apply to all
of them, and it asks for a password once, which also serves a command with its own *-e*. While no endpoint answers, commands go to other members of the same cluster,
except for *ping*, *compact*, *bench* and *get --latest*. Tab completes commands, options and buckets. Ctrl-C interrupts the
running command.

Nothing is expanded, and there are no pipes or redirections. A line is one command of up to 64 words, each below 128 KiB, which spaces
or tabs separate.

- Single quotes keep everything between them. Use them for JSON and Windows paths. To include a single quote, write '\\''.
- In double quotes, a backslash before a letter or digit of any alphabet stays, so "\\n" is two characters.
  Outside quotes, it is refused. Before any other character, it stands for that character. It cannot end a line.
- A word that begins with {, [, "{ or "[ is refused if it would lose a double quote inside its brackets.
- _#_ at the start of a word begins a comment. After a command, one without a space, such as #general, is refused.
- An unquoted ; or && in a word, a <, > or | at its start, or a lone & is refused. Backslash commands are exempt.
- Quotes inside a word, as in O'Brien D'Arcy, are refused, except as in --option="a b", {tag}:"a b" or 'O'"'"'Brien'.
- As on the command line, an argument that begins with - must follow *--*, and a value that begins with @ needs *--literal*.

On a terminal, an open quote continues on the next line. Ctrl-C discards the command, and Ctrl-D also exits the shell. A pasted tab is inserted, and does not complete.
_~/.editrc_ can bind any key but Tab.
Other control characters are keys of the line editor, so put such values into a file. All other bytes are kept, whatever their encoding.

The shell remembers the causal context of each key that *get* has read. *put* and *del* use it with *--context* _last_ or
*--if* _last_, and fail with exit code 2 if there is none. A successful write with that context replaces it with its
own. A *put* without a context still adds a sibling.

*\\set* [NAME VALUE]...
	Change settings, or show them. The names are _r_, _w_, _pr_ and _pw_ (a level), _strict_ (yes or no), _bucket_, and
	_node_ (a name or HOST:PORT, which then gets all requests). The prompt shows what differs from the default, and an option
	on a command wins. Settings apply only to *get*, *put*, *del*, *expire*, *keys*, *watch*, *counter*, *set* and *hash*.
	The last three ignore a bucket that is not typed. *keys* takes no level but _r_. *watch*, conditional writes and *get --latest* take none.
	While a bucket is set, *load* needs *-b* for records that name no bucket. On a terminal, commands that ignore the bucket say so.

*\\unset* [NAME...]
	Return these settings, or all of them and *\\trace*, to their defaults.

*\\trace* *on*|*off*
	Time those commands, and add *--explain* where they have it. The time includes connecting, which on a terminal every command does.

*\\help*, *\\quit*
	List these commands, or exit (also Ctrl-D).

If standard input is not a terminal, it runs as a script. The first command that fails ends the script and
sets the exit code, and standard error names its line. *!* before a command means that it is expected to fail. Commands on keys print _text_ unless they have
*--format*, and no command can read standard input. As for *load*, lines end with LF or CR LF, and a UTF-8 byte order mark is ignored.
A quote must end on its line.

A script's commands on keys share their connections. *watch*, other commands, and lines with *!* or
with a connection option such as *-e* or *--timeout* start a process that connects again, which is much slower.

The history omits unknown commands, usage errors, *user add*, *user password*, and lines that seem to hold a password or
an encryption key. It does store the values that you write, unless the line begins with a space.

# DEMO CLUSTER

*quorate demo* starts five nodes (*--nodes*, 1 to 9) on separate addresses in 127.0.0.0/8 and shows a prompt.
However the demo ends, the nodes stop and their data is removed. With *--keep* DIR, the data and logs stay
in DIR, and a later demo resumes from them.

The prompt is that of *quorate shell*. It saves no history, uses the format _text_ by default, and adds these commands:

*\\kill* NODE, *\\stop* NODE, *\\start* NODE
	Kill a node (SIGKILL), stop it gracefully, or restart it with its old data. Nodes are named _n1_, _n2_
	and so on.

*\\cut* NODE,...[ | NODE,...]
	Partition the network, so that nodes reach only their own side. The nodes that are not named form
	one more side. Commands still reach all nodes.

*\\slow* NODE TIME
	Delay all of a node's traffic, with peers and with clients, by TIME.

*\\heal*
	Undo *\\cut* and *\\slow*.

*\\wait*
	Wait until the nodes have detected the changes, so that each is connected to exactly the nodes that it
	can reach.

*\\load* *on*|*hot*|*off*
	Run 50 reads and 50 writes per second in the background, and report when their outcome changes. *hot*
	runs a load with hot keys instead, for trying *top* and *cluster plan balance*.

*\\on* NODE|*any*
	Send further key requests to this node.

# EXIT CODES

|[ 0
:< success
|  1
:< not found
|  2
:< usage error: an invalid option, value or causal context
|  3
:< no quorum, overload, a full disk or an unhealthy cluster; nothing was written. *dump*, *keys*: incomplete output
|  4
:< timeout; a write may still take effect. *dump*: incomplete output
|  5
:< cannot connect, or the connection closed; in the second case a write may have taken effect
|  6
:< the key has siblings, but one value was requested
|  7
:< precondition failed, authentication failed or permission denied. *access check*: a finding
|  8
:< any other error, including a conditional write that is denied. *bench --check*: a wrong answer
|  130
:< *bench* was interrupted

A command with several keys or members may have written some of them. It exits with 4 if any outcome is unknown.

# ENVIRONMENT

*QUORATE_ENDPOINTS*
	Endpoints, separated by commas, used if there is no *-e*. The default is 127.0.0.1:7400.

*QUORATE_HISTORY*
	The history file of *shell*, by default _~/.quorate_history_. If it is empty, no history is saved.
	Above 256 KiB, the shell cuts the file to its last 128 KiB.

*QUORATE_CLI_TIMEOUT*
	Replaces the default timeout of 2s (6s with *--user*), for example with _20s_. *--timeout* overrides it.
	The other defaults, such as those of *cluster status* and *bench*, do not change.

*QUORATE_DISCOVER*
	If the endpoints cannot reach enough owners of a key, a command asks the owners directly. With _no_, and for
	*get --latest*, it sends requests for keys only to the endpoints, unless a region is set.

*QUORATE_SECRETS*, *QUORATE_TLS_CA*, *QUORATE_TLS_CERT*, *QUORATE_TLS_KEY*, *QUORATE_TLS*=yes
	The same as *--secrets*, *--tls-ca*, *--tls-cert*, *--tls-key* and *--tls*.

*QUORATE_USER*, *QUORATE_PASSWORD_FILE*, *QUORATE_PASSWORD*
	The same as *--user* and *--password-file*. *QUORATE_PASSWORD* is the password itself.

*NO_COLOR*
	If set, disables colour.

# EXAMPLES

Read, modify and write a key without losing a concurrent write:

```
quorate get -f json colour >seen
quorate put colour violet --context "$(sed 's/.*"context":"\\([^"]*\\).*/\\1/' seen)"
```

Copy a bucket:

```
quorate dump -b users | quorate load -b users-copy -
```

Run half reads and half writes at 20000 requests per second, and validate every value:

```
quorate bench a --load --rate 20000 --duration 30 --check --watch $(pgrep -d, quorate-node)
```

# SEE ALSO

*quorate-node*(1), *quorate-members*(1), *libquorate*(3)
