# SPDX-License-Identifier: Apache-2.0
#
# Prometheus alerting rules for clusters that are each scraped as their own job. The severity is "critical"
# if requests fail or data is at risk now, and otherwise "warning". `manual` is a path in the sources,
# and below /usr/share/doc/quorate.
groups:
  - name: quorate
    rules:
      # A job had members within the last day and has none now, unless their cluster has moved to another job.
      # A node on an empty volume has no cluster. The job "quorate" needs no such history while it has targets.
      # If the targets have a label "cluster", Prometheus renames the node's label to "exported_cluster".
      - alert: QuorateClusterDown
        expr: >
          (count by (job) ((max_over_time(quorate_node_info{cluster=~"[0-9a-f]{16}"}[1d]) or max_over_time(quorate_node_info{exported_cluster!=""}[1d]))
          unless on (cluster, exported_cluster) quorate_node_info)
          unless on (job) (quorate_node_info{cluster=~"[0-9a-f]{16}"} or quorate_node_info{exported_cluster!=""}))
          or max by (job) (up{job="quorate"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No member of the job {{ $labels.job }} answers, so all requests may be failing."
          action: Run quorate-members --all. If the nodes are running, check their volumes and the targets of Prometheus.
          manual: docs/guide/monitor.md#scrape-with-prometheus
      - alert: QuorateMemberMissing
        expr: max by (job) (quorate_members - quorate_members_alive) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A member of the job {{ $labels.job }} is down or cut off, so its shards have one replica fewer."
          action: Run quorate cluster status, which names the fault.
          manual: docs/guide/members.md#faults
      - alert: QuorateNodeAway
        expr: up{job="quorate"} == 0 or (up == 0 and on (job, instance) max_over_time(quorate_members[1d]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer, so its shards may have one replica fewer."
          action: Run quorate cluster status, which names the fault.
          manual: docs/guide/members.md#faults
      - alert: QuorateProcessDown
        expr: quorate_process_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Process {{ $labels.process }} of {{ $labels.instance }} is down, so its shards have one replica fewer."
          action: Read the node's log to see why the process does not restart.
          manual: docs/guide/recover.md
      - alert: QuorateNodeFlapping
        expr: max by (job, member) (quorate_member_failures) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} keeps crashing, stalling or losing the network, and each failure delays or fails some requests."
          action: Check its log, its cable, its CPU limits and swap, and stop no other node meanwhile.
          manual: docs/guide/members.md#warnings
      - alert: QuorateFails
        expr: >
          sum by (job) (rate(quorate_request_errors_total{code=~"UNAVAILABLE|TIMEOUT|OVERLOADED|DISK_FULL"}[5m]))
          > 0.01 * sum by (job) (rate(quorate_request_duration_seconds_count[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than 1% of the requests of the job {{ $labels.job }} fail."
          action: Run quorate cluster status, and then quorate slow.
          manual: docs/guide/monitor.md#find-out-why-it-is-slow
      - alert: QuorateCopiesDiffer
        expr: quorate_repair_age_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "Replicas of {{ $labels.instance }} have differed for ten minutes, so reads at R=1 can be stale."
          action: Run quorate cluster status to find the node that is down or behind.
          manual: docs/guide/monitor.md
      - alert: QuorateRepairStalled
        expr: quorate_shards_stalled > 0 or min by (job) (quorate_moves_idle_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: A repair or a rebalancing makes no progress, so some data may have too few replicas.
          action: Run quorate cluster status --moves, which names the cause.
          manual: docs/guide/recover.md#limits-of-repair
      - alert: QuorateShardsWithoutQuorum
        expr: quorate_shards_without_quorum > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Compare-and-set and strict requests through {{ $labels.instance }} fail on some shards, and other reads can miss writes."
          action: Run quorate-members --all, which tells a crash from a partition.
          manual: docs/guide/members.md#faults
      - alert: QuorateShardsLost
        expr: max by (job) (quorate_shards_lost) > 0
        labels: {severity: critical}
        annotations:
          summary: "Some shards of the job {{ $labels.job }} have no complete replica, so reads of their keys fail."
          action: Check that all volumes are mounted. Then run quorate cluster accept-loss, which lists the shards and changes nothing.
          manual: docs/guide/recover.md#recover-lost-shards
      - alert: QuorateWritesUnfound
        expr: max by (job, removed) (quorate_unfound_writes) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A node lacks {{ $value }} writes that only a removed member can have ({{ $labels.removed }}), and backups may have stopped."
          action: Start that member. If its disk is gone, give the writes up by removing it a second time.
          manual: docs/guide/recover.md#remove-a-dead-node
      - alert: QuorateKeysDamaged
        expr: quorate_damaged_keys > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot rebuild corrupt keys, and reads of them fail if no other replica is intact."
          action: Bring all members up, check the disk, and find the keys in the node's log.
          manual: docs/guide/recover.md#rebuild-a-corrupt-node
      - alert: QuorateDigestAlarm
        expr: increase(quorate_digest_alarms_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas that should be equal differed on {{ $labels.instance }}, so reads may have returned wrong data."
          action: Run quorate verify --wait 1m, and read the ALARM lines in the node's log.
          manual: docs/guide/recover.md#rebuild-a-corrupt-node
      - alert: QuorateExpiryBehind
        expr: quorate_expiry_lag_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "Expired keys on {{ $labels.instance }} are hidden, but still use disk space and quota."
          action: Run quorate cluster status, which names the cause.
          manual: docs/reference/metrics.md
      - alert: QuoratePassBehind
        expr: quorate_pass_lag_seconds > 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "A background pass on {{ $labels.instance }} is six hours behind, so corruption can go unnoticed or listings be slow."
          action: Run quorate cluster status, which names the pass, and check the disk's load.
          manual: docs/guide/size.md
      - alert: QuorateDiskStalled
        expr: quorate_disk_stalled > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs, so writes that need this replica time out."
          action: Check the volume, and replace the node if it does not recover.
          manual: docs/guide/recover.md#disks
      - alert: QuorateNodeSlow
        expr: quorate_slow_cause{cause!="none"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slow ({{ $labels.cause }}), which delays the requests that need it."
          action: Run quorate slow, and check that resource.
          manual: docs/guide/monitor.md#slow-nodes
      - alert: QuorateDiskLow
        expr: quorate_disk_free_bytes < 0.15 * quorate_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is over 85% full, and the node will refuse puts once it is full."
          action: Delete keys, enlarge the volume or add a node.
          manual: docs/guide/recover.md#disks
      - alert: QuorateRefusesPuts
        expr: quorate_puts_refused > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses puts ({{ $labels.code }}), so writes that need this replica fail."
          action: Free space on its disk.
          manual: docs/guide/recover.md#disks
      - alert: QuorateBackupOld
        expr: >
          time() - quorate_backup_complete_timestamp_seconds > 26 * 3600
          or absent(quorate_backup_complete_timestamp_seconds)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No backup has completed for 26 hours, so a restore would lose more than a day of writes.
          action: Read the log of the daily quorate backup, and check that Prometheus scrapes its --metrics-file through a node exporter.
          manual: docs/guide/backup.md#schedule-backups
      - alert: QuorateCertificateEnds
        expr: quorate_certificate_end_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 30 days, after which new connections fail."
          action: Renew it with quorate secrets, and send SIGHUP to the node.
          manual: docs/guide/secure.md#renew-revoke-and-rotate
