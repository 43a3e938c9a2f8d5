# SPDX-License-Identifier: Apache-2.0
#
# Prometheus alerting rules for nodes that are scraped as the job "quorate".
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeAway
        expr: up{job="quorate"} == 0
        for: 1m
      - alert: QuorateProcessDown
        expr: quorate_process_up == 0
        for: 1m
      - alert: QuorateFails # more than 1% of requests fail
        expr: >
          sum(rate(quorate_request_errors_total{code=~"UNAVAILABLE|TIMEOUT|OVERLOADED|DISK_FULL"}[5m]))
          > 0.01 * sum(rate(quorate_request_duration_seconds_count[5m]))
        for: 5m
      - alert: QuorateCopiesDiffer # for ten minutes: a node is down or is not catching up
        expr: quorate_repair_age_seconds > 600
      - alert: QuorateRepairStalled
        expr: quorate_shards_stalled > 0 or min by (job) (quorate_moves_idle_seconds) > 60
      - alert: QuorateShardsWithoutQuorum
        expr: quorate_shards_without_quorum > 0
        for: 1m
      - alert: QuorateExpiryBehind
        expr: quorate_expiry_lag_seconds > 300
      - alert: QuoratePassBehind
        expr: quorate_pass_lag_seconds > 6 * 3600
      - alert: QuorateDiskStalled
        expr: quorate_disk_stalled > 0
        for: 1m
      - alert: QuorateNodeSlow # the label `cause` is disk, cpu or network
        expr: quorate_slow_cause{cause!="none"} > 0
        for: 2m
      - alert: QuorateDiskLow
        expr: quorate_disk_free_bytes < 0.15 * quorate_disk_size_bytes
        for: 5m
      - alert: QuorateRefusesPuts # the disk is full
        expr: quorate_puts_refused > 0
      - alert: QuorateBackupOld # for daily backups with --metrics-file
        expr: >
          time() - quorate_backup_complete_timestamp_seconds > 26 * 3600
          or absent(quorate_backup_complete_timestamp_seconds)
        for: 10m
      - alert: QuorateCertificateEnds
        expr: quorate_certificate_end_seconds - time() < 30 * 86400
