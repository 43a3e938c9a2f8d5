# SPDX-License-Identifier: Apache-2.0
#
# For `promtool test rules`: each alert is silent at first, and later fires once with its severity.
rule_files: [../../../deploy/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="quorate"}', values: 1x20 0x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateNodeAway", alertstate="firing"})'
        eval_time: 19m
      - {expr: *alert, eval_time: 23m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_process_up{process="2"}', values: 1x20 0x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateProcessDown", alertstate="firing"})'
        eval_time: 19m
      - {expr: *alert, eval_time: 23m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_member_failures{instance="a", member="n4"}', values: 2x20 3x20}
      - {series: 'quorate_member_failures{instance="b", member="n4"}', values: 2x20 4x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateNodeFlapping", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_request_errors_total{code="TIMEOUT"}', values: 0+1x20 70+50x20}
      - {series: 'quorate_request_errors_total{code="INVALID"}', values: 0+500x40}
      - {series: 'quorate_request_duration_seconds_count', values: 0+1000x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateFails", alertstate="firing"})'
        eval_time: 24m
      - {expr: *alert, eval_time: 30m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_repair_age_seconds', values: 0+60x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateCopiesDiffer", alertstate="firing"})'
        eval_time: 10m
      - {expr: *alert, eval_time: 11m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_shards_stalled', values: 0x20 1x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateRepairStalled", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_moves_idle_seconds{instance="a"}', values: 900x40}
      - {series: 'quorate_moves_idle_seconds{instance="b"}', values: 0x20 61x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateRepairStalled", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_shards_lost{instance="a"}', values: 0x20 3x20}
      - {series: 'quorate_shards_lost{instance="b"}', values: 0x20 2x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateShardsLost", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_shards_without_quorum', values: 0x20 9x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateShardsWithoutQuorum", alertstate="firing"})'
        eval_time: 21m
      - {expr: *alert, eval_time: 22m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_unfound_writes{removed="n1"}', values: 0x20 9x20}
    promql_expr_test:
      - expr: &alert 'count by (removed) (ALERTS{alertname="QuorateWritesUnfound", alertstate="firing"})'
        eval_time: 21m
      - {expr: *alert, eval_time: 22m, exp_samples: [{labels: '{removed="n1"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_damaged_keys', values: 0 5 5 0x17 1x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateKeysDamaged", alertstate="firing"})'
        eval_time: 30m
      - {expr: *alert, eval_time: 31m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_digest_alarms_total', values: 0x20 1x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateDigestAlarm", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_expiry_lag_seconds', values: 0+60x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateExpiryBehind", alertstate="firing"})'
        eval_time: 5m
      - {expr: *alert, eval_time: 6m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_pass_lag_seconds', values: 0+3600x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuoratePassBehind", alertstate="firing"})'
        eval_time: 6m
      - {expr: *alert, eval_time: 7m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_disk_stalled', values: 0x20 1x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateDiskStalled", alertstate="firing"})'
        eval_time: 21m
      - {expr: *alert, eval_time: 22m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_slow_cause{cause="none"}', values: 1x40}
      - {series: 'quorate_slow_cause{cause="disk"}', values: _x21 1x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateNodeSlow", alertstate="firing"})'
        eval_time: 22m
      - {expr: *alert, eval_time: 23m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_disk_free_bytes', values: 16x20 14x20}
      - {series: 'quorate_disk_size_bytes', values: 100x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateDiskLow", alertstate="firing"})'
        eval_time: 25m
      - {expr: *alert, eval_time: 26m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_puts_refused', values: 0x20 1x20}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateRefusesPuts", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="critical"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_backup_complete_timestamp_seconds', values: -92400x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateBackupOld", alertstate="firing"})'
        eval_time: 30m
      - {expr: *alert, eval_time: 31m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateBackupOld", alertstate="firing"})'
        eval_time: 9m
      - {expr: *alert, eval_time: 10m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'quorate_certificate_end_seconds', values: 2593200x40}
    promql_expr_test:
      - expr: &alert 'count by (severity) (ALERTS{alertname="QuorateCertificateEnds", alertstate="firing"})'
        eval_time: 20m
      - {expr: *alert, eval_time: 21m, exp_samples: [{labels: '{severity="warning"}', value: 1}]}
  # All nodes of one cluster are killed and return, beside a healthy cluster and an unrelated job.
  - interval: 1m
    input_series:
      - &backup {series: quorate_backup_complete_timestamp_seconds, values: 0+60x1500}
      - {series: 'up{job="shop", instance="a"}', values: 1x9 0x9 1x9}
      - {series: 'quorate_members{job="shop", instance="a"}', values: 2x9 stale _x9 2x9}
      - {series: 'quorate_node_info{job="shop", instance="a", cluster="0000000000000001"}', values: 1x9 stale _x9 1x9}
      - {series: 'up{job="shop", instance="b"}', values: 1x9 0x9 1x9}
      - {series: 'quorate_members{job="shop", instance="b"}', values: 2x9 stale _x9 2x9}
      - {series: 'quorate_node_info{job="shop", instance="b", cluster="0000000000000001"}', values: 1x9 stale _x9 1x9}
      - {series: 'up{job="quorate", instance="c"}', values: 1x30}
      - {series: 'quorate_members{job="quorate", instance="c"}', values: 1x30}
      - {series: 'quorate_node_info{job="quorate", instance="c", cluster="0000000000000002"}', values: 1x30}
      - {series: 'up{job="web", instance="d"}', values: 0x30}
    promql_expr_test:
      - expr: &firing 'count by (alertname, job, severity) (ALERTS{alertstate="firing"})'
        eval_time: 9m
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="shop", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateNodeAway", job="shop", severity="warning"}', value: 2}
      - expr: *firing
        eval_time: 20m
  # The nodes were already down when Prometheus started.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'up{job="quorate", instance="a"}', values: 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="quorate", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateNodeAway", job="quorate", severity="warning"}', value: 1}
  # One target vanishes from service discovery, and then the other. The alert lasts for a day.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'up{job="shop", instance="a"}', values: 1x4 stale}
      - {series: 'quorate_members{job="shop", instance="a"}', values: 2x4 stale}
      - {series: 'quorate_node_info{job="shop", instance="a", cluster="0000000000000001"}', values: 1x4 stale}
      - {series: 'up{job="shop", instance="b"}', values: 1x9 stale}
      - {series: 'quorate_members{job="shop", instance="b"}', values: 2x9 stale}
      - {series: 'quorate_node_info{job="shop", instance="b", cluster="0000000000000001"}', values: 1x9 stale}
      - {series: 'quorate_members_alive{job="shop", instance="b"}', values: 2x4 1x4 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="QuorateMemberMissing", job="shop", severity="warning"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="shop", severity="critical"}', value: 1}
      - expr: *firing
        eval_time: 24h
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="shop", severity="critical"}', value: 1}
      - expr: *firing
        eval_time: 24h11m
  # A job is renamed.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'up{job="quorate", instance="a"}', values: 1x9 stale}
      - {series: 'quorate_members{job="quorate", instance="a"}', values: 1x9 stale}
      - {series: 'quorate_node_info{job="quorate", instance="a", cluster="0000000000000001"}', values: 1x9 stale}
      - {series: 'up{job="shop", instance="a"}', values: _x10 1x20}
      - {series: 'quorate_members{job="shop", instance="a"}', values: _x10 1x20}
      - {series: 'quorate_node_info{job="shop", instance="a", cluster="0000000000000001"}', values: _x10 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
      - expr: *firing
        eval_time: 30m
  # The targets of two jobs have the same label "cluster", and one cluster dies.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'quorate_node_info{job="stage", cluster="db1", exported_cluster="0000000000000001"}', values: 1x20}
      - {series: 'quorate_node_info{job="shop", cluster="db1", exported_cluster="0000000000000002"}', values: 1x9 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="shop", severity="critical"}', value: 1}
  # With that label, one job is renamed after its node was scraped without a cluster, and another returns on an empty volume.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'quorate_node_info{job="old", cluster="db1"}', values: 1x2 stale}
      - {series: 'quorate_node_info{job="old", cluster="db1", exported_cluster="0000000000000001"}', values: _x3 1x6 stale}
      - {series: 'quorate_node_info{job="new", cluster="db1", exported_cluster="0000000000000001"}', values: _x10 1x20}
      - {series: 'quorate_node_info{job="shop", cluster="db1", exported_cluster="0000000000000002"}', values: 1x19 stale}
      - {series: 'quorate_node_info{job="shop", cluster="db1"}', values: _x20 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
      - expr: *firing
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="shop", severity="critical"}', value: 1}
  # Three clusters use the same pod name. One dies, and one returns on an empty volume and is later created again.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'quorate_node_info{job="stage", instance="a", cluster="0000000000000001"}', values: 1x30}
      - {series: 'quorate_node_info{job="shop", instance="a", cluster="0000000000000002"}', values: 1x9 stale _x9 1x9}
      - {series: 'quorate_node_info{job="empty", instance="a", cluster="0000000000000003"}', values: 1x9 stale}
      - {series: 'quorate_node_info{job="empty", instance="a"}', values: _x10 1x9 stale}
      - {series: 'quorate_node_info{job="empty", instance="a", cluster="0000000000000004"}', values: _x20 1x9}
      - {series: 'quorate_node_info{job="new", instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuorateClusterDown", job="shop", severity="critical"}', value: 1}
          - {labels: '{alertname="QuorateClusterDown", job="empty", severity="critical"}', value: 1}
      - expr: *firing
        eval_time: 20m
  # In a slow rolling restart, the second node returns at another address.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'up{job="quorate", instance="a"}', values: 1x4 0x2 1x20}
      - {series: 'quorate_members{job="quorate", instance="a"}', values: 2x4 stale _x2 2x20}
      - {series: 'quorate_node_info{job="quorate", instance="a", cluster="0000000000000001"}', values: 1x4 stale _x2 1x20}
      - {series: 'up{job="quorate", instance="b"}', values: 1x9 stale}
      - {series: 'quorate_members{job="quorate", instance="b"}', values: 2x9 stale}
      - {series: 'quorate_node_info{job="quorate", instance="b", cluster="0000000000000001"}', values: 1x9 stale}
      - {series: 'up{job="quorate", instance="c"}', values: _x13 1x20}
      - {series: 'quorate_members{job="quorate", instance="c"}', values: _x13 2x20}
      - {series: 'quorate_node_info{job="quorate", instance="c", cluster="0000000000000001"}', values: _x13 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="QuorateNodeAway", job="quorate", severity="warning"}', value: 1}
      - expr: *firing
        eval_time: 12m
      - expr: *firing
        eval_time: 20m
  # A large cluster does not hide the failures of a small one.
  - interval: 1m
    input_series:
      - *backup
      - {series: 'quorate_request_errors_total{job="shop", code="TIMEOUT"}', values: 0+10x20}
      - {series: 'quorate_request_duration_seconds_count{job="shop"}', values: 0+10x20}
      - {series: 'quorate_request_duration_seconds_count{job="quorate"}', values: 0+100000x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuorateFails", job="shop", severity="critical"}', value: 1}
