quorate-sim(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

quorate-sim - simulate quorate clusters and compare placement schemes

# SYNOPSIS

*quorate-sim explore* [*--port* _PORT_] [*--bind* _ADDRESS_] [*--export* _FOLDER_]

*quorate-sim placement* [_QUESTION_...] [_OPTION_...]

*quorate-sim cluster* [_OPTION_...]

*quorate-sim conflicts* [_OPTION_...]

*quorate-sim gossip* [_OPTION_...]

*quorate-sim forecast* _FILE_ [_OPTION_...]

*quorate-sim story* [*--trace*] _FILE_...

*quorate-sim check* [_OPTION_...]

*quorate-sim reproduce* [_TABLE_...] [_OPTION_...]

# DESCRIPTION

*quorate-sim explore* serves an interactive page on 127.0.0.1, prints its address,
and runs until it is interrupted. The page shows a simulated cluster message by
message, has guided lessons, and compares placement schemes. See *EXPLORE* below.

*quorate-sim placement* computes how evenly placement schemes spread keys and load
over nodes, how much data growth moves, how long requests queue, and how stale
reads can be. It hashes keys and assigns static shards with the same code as
*quorate-node*(1).

Each combination of the given values is one experiment, which is repeated with
different seeds. Repetition k has the same seed in every experiment, so all schemes
see the same keys. The output is the answer: a small table of means with their standard
errors, and a sentence. A ~ marks a percentile with fewer than ten samples above it in a repetition.
A \* marks a latency that includes a repetition with an overloaded node. In *cluster*, that is a node that is busy for 99% of the whole run, or of the time before, during or after a fault, if that lasts at least 1,000 service times. There is no mark with *--clients* or *--script*, or in CSV and JSON.
*--details* adds the other metrics, with the 5th and 95th percentiles over the
repetitions. *--format* csv or json gives all results.

In every command, a duration may have a unit (us, ms, s, m, h or d), and a share may be a
percentage, as in *--timeout 2s* or *--loss 5%*. A bare number has the unit that its option
names. *--every* takes whole numbers and no us, and the numbers of a delay take only us, ms and s.
Tables are 100 columns wide, or fit a narrower terminal.

*quorate-sim cluster* runs the code of *quorate-node*(1) as a cluster in virtual
time, with a given workload, placement, latency model and faults. It reports
latency, throughput, staleness, load per node and traffic. See *CLUSTER* below.

*quorate-sim conflicts* compares ways to resolve concurrent updates. See *CONFLICTS* below.

*quorate-sim gossip* measures failure detection. See *GOSSIP* below.

*quorate-sim forecast* reads the output of *quorate cluster export*, and forecasts
the load of that cluster after changes and during outages. See *FORECAST* below.

*quorate-sim story* runs a scenario: a file of commands to a small simulated
cluster. It prints each command with its output. The lessons of *explore* are
examples, and are installed in _PREFIX_/share/quorate/lessons.
*--trace* adds every message and decision, timed in ms from the start of the
command. docs/internals/scenarios.md describes the language. A _FILE_ of - is
standard input.

*quorate-sim check* runs simulated clusters, with in-memory disks and a faulty
network, and checks that the guarantees to clients hold. See *CHECK* below.

*quorate-sim reproduce* recomputes published results and compares them. See
*REPRODUCE* below.

# EXPLORE

*--port* _PORT_, *--bind* _ADDRESS_
	Listen on this port (0, which takes a free one) and IPv4 address (127.0.0.1). The
	server has no login. It answers only its own page, at an IP address or localhost.
	Its only files are those of the storage lesson, which it creates in $TMPDIR and removes
	at once. It exits with 8 if it cannot listen.

*--export* _FOLDER_
	Write index.html and its scripts, replacing files of the same names, and exit.

A run may have 64 KiB of commands, 8 keys, 32 shards and 10 simulated minutes. It may
take 10 seconds of CPU time and record 8 MiB of events. Only the gossip lesson runs the
real gossip code; the others use a model of membership.

# QUESTIONS

*balance*
	The default question. It gives the shares of keys, bytes, reads, writes and load
	per node and per shard, counting first replicas only and counting all replicas.
	The metrics are peak / average, minimum / average, 99th percentile / average,
	coefficient of variation, Gini coefficient and efficiency (average / peak). It
	also lists the hottest shards.

*movement*
	The share of all replicas that an event moves, compared with the minimum needed
	to give each node its fair share, and peak / average after the event. With one
	value of *--nodes*, the default of *--replicas* shrinks to fit it and *--to*.

*growth*
	Applies *--steps* to a cluster in order. For each step it gives the replicas
	moved, the time that takes at the *--move* rate, and the resulting balance. In
	CSV and JSON, _event_ is the step and _at_ is its number; "all steps" is the sum.
	If a step doubles, the answer also gives the sum of the joins and leaves.
	Without *--replicas*, the replication factor is 3, or the smallest number of
	nodes in any step if that is lower.

	_least_ is the smallest move that keeps any scheme balanced. _takes_ is the time
	that the busiest node needs to send or receive its data, ignoring other load. That
	is usually the new node, so moving more data need not take longer. A dash marks an
	unsupported step. *static-balanced*, *split* and *bounded* adapt at each _hot_ and
	_drift_ step, but boosted replicas stay until the next _boost_.

*latency*
	Response times in an open-loop model with one queue per node, at given fractions
	of the cluster's capacity, and the highest load before the hottest node
	saturates (_max-load_).

	Arrivals are a Poisson process, and load counts all replicas. A queue is FIFO, and
	its speed follows the node's weight. A write goes to all replicas and ends at the
	Wth reply. A read goes to the first R or to R random replicas (*--reads*), and to one
	more after the *--hedge* delay. Every request is served, so hedges add load
	(_extra-requests_), which the load axis and _max-load_ exclude. At a load of 0.6 with
	R=2 and N=3, a delay of three service times hedges nearly 90% of the reads, and can
	saturate a node.

	_max-load_ uses expected shares. For *zipf-scrambled*, and *latest* with writes, it
	uses a sample, which slightly overstates the hottest node. The first tenth of the
	requests is warm-up, which should exceed 4/(1 - _busiest_)^2 requests per node. If
	_busiest_ reaches 1, the result reflects only the length of the run. Percentiles
	take 8 bytes of memory per request.

*cost*
	Bytes of metadata, and nanoseconds to look up a key and to rebuild the map. The
	times are measured on this machine, so they vary between runs.

*staleness*
	Probabilistically bounded staleness: the probability that a read sees the
	last write, as a function of the time between them. Also gives read and write
	latencies.

	The model is WARS (Bailis et al., VLDB 2012, section 4.1), with one write at a time,
	no read repair and no failures. _p-consistent_ is that probability t ms after the
	commit, and _t-visible_ is its quantile. _p-stale-versions_ ignores time: it is the
	probability that a random read quorum misses the last k write quorums. With
	*--sites*, each message between two sites gets an extra delay.

*drift*
	A timer balances the cluster while the hot keys change, *--changes* times per
	interval (_at_ in CSV and JSON). Gives the busiest node's load as a mean over time
	and at its worst, and the replicas moved per change.

	The timer samples the load once per interval, and its moves take effect half an
	interval later. All keys get new ranks at once, at a regular rate that is out of step
	with the timer. A repetition covers at least eight changes and eight intervals. The
	load excludes the copying of replicas.

	With *--trace* and *--every*, it replays the trace's windows instead (see *TRACES*), and
	gives means from the second window on. _moved_ is per window, and _hindsight_ is the
	peak if each plan had served the window that it was made from. A last window that is
	less than half as long as the one before is skipped, unless it is the second. If you
	also give *--changes*, each window gets those synthetic changes, and nothing is replayed.

*ranges*
	Compares ranges of the key with hashing, on a trace. It replays the windows as *drift*
	does. It then gives the mean number of first owners of *--scan* consecutive keys
	(_scan-nodes_), and the replicas that move when a node joins (_join-moved_). Keys that are
	all one prefix and a whole number sort by that number. Others sort by their bytes,
	ignoring ASCII case. If the default of *--vnodes* leaves few keys in each range of
	*key-split*, a note suggests a lower value.

*loss*
	The chance that an outage of random nodes destroys all replicas of some data:
	sampled (_p-loss_), and by the formula of Cidon et al., USENIX ATC 2013
	(_p-loss-formula_). *--outage* is the share of the nodes that fail, and at least N do.
	Failures ignore zones. The scheme needs a table of owners that ignores load.

	_copysets_ counts the distinct sets of owners, and _lost_ is the mean share of the
	data on one. _p-no-majority_ is the chance that N/2 failures, rounded up, cost some
	data its majority. _partners_ is the most nodes that one node shares data with, and
	_takeover_ the largest part of a failed node's reads that one of them gets.

*all*
	All of these except *drift*, *ranges* and *loss*.

# SCHEMES

A scheme maps a key to N distinct nodes, in distinct zones where possible. All except
*modulo*, *multi-probe*, *jump* and *key-ranges* support weights. A new node receives about its
share of the data, and little else moves, except where noted.

*static*
	Hash modulo a power-of-two shard count. quorate's planner assigns the shards.
	With *--partners*, it uses copysets, and a join moves more than the minimum.

*static-boost*
	The same, with extra replicas of the hottest shards on the least loaded nodes.

*static-balanced*
	Static sharding with shards placed by a sample of 300,000 requests, as *quorate cluster plan balance* does.

*modulo*
	Hash modulo the number of nodes. A join moves nearly all keys.

*ring*
	Consistent hashing with virtual nodes (Karger et al., STOC 1997; strategy 1 of
	Dynamo, DeCandia et al., SOSP 2007).

*ring-allocated*
	A ring with Cassandra's token allocation, which minimises imbalance (CASSANDRA-7032).
	A join examines every token. The first N nodes use random tokens.

*ring-equal*
	Equal partitions, the same number per node (Dynamo's strategy 3).

*ring-token-equal*
	Equal partitions placed by random tokens (Dynamo's strategy 2).

*bounded*
	Consistent hashing with bounded loads (Mirrokni et al., SODA 2018). It skips nodes
	that have c times their share, so a join also moves their overflow. If too few nodes
	remain, the least loaded exceed the bound.

*multi-probe*
	A ring with one token per node and 21 probes per key (Appleton and
	O'Reilly, 2015). No node exceeds 1.05 times its share, but one can be nearly empty.

*maglev*
	A table of prime size that nodes fill in turn, each by its own permutation (Eisenbud et
	al., NSDI 2016). A join also reassigns 1 to 3% of the entries between other nodes.

*jump*
	Jump consistent hash (Lamping and Veach, 2014). Removing any node but the last moves
	twice the minimum.

*rendezvous*
	Highest random weight (Thaler and Ravishankar, 1998), weighted as by Schindelhauer
	and Schomaker (2005) and Resch (2015). A lookup visits every node.

*split*
	Ranges of the hash that split and move by size and load. A range splits if it has more
	than one part in *--vnodes* x nodes of the keys or of the load. Ranges never merge.

*key-split*
	The same for ranges of the key itself, as in CockroachDB. This scheme and the next need
	a trace, and are not part of *all*.

*key-ranges*
	One fixed range of keys for each node. It divides the initial characters that occur
	after the keys' common prefix, or the numbers from the smallest to the largest, into
	equal parts. These come from the whole trace, as if the operator knew the key space in
	advance. A join divides them again. A rare initial from another alphabet shares its
	neighbour's part.

*custom*
	Your own table of owners, which *--owners* _FILE_ adds to the comparison. See
	*OWNER TABLES*. A scheme that adapts to load must be written in C, in sim/study/scheme.

# OWNER TABLES

Each line is a shard, and lists its owners in order of preference. The shards divide the
hash space in the order of their lines.

```
nodes 3         # optional for a single table
n1 n2
n2 n3
n3 n1 size=2    # twice as much of the hash space

nodes 4         # after a fourth node has joined
n1 n2
n2 n3
n3 n4
n4 n1
```

Nodes are numbers from 0 or 1, with or without an n, or else host names. Blanks, commas,
semicolons, quotes and brackets separate them. A header such as shard,owner1,owner2,size
is required for a first column of consecutive shard numbers, and a last column of sizes. Notes on
standard error say how the file was read, and warn of nodes that own nothing.

The first table sets the defaults of *--nodes* and *--replicas*. *movement* needs a table
for each size through which the cluster grows, and cannot remove a node. *growth* is not
supported. Each repetition hashes the keys again, so a table cannot aim at hot keys.

# OPTIONS

A _LIST_ is comma-separated numbers, such as 5,10,20 or 0,0.99. Numbers may be
written as 10k, 1M or 1e6. *quorate-sim placement --help* lists every option with
its default in parentheses. An option that has no effect causes a warning on
standard error. The following options need more explanation.

*--keys* inf
	Infinitely many, equally popular keys. A node's share is then the total length of
	its ranges.

*--operations* _LIST_
	The number of operations to sample. 0 uses each key's expected share instead,
	which avoids sampling noise. *zipf-scrambled* is always sampled.

*--theta* _LIST_
	The Zipf exponent: the key of rank r is requested with a probability
	proportional to r^-theta. 0 is uniform.

*--replicas* _LIST_
	The replication factor, up to 15. Real nodes support up to 7.

*--r*, *--w* _LIST_
	Read and write quorums: numbers, one, quorum or all. If N, R or W has several
	values, impossible combinations are skipped with a note. *staleness* and *cluster*
	then give a line for each combination, and a chart of latency against staleness.

*--trace* _FILE_
	Take keys and their frequencies from a request log. See *TRACES*.

*--table* successive
	static puts shard s on nodes s, s+1, ... modulo their number, as papers do,
	instead of using the planner.

*--event* _LIST_
	add[:K], remove[:K] and fail[:K] nodes; reweigh[:F] the first node's weight
	by a factor; double the shards, tokens or partitions; to:M nodes.

*--steps* _STEPS_
	For growth: steps separated by semicolons. _nodes N_ sets the number of nodes (as
	the first step, the initial number). _add [K]_ and _remove [K]_ add and remove
	nodes. _double_ doubles the shards, tokens or partitions. _hot SHARE_ sends that
	share of all requests, such as 5%, to one key. _drift SHARE_ makes that share of
	the keys swap popularity ranks. _boost_ gives the hottest static shards extra
	replicas. _x TIMES_ after a step repeats it.

*--move* _RATE_
	For growth: each node's bandwidth for moving data, in each direction, such as
	100MB/s.

*--coordinator* replica
	For staleness: the coordinator is one of the key's replicas, as in quorate. Its
	local legs take no time, and a read asks only R replicas. With the default,
	apart, the coordinator is not a replica and asks all N, as in the PBS paper. The
	answer names the model, and the metric p-consistent-replica or
	p-consistent-apart gives the result of the other model for comparison. At t=0 and
	R=W=1, apart gives 0.974 and replica 0.333.

*--csv* _FILE_
	Also write all rows to a CSV file.

*--table-csv* _FILE_
	Also write the printed table as CSV, with the errors and marks in columns of their own.
	An empty line separates the tables of several questions. Programs should use *--csv*,
	whose columns are stable.

*--report* _FILE_
	Write a self-contained HTML page with charts and their data. The file is written
	atomically.

*--charts* _FOLDER_
	Write each chart as an SVG file.

A _DELAY_ is in milliseconds: const:5, 5ms or 2s; exp:10ms, which has a mean of 10 ms;
exp:RATE, which has a mean of 1/RATE ms; pareto:XM,ALPHA,
uniform:MIN,MAX, lognormal:MEDIAN,SIGMA, file:PATH (a number per line); a
mixture 0.9\*exp:1+0.1\*const:20; or any of these after a constant, 40+exp:1.

# TRACES

*--trace* reads requests from a file, or from standard input (-). Each line is
either a key or a record with a key column. Files compressed with *gzip*(1) or
*zstd*(1) are read directly. A summary on standard error gives the number of
requests and keys, the share of reads, the time span and an equivalent Zipf theta.
That is the theta at which two random requests hit the same key as often as in the
trace. It reflects the hottest keys, and can differ from a log-log fit.

The separator is the first of tab, comma, semicolon, | and space that splits the first
lines consistently. Fields may be quoted, and blanks outside the quotes are dropped.
Blank lines, a spreadsheet's empty rows, leading comments, a title and
Excel's sep= line are skipped. Binary data and bare carriage returns are refused. So
is a table whose key column is unknown, because whole lines would look like uniform
load. *--layout lines* turns these rules off.

Keys over 2048 bytes are skipped and counted. The limits are 50 million keys, 4 GiB of
key text, 2^32 - 1 requests and 1000 windows. For a longer trace, pipe in a prefix.
Counts and sizes are whole numbers; 5.000 is refused. So is a line with more columns
than the others, unless *--columns* ends with *-*.

*--columns* _LIST_
	The type of each column, in order: *key*; *time* (seconds, or a date with an optional time and zone),
	*time-s*, *time-ms*, *time-us* or *time-days*; *size* (of the value, in bytes); *op* (a common name for
	a read or a write); *count* (the number of requests that the line represents); or
	*-* to ignore the column. Further columns are ignored. Several *key* columns are
	joined to form the key. A header line is skipped, and its names may be used
	instead of positions: key=url,time=ts. Names match regardless of case and blanks
	around them. *time* refuses numbers that look like milliseconds or a spreadsheet's dates. The last non-zero size of a key applies, and
	*op* may be a SCSI opcode. The separator is guessed, and each blank of a run counts
	as one, so check the first key that is printed.

*--layout* _NAME_
	With *lines*, each whole line is a key. The other names are published formats. All
	except *pageviews* are detected from the first lines or the file name.

	- *twitter*: time,key,-,size,-,op, where keys may contain commas
	  (github.com/twitter/cache-trace; Yang, Yue and Rashmi, OSDI 2020)
	- *meta*: key,op,size,count or time,key,-,op,count,size (CacheLib's kvcache, 2022 and 2024)
	- *oracleGeneral*: time,key,size in 24 bytes (libCacheSim; github.com/cacheMon/cache_dataset)
	- *cloudphysics*: -,time,op,size,key (Waldspurger et al., FAST 2015)
	- *wikipedia*: time,key,-,size or time,key,size (Wikimedia's CDN requests, 2019)
	- *wikibench*: -,time,key,op (Urdaneta, Pierre and van Steen, Computer Networks 2009)
	- *pageviews*: key,key,count (dumps.wikimedia.org/other/pageviews)

*--every* _TIME_
	Run one experiment per time window of the trace, such as 1h or 10m, with the keys
	requested in that window. The column from_s gives the start of the window, in
	seconds since the first request. Each window's key count and read share appear in
	the summary, not in the columns. The file must be sorted by time, to within one window.

	Schemes that place by load plan from the previous window, and the moves take no time.
	*static-balanced* gets that window's real counts, up to 300,000 requests. *balance* adds
	_moved_, a share of the replicas of the keys that have been replayed. *drift* and *ranges*
	replay all windows, and other questions up to 24 before each window. With one window,
	a scheme plans from the load that it is measured on, which is a best case. So is the first
	window for ranges that split, because they start out fitted to its keys.
	From the second window on, *drift* also has the rows _window-peak_ and _window-moved_,
	with the start of the window in the column _at_.

The trace determines each key's reads, writes and value size. *--read-share* and
*--value-bytes* override it. *cluster* first writes every key, and then samples keys by
their frequency; it ignores the times and sizes.

# OUTPUT

*--format* csv writes a header line, then a row for each experiment and metric.
Later releases may append columns, but existing columns will not change:

question, scheme, nodes, replicas, r, w, shards, vnodes, partitions, bound, boost,
workload, theta, keys, operations, read_share, zones, weights, legs
	The parameters of the experiment; empty if they do not apply.

event, subject, copies, metric, at
	The measurement: what was counted (keys, bytes, reads, writes, load, ...),
	whether for first replicas only (1) or all replicas (all), and the position on a
	curve.

unit, mean, p5, p50, p95, repetitions, seed, note
	Statistics over the repetitions; empty if there is no value.

rate, clients, service_us
	Further parameters of *quorate-sim cluster*.

from_s
	With *--every*, the start of the time window.

error
	The standard error of the mean over the repetitions. Two means that are less than
	three standard errors apart do not differ significantly.

options
	The given options that change the result and have no column of their own, such as
	*--strict*. The Setup line of a table lists them too.

*--each* _FILE_ writes the value of each repetition, for custom plots. It has the
same labels, followed by unit, repetition, value, options.

*--format* json writes one object: command, seed, and rows with the same keys.
Labels that do not apply are omitted, and missing values are null.

The same seed gives identical output with any number of threads and any compiler,
except for the times measured by *cost*. A run uses fewer threads than *--threads* if their
repetitions could take more than half of the machine's or container's memory.

# CLUSTER

The options for placement, workload, quorums, seed, repetitions and output are the
same as above, and each combination of values is one experiment. All experiments
run the same node code. A scheme other than *static* is approximated by many small
shards, each assigned to the owners of its range's midpoint, so only the owner
table differs. Traces are limited to 2,000,000 keys. Schemes that place keys by
load (*static-boost*, *static-balanced*, *bounded*, *split*) or by key ranges are not supported, but a
script can balance static shards with the event *balance*.

*--rate* _LIST_, *--clients* _LIST_
	*--rate* is an open loop: operations arrive randomly at this rate, regardless of
	replies. *--clients* is a closed loop: each client has one request in flight.

*--route* owner|first|any|client
	Send each request to a random owner of the key, to its first owner, or to any
	node, which forwards it. With client, the C library's state machine routes, retries
	and hedges, as in a real application. There is one such client for each initial node,
	in that node's region. Use it for partitions. It needs the static scheme. Only a
	request's last attempt counts as coordinated.

*--strict*
	Use strict quorums: no fallback node replaces an owner that is down.

*--copies* _REGION=N,..._, *--wan* _MS_
	Give each region N replicas of every shard, with the static scheme. Nodes are assigned
	to the regions in turn, unless a script assigns them. A message between two regions
	takes MS longer (40).

*--level* quorum|local|each
	With local, reads and writes wait for a majority in the client's region. With each,
	writes wait for a majority in every region, and reads are local. The default uses
	*--r* and *--w*.

*--latency* _NAMES_, *--leg* _LEG=DELAY_, *--client-leg* _DELAY_
	Message delays, sampled independently for each message. Leg W carries a write to
	a replica, A its acknowledgement, R a read or a forwarded request, and S its
	response. *--ordered* delivers the messages between two nodes in order.

*--disk-us* _US_
	The cost of a disk sync, which takes from this many microseconds to twice as many. It
	and *--client-leg* are 0 by default, so a write at W=1 then costs almost nothing. The W leg
	of a named latency model already includes the remote replica's write.

*--service-us* _LIST_
	The time that a node needs per message or request. It handles one at a time, so
	queues form at busy nodes.

*--step-aside*
	Turn on the nodes' setting *step-aside*. Clients avoid a node as soon as it finds
	itself slow. A script's totals then also give the worst p99 of the run's last quarter.

*--hedge* none|_MS_
	The minimum delay before a read asks one more replica. none disables hedged
	reads. 0 uses the node's default: the 95th percentile of peer latency, and at
	least 1 ms.

*--kill* _NODES@FROM[..TO]_, *--partition* _NODES@FROM[..TO]_
	Kill or partition these nodes between FROM and TO, in seconds from the start of
	measuring. Nodes are numbered from 1. Clients can reach every running node.
	Without *--seconds*, the run is extended to one second after the last fault. With
	*--seconds* or a script, a fault that begins after the measured time is an error.

*--drift* _MS_
	At this interval, another key becomes the most popular and the others drop by one
	rank.

*--script* _FILE_, *--every* _TIME_
	Run a fault script, and give a time series with this interval (100ms). See *SCRIPTS*.
	Without a script, *--every* adds a table over time. Beyond 1,000 intervals, a warning replaces that table.

*--t* _LIST_, *--probes* _COUNT_
	Probes measure staleness. Each probe writes its own key once, and reads it t ms
	after the write was acknowledged.

The metrics, by subject:

operations: throughput, asked, played; answered at s
	Successful and offered operations per second, and the total number of operations
	in all phases. With events, answered is the success rate in the twentieth of the
	run that starts at second s.

node 3, nodes 1,2: from, to
	With the event kill or partition: when it began and ended, in seconds.

reads, writes: mean, p50, p95, p99, p99.9, available
	Latency and availability of the operations that began during the measured time.

reads: stale, behind, stale-versions at k, hedges, repairs
	stale is the share of reads whose causal context lacks a write that was
	acknowledged before the read began. behind is the number of such writes per stale
	read, and stale-versions is the share of reads that lack k or more. hedges and
	repairs are counted per read.

reads: missed-last
	With *--route* client: the share of reads that lack the last acknowledged write. A write
	on the other side of a partition keeps a key's reads stale, but counts here only
	until the key's next write.

interval: succeeded, stale-reads, read-p99, write-p99 at s
	With *--every*: the results of the interval that starts at second s.

p-consistent at t
	The share of probes that saw the write.

coordinated, replicated, messages: peak/average, min/average, cv, share
	The distribution over nodes of requests coordinated, of reads and writes served
	as a replica, and of all messages and requests handled. messages: busiest is the
	utilisation of the busiest node.

apply, applied, read, object, repair, request, reply, rumour, ...: messages/operation, bytes/operation
	Traffic by message type. Rumours represent gossip, which is not simulated packet
	by packet and so has no byte count.

# SCRIPTS

A # starts a comment. Nodes are given as n1, n1..n3, a zone, a region or all. Options in
*compare* override the command line, which overrides the script.

```
nodes 9                     any option of cluster, without its dashes
zone eu n1..n3              assigns nodes to a zone
region west eu n4           assigns nodes or zones to a region
delay eu us 40ms            a one-way delay between zones or regions
compare sloppy, strict r=1  one run for each set of options
at 2s EVENT                 timed from the start of measurement
```

An event must begin before the run ends. The events are:

```
kill n1 for=2s, start n1    kills or starts a process
restart n1..n3 for=1s apart=5s
power n1 for=2s             also loses unsynced data
replace n1 for=2s           loses the disk, and starts on a new one
loss n1 share=0.05 for=2s   loses packets to and from a node
pause n1 for=1s, resume n1  suspends or resumes a process
slow n1 factor=10 for=2s    slows a node and its disk
stall n1 for=1s             stalls a disk
pause n1 for=1s every=5s    repeats until a resume; stall repeats forever
cut eu, cut n1 | n2 for=2s  partitions from all others, or from n2
oneway n1 | n2 n3 for=2s    blocks the messages that n1 sends
heal                        ends all partitions and packet loss
join n10, leave n2, double  a new node takes the next free number
copies 2, copies eu=3,us=2  changes the number of replicas
balance                     by the requests since the last balance
rate 20k                    changes the request rate
```

After *replace*, the table says when the node has all its shards again, and what clients
saw until then, or that data is lost because no replica of a shard remains. JSON lists these
times and lost_shards as recoveries. The transfer obeys the node's repair
limits, but disks and links have unlimited bandwidth.

With *loss*, each message is one TCP packet, and later messages wait behind a lost one. It
is sent again one round trip after its connection's next packet would be due, or after
200 ms. Each further loss costs a timeout, which starts at 200 ms and doubles. Congestion
control and false suspicions are not modelled.

Scripts have their own defaults: scheme static, theta 0.99, read-share 0.9, rate 2000,
seconds 10, latency 0.1+exp:20, disk-us 200 and probes 0. A client is in the zone of the
node that it contacts, and retries only within that node's region.

The table gives totals, and then a line for each period. With a balance, it compares the
busiest node before the first balance and after the last move. CSV and JSON have a row
for each variant, interval and node, and one for all nodes. Later releases may append
columns.

variant, at, node, zone
	Identify the row. at is the start of the interval, in seconds. Without *compare*, the
	variant is empty.

up, reads, writes, failed
	The nodes that run at the end of the interval, and the finished requests. A request
	counts for the last node that it contacted.

read_p50, read_p99, write_p50, write_p99
	Latency in ms, including retries; empty if there were no requests.

stale, stood_in, handed_over, repaired, moving
	Reads that missed an acknowledged write; writes accepted as a fallback node; keys sent
	by hinted handoff; keys sent by anti-entropy, shard transfer or read repair; and
	replicas that the node has yet to take over.

siblings
	Reads that returned several values. Clients overwrite what the coordinator has, so
	only concurrent writes cause siblings.

load, options
	The requests and messages that the node handled; in CSV, the command line's options.

# CONFLICTS

Shoppers arrive at random, at *--rate* per second, and choose one of *--keys* carts by
*--theta*. Each reads the cart, waits for *--think* ms, and adds a new item or removes one
that it saw. *--remove-share* of them try to remove, and no item is removed twice. They
use the clients of *--route* client. The other options mean the same as in *CLUSTER*.

*--strategy* lww,union,set,cas
	lww uses a last-write-wins bucket. union keeps siblings, and merges them by their union.
	set uses a replicated set. cas uses compare-and-set, which ignores *--r* and *--w*. It
	makes up to 100 attempts with backoff, and does not think again. If no owner answers
	the read, only union goes on to write.

*--partition* _LIST_
	For so many seconds in the middle of the run, the largest minority of the nodes and
	their clients are cut off from the others. The shares cover the whole run. Without
	*--seconds*, each row runs for 30 seconds, or for 10 more than its own partition.

*--clock-skew* _LIST_
	The wall clocks of that minority are so many ms ahead, from the warm-up on.

The final carts are read after the replicas have converged. The rows are those of *OUTPUT*,
with the strategy as the scheme, and with think_ms, partition_s and clock_skew_ms at the end.

updates, additions, removals, majority, minority: started, lost, refused, unknown
	The number of updates of that kind or side. lost is the share of the acknowledged ones
	that the final cart does not descend from, or whose item has vanished without a removal.
	refused and unknown are shares of all. A refused update wrote nothing. If its read failed,
	it counts as the kind that the shopper intended.

removals: reappeared
	The share of acknowledged removals whose item is in the final cart.

updates: retries, mean, p50, p99, p99.9
	Retries per update, and the latency of acknowledged updates without the think time.

reads: one-version, two-versions, more-versions, siblings, context
	Shares of the reads that found a cart, and the mean size of their causal context. A set
	has neither versions nor a context.

# GOSSIP

For each combination of the given values, a pool forms on a perfect network with delays of
1 to 5 ms. The network then starts to lose datagrams (*--loss*), and members start to pause.
After *--seconds* (60), one member crashes.

*--profile* _NAME_, *--gossip-timing* _NAME=LIST_
	The timings, as in *quorate-node*(1). Repeat *--gossip-timing* for several timings. A list
	of values sweeps a timing, and *--report* then draws detection time, traffic and false
	deaths over it. A bare time is in milliseconds, and must be 0 or at least 100.

*--pause* _LIST_, *--paused* _LIST_, *--pause-gap* _SECONDS_
	So many members (1) pause together for so many seconds, run for the gap (10), and pause
	again. As in the Lifeguard paper, their messages wait in both directions while their
	timers run. *--seconds* is rounded up to whole cycles, so the crash comes as a pause begins.
	Only the other members crash, and only their detections count. If half of the members
	pause, the pool settles only after many minutes, and rates over a minute can be 5% off.

*--loss-checks*
	Send the extra pings with which real nodes measure loss after a failed probe. They
	change only the traffic, but under loss they are most of it.

The rows are those of *OUTPUT*, where _at_ is the loss, rounded to 0.001. Pauses and given timings
have columns at the end, such as pause_s and probe_interval_ms. With the subject udp+tcp,
streams lose nothing, which is the best case. With udp, they are blocked, which is the worst.

first-detection, detection
	Seconds until one member declares the crashed one dead, and until none sees it as alive or
	suspect. Empty if, in any repetition, that was so before the crash or took over 20 minutes.

false-suspicions, false-deaths, healthy-deaths
	Accusations of running members, per node and hour. Each counts once, however many
	members hear it. With *--pause*, healthy-deaths counts only the deaths of members that
	never pause. Suspicions become rarer at a high loss, because members then probe less often.

datagrams
	Sent per node and second.

node-hours
	The time that one repetition observes. If none saw a death, the table shows a bound with 95%
	confidence, which is 3 divided by the node-hours of all repetitions.

fell-apart
	The share of the repetitions in which the pool did not form, or a member had forgotten
	another at the end. A forgotten member cannot be accused, so the rates would depend on
	*--seconds*. They are then empty.

# EXAMPLES

Static sharding against a ring, uniform and Zipfian load, clusters of three
sizes, with a page of charts:

```
quorate-sim placement --scheme static,ring --nodes 5,10,20 --theta 0,0.8,0.99 \\
    --report balance.html
```

The data moved by adding an eleventh node or removing one of ten:

```
quorate-sim placement movement --scheme all --nodes 10 --event add,remove
```

From two nodes to sixteen, and a key that becomes hot:

```
quorate-sim placement growth --scheme modulo,static,ring \\
    --steps "nodes 2; nodes 4; double; add 1 x 12; hot 5%; boost; drift 10% x 5"
```

How much sooner is a write seen with R=2?

```
quorate-sim placement staleness --legs lnkd-disk --r 1,2 --w 1
```

A simulated cluster, with static shards and a ring, as load grows:

```
quorate-sim cluster --rate 20k,60k,100k --theta 0,0.99 --report cluster.html
```

A fault script, with its time series as CSV and as a page of charts:

```
quorate-sim cluster --script rolling.txt --csv series.csv --report rolling.html
```

A request log with one key per line, and a log with columns, hour by hour:

```
quorate-sim placement --trace keys.gz --scheme static,split
quorate-sim placement --trace log.csv.zst --columns time,key,-,size,-,op --every 1h
```

# CHECK

The seed determines everything in a run: the size of the cluster, the clients'
requests, and the schedule of faults. First, clients get, put and delete while
faults are injected. Then some of the nodes are healed and must serve requests.
Then all faults are healed and the replicas must converge. Finally, every node
loses power and restarts from its disk. The checkers examine the clients' replies
and the disks. Among other guarantees, no acknowledged write may be lost, no
replaced or deleted value may return, strict reads must see earlier writes, and a
write reported as not applied must leave no trace.

*--seeds* _A..B_, _N_
	Run these seeds, or 1 to N (1000).

*--hours* _HOURS_
	Stop after this much virtual time, summed over all runs.

*--nodes* _COUNT_
	Nodes in each run. By default the seed chooses 3 to 7.

*--faults* _LIST_
	Inject only these kinds of fault, or all or none. *--knobs* lists them.

*--set* _NAME=VALUE,..._
	Override knobs that the seed would choose. *--knobs* lists them, and *--show*
	prints each seed's values. Values that cannot be combined are a usage error.
	Runs mix native, Redis and DynamoDB clients; with *mix=0*, they have only
	those that *redis=*_N_ or *dynamo=*_N_ asks for, or else native
	ones. With *bootstrap=*_N_, that many founders form
	their cluster unattended, and the run checks that no second one forms.

*--failures* _COUNT_
	Stop after this many failing seeds (1).

*--replay* _SEED_
	Replay one seed and print its trace: virtual time in seconds, node and event.
	*--no-trace* prints the verdict only.

*--keep* _LIST_
	Keep only the faults with these numbers.

*--exemptions*, *--no-exempt* _NAME_
	List the violations that the checkers tolerate, or report those of this name
	or kind (design, level or bug). *--no-exempt* is repeatable.

*--min-sensitivity* _PERCENT_
	Exit with 8 unless the native, counter, Redis, DynamoDB and feed checkers each
	notice this share of the errors that a campaign plants in its results.

*--jobs* _COUNT_
	Number of processes (all cores).

*--limit* _SECONDS_
	Fail a run that takes more CPU time than this (120).

*--shrink* _COUNT_, *--no-shrink*
	Spend at most this many runs (400) shrinking a failure to a shorter time and
	fewer faults, clients, keys and nodes. The command that reproduces the smallest
	failing run is printed.

*--format* _FORMAT_
	text, or json: one object with seeds, bad_seeds, simulated_hours, seconds,
	faults, messages, operations, acknowledged, reads_judged, writes_judged,
	promises_tested, probes (counts of rare events that the runs should cover),
	exemptions (kind, uses and runs of each), sensitivity (planted and noticed) and
	bad, a list of seed, findings, faults, replay (a command) and
	text.

# FORECAST

Names the busiest node of a live cluster, and forecasts each node's replica
operations after a plan, with more nodes, with twice the shards, after the loss of
a node, zone or region, and on a consistent-hashing ring. It also estimates
staleness and latency at each pair of levels, for the exported workload.
sim/study/forecast/README.md
describes the model. A _FILE_ of - is standard input. The file may have 64 MiB,
and the cluster 64 zones.

*--plan* _STEPS_
	Steps of *quorate cluster plan*, separated by semicolons. The default is the plan
	that was staged at the time of the export.

*--add* _COUNT_
	Forecast the addition of this many nodes like the busiest ones (1).

*--reads* one|local|quorum|all
	The level at which the clients read (quorum).

*--sync-ms* _MS_
	The time that a node takes to sync its log (0.5).

*--seed* _NUMBER_, *--report* _FILE_, *--format* table|json
	The JSON has summary, scenarios and staleness. A scenario has kind (now, plan,
	add, double, loss or ring), name, busiest, replicas_copied, without_majority and
	members, each with name, operations_per_s and share. An element of staleness has
	write, read, stale, fresh_after_ms, write_ms and read_ms.

# REPRODUCE

Compares published or closed-form results with those that *quorate-sim placement*
computes. A result matches if it is within the precision of its source plus three
standard errors. _TABLE_ selects the tables whose names contain it, such as
dynamo. The default is all tables: ring imbalance (Lamping and Veach), Dynamo's
strategies, staleness (Bailis et al.) and closed forms.

*--quick*
	Use fewer repetitions. The run takes seconds instead of minutes, with larger
	errors.

*--format* table|csv|json, *--report* _FILE_
	The CSV columns and JSON keys are table, title, source, kind, where, published,
	found, error, precision, same, known, repetitions and command. kind is printed,
	figure (read from a chart), formula, or calculated (by an independent program).
	where identifies the row of the run, error is the standard error, and precision
	is that of the source. same is yes, no, or known if the difference has an
	explanation, which the known column gives. Later releases may append columns.

# EXIT STATUS

0 on success. 2 for a usage error or an impossible combination of options. 8 if a
file could not be written, a guarantee was violated, or a published result was not
reproduced.

# SEE ALSO

*quorate*(1), *quorate-node*(1), *quorate-members*(1)
