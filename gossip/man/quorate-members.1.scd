quorate-members(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

quorate-members - show the members of a gossip pool and diagnose its faults

# SYNOPSIS

*quorate-members* [OPTION...] [HOST[:PORT]...]

# DESCRIPTION

Queries members at their gossip addresses (default 127.0.0.1:7401), in parallel, and
shows the membership that they report. Queries are read-only and do not join the
pool. Any pool that uses the memberlist protocol can be queried, including those
of Serf and Consul. Members that are not quorate nodes show their tags, and _-_ in
the columns that do not apply. On a terminal, if the default address does not answer, the hosts in
*QUORATE_ENDPOINTS* are tried at port 7401, except with *--wait*. *quorate members* finds the gossip
address of any client endpoint, even in a pipe.

For a table on a terminal, it also queries every other member, including those that are
reported dead. It does so for a table in a pipe only if the given addresses disagree or report a flaky link. A member
that answers is alive. One that does not is no fault as long as the other members reach it.

The first line starts with _healthy_ or _degraded_, and names any fault: lost shards, a member that is down
or has stopped, a partition, a lost or one-way link, packet loss, links that keep timing out, a blocked peer or
gossip port, an advertised loopback address, a release that is too old, or an expired certificate.
The summary ends with a warning if a node is much slower than its peers, which changes no exit status.
Lines labelled _impact_, _action_ and _warning_ say what clients lose, what to do, which links had trouble in the last minute,
which members crashed, stalled or were cut off at least three times in the last five minutes, and which
certificates expire within 30 days. In a pipe they go to stderr, and the summary is one line, which
also counts the owners that are down and the shards without a quorum. The summary gives the
number of members in each state, the topology epoch of the live members, and
whether the queried members agree. A _?_ marks a state on which the queried
members disagree, or a member that some of them do not know; a terminal omits it if that member answered. A member of the
topology keeps its row for as long as it is down.

An _impact_ line counts the shards _without a quorum_ of running owners. If full or stalled disks affect more shards, it also
counts all those that _cannot take writes_. Another line names each such disk, even if the summary says _healthy_.
The summary is _degraded_ once enough members have incomplete replicas, or full disks, that a shard may be lost or lack a write quorum.

# COLUMNS

Columns with no data are omitted. If the terminal is too narrow, columns are
dropped from the end of this list. Without a terminal, the width is COLUMNS, or
100. Long cells end in an ellipsis.

|[ *NAME*
:< the node name, or the gossip name of any other member
|  *STATE*
:< alive, suspect (not answering, but not yet declared dead), dead, or stopped (_left_ in JSON and plain output);
   the table adds _disk stalled_ for a node whose disk is hung or very slow
|  *ADDRESS*
:< gossip address
|  *REGION*
:< region; the members are grouped by it
|  *LAG*
:< writes that it has and some other region lacks; known only for members that were queried directly (*--all*)
|  *ZONE*
:< zone; for a member that is not a quorate node, its zone or dc tag
|  *SUSP*
:< how many members suspect it now
|  *EPOCH*
:< epoch of its topology
|  *SHARDS*
:< shard replicas that it owns
|  *RTT*
:< round-trip time from here if it was queried directly; otherwise that of the probe under ACK, in whole milliseconds; none for a dead or stopped member
|  *ACK*
:< time since it last answered a direct probe from a queried member
|  *KEYS*, *LOAD*, *BYTES*
:< keys stored, client requests in flight, and bytes of keys and values; known only for members that were queried directly (*--all*)
|  *AGE*
:< time since the state changed, according to the first queried member that reported it
|  *INC*
:< incarnation number, which grows when the member announces itself again or refutes a suspicion
|  *BUILD*
:< its version
|  *TAGS*
:< tags of a member that is not a quorate node

# OPTIONS

*-a*, *--all*
	Query every member, also in a pipe and in every format. The status is 3 if one that is
	reported alive or suspect does not answer. With *--wait*, only those are queried.

*--diff*
	Query all members and print only where their views differ: the member, the field,
	each value, and which members reported it. _unknown_ means that they did not
	report the member at all. On a terminal, a matrix first shows who reaches whom: _yes_,
	_no_, _gossip_ (but no peer link), or _?_ (no answer). During a fault it replaces the list, which
	*--format plain* still prints.

*-w*, *--watch*
	Refresh the table continuously, full screen. Keys: _q_ quits, _h_ lists
	the letters that sort by a column, _r_ reverses, arrows and page keys scroll.
	If no given address answers, the members of the last answer are queried.

*-i*, *--interval*=TIME
	Refresh interval for *--watch*. Default: 1s.

*--wait*=COUNT
	Wait until every queried member answers and sees COUNT live members that match
	the filters. Then print the table and exit with status 0.

*-t*, *--timeout*=TIME
	Timeout per address, from 1ms to 1h (default: 3s, but on a terminal, 1s after
	the first answer). With *--wait*, the total time
	to wait (default: 30s). Write it as 500ms, 3s, 5m, or a number of seconds.

*--state*=STATE[,STATE...], *--region*=PATTERN, *--zone*=PATTERN, *--name*=PATTERN
	Show only members with these states, regions, zones or names. Patterns use shell
	wildcards: _\*_, _?_, _[a-z]_. The summary line still covers all members.

*-f*, *--format*=FORMAT
	_table_; _json_, one object on one line; _plain_, a line of cells separated by
	tabs for each member: name, address, state, zone, epoch, shards, keys, bytes,
	load, rtt (microseconds), ack, age (milliseconds), incarnation, suspicions,
	build, tags, and if any member has a region: region, lag; _-_ marks an unknown value.

*-n*, *--no-color*
	Disable colour. Colour is also off if NO_COLOR is set or the output is not a
	terminal.

*--label*=TEXT
	The label of the gossip pool.

*--secrets*=DIR
	Use the gossip key in a directory that *quorate secrets* has created. If no key is
	given, the variable *QUORATE_SECRETS* names the directory.

*--key-file*=FILE, *--key*=BASE64
	Keys for an encrypted pool: a file in the format of quorate-node's *gossip-key*
	setting, or a single key.

# JSON

The summary
	_healthy_; the addresses _asked_ and _answered_; the numbers of members _count_, _alive_, _suspect_,
	_dead_, _left_, _observers_, _disputed_, _incomplete_, _full_disks_ and _absent_ (owners that are down); _short_shards_ (without a
	majority; in a partition, on the side that has the fewest, as in *quorate cluster status*);
	_epoch_min_, _epoch_max_, and _digests_differ_ (two topologies have one epoch).

_tellers_
	Each queried _address_, with _name_, _rtt_us_, and _error_ or _answer_us_.

_members_
	_id_, _address_, _state_, _incarnation_, _disputed_, _observer_, _accusers_ and, if known, _age_ms_,
	_rtt_us_, _ack_age_ms_, _ack_rtt_ms_ and _tags_. A quorate node adds _name_, _zone_, _host_,
	_client_address_, _peer_address_, _build_, _cluster_, _digest_, _epoch_, _shards_, _weight_ and perhaps
	_region_, _lag_, _disk_stalled_ and _slow_cause_ (_disk_, _cpu_ or _network_). If queried directly, it adds _keys_, _bytes_, _repair_debt_ and _in_flight_.

_diagnosis_
	The _summary_, which is empty without a fault. _faults_, each with its _members_ and a _kind_: lost_shards, unfound_writes, partition,
	down, silent (down or cut off), unreachable, stopped, starting, loopback, old_release, packet_loss, link_timeouts,
	other_directory, gossip_port, peer_port, lost_link, one_way_link, certificate or,
	in *quorate cluster status*, no_answer. During a fault, the _sides_ that can serve requests
	separately, each with its _members_ that answered and its number of shards _without_quorum_, if known. _notes_, each with a _label_ and a _text_.
	_writes_ is present if disks or incomplete replicas keep further shards from taking writes, and says so in words.
	_lost_shards_ is present if the members that were asked report shards without any complete replica, as a list such as 3,8-11.

_differences_
	With *--diff*: _id_, _member_, _cell_ and _values_, each with a _value_ or null, and its _tellers_.

# EXIT STATUS

|[ 0
:< healthy; with *--wait*, COUNT members are alive; with *--diff*, there are also no differences
|  2
:< usage error
|  3
:< degraded: a fault is named, a member is suspect or dead, an owner is down, a disk is stalled, epochs or views
   differ, or an address does not answer
|  5
:< no address answers
|  8
:< standard output cannot be written, as on a full disk; if it was closed from the start, the other codes apply

# EXAMPLE

```
quorate-members 10.0.0.1:7401 10.0.0.2:7401
quorate-members --wait 3 --timeout 1m 10.0.0.1 && start-the-application
quorate-members --diff --format plain 10.0.0.1
```

# SEE ALSO

*quorate*(1), *quorate-node*(1)
