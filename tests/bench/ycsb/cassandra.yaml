# SPDX-License-Identifier: Apache-2.0
#
# Cassandra 5 for three nodes that share two cores. lib.sh appends addresses, tokens and the sync mode.
cluster_name: bench
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: GossipingPropertyFileSnitch # prefers the local replica
num_tokens: 1
auto_bootstrap: false
auto_snapshot: false
crypto_provider:
  - class_name: org.apache.cassandra.security.JREProvider

# The storage engine of 5.0, which is off by default.
storage_compatibility_mode: NONE
sstable:
  selected_format: bti
memtable:
  configurations:
    default:
      class_name: TrieMemtable
memtable_allocation_type: offheap_objects
key_cache_size: 0MiB # BTI does not use it

# The data fits in memory, and the network is loopback.
disk_access_mode: mmap
internode_compression: none
compaction_throughput: 0MiB/s
trickle_fsync: true
concurrent_reads: 8
