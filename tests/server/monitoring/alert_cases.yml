# Unit tests for the alert rules, in the format of `promtool test rules`. Samples are one minute apart.
#
# Each test is named after its alert, and compares the list of all firing alerts at several times.
# The instance "a" has the problem. The other instances are healthy or just below the threshold.
rule_files: [../../../packaging/monitoring/beachdb-alerts.yml]
evaluation_interval: 1m
tests:
  - name: BeachDBNotScraped
    interval: 1m
    input_series:
      - {series: 'up{job="other", instance="a"}', values: 1x10}
      - {series: 'up{job="beachd-eu", instance="a"}', values: _x7 1x3}
    promql_expr_test:
      - {eval_time: 4m, expr: &firing 'sum without (alertstate) (ALERTS{alertstate="firing"})', exp_samples: []}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBNotScraped", severity="warning"}', value: 1}
      - {eval_time: 7m, expr: *firing, exp_samples: []}

  - name: BeachDBDown
    interval: 1m
    input_series:
      - &scraped {series: 'up{job="beachd", instance="b"}', values: 1x60}
      - {series: 'up{job="beachd-eu", instance="a"}', values: 1 0 0 1}
      - {series: 'up{job="other", instance="c"}', values: 0x3}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBDown", severity="critical", job="beachd-eu", instance="a"}', value: 1}
      - {eval_time: 3m, expr: *firing, exp_samples: []}

  - name: BeachDBNotReady
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_ready{instance="a"}', values: 1 0 0 1}
      - {series: 'beachd_ready{instance="b"}', values: 1x3}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBNotReady", severity="critical", instance="a"}', value: 1}
      - {eval_time: 3m, expr: *firing, exp_samples: []}

  - name: BeachDBWritesRejected
    # The counter of "b" is reset by a restart.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_writes_refused_total{instance="a"}', values: 0 0 1x10}
      - {series: 'beachd_writes_refused_total{instance="b"}', values: 7 7 0x10}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBWritesRejected", severity="critical", instance="a"}', value: 1}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  - name: BeachDBWriteOutcomeUnknown
    # The counter of "b" is reset by a restart.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_writes_unknown_total{instance="a"}', values: 0 0 1x10}
      - {series: 'beachd_writes_unknown_total{instance="b"}', values: 7 7 0x10}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBWriteOutcomeUnknown", severity="warning", instance="a"}', value: 1}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  - name: BeachDBRequestsTimeOut
    # The instance "b" has a single burst.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_deadlines_passed_total{instance="a"}', values: 0+1x7 7x10}
      - {series: 'beachd_deadlines_passed_total{instance="b"}', values: 0 50x17}
    promql_expr_test:
      - {eval_time: 6m, expr: *firing, exp_samples: []}
      - eval_time: 7m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBRequestsTimeOut", severity="critical", instance="a"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  - name: BeachDBConnectionsRejected
    # The counter of "b" is reset by a restart.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_connections_refused_total{instance="a"}', values: 0 0 1x10}
      - {series: 'beachd_connections_refused_total{instance="b"}', values: 7 7 0x10}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBConnectionsRejected", severity="critical", instance="a"}', value: 1}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  - name: BeachDBClientMemoryExhausted
    # The instance "b" has a single burst.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_refused_for_memory_total{instance="a"}', values: 0+1x7 7x10}
      - {series: 'beachd_refused_for_memory_total{instance="b"}', values: 0 50x17}
    promql_expr_test:
      - {eval_time: 6m, expr: *firing, exp_samples: []}
      - eval_time: 7m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBClientMemoryExhausted", severity="critical", instance="a"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  - name: BeachDBConnectionsNearLimit
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_connections{instance="a"}', values: 81x10 10}
      - {series: 'beachd_connections_max{instance="a"}', values: 100x11}
      - {series: 'beachd_connections{instance="b"}', values: 800x11}
      - {series: 'beachd_connections_max{instance="b"}', values: 1000x11}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBConnectionsNearLimit", severity="warning", instance="a"}', value: 1}
      - {eval_time: 11m, expr: *firing, exp_samples: []}

  - name: BeachDBClientMemoryNearLimit
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_client_memory_bytes{instance="a"}', values: 81x10 10}
      - {series: 'beachd_client_memory_max_bytes{instance="a"}', values: 100x11}
      - {series: 'beachd_client_memory_bytes{instance="b"}', values: 800x11}
      - {series: 'beachd_client_memory_max_bytes{instance="b"}', values: 1000x11}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBClientMemoryNearLimit", severity="warning", instance="a"}', value: 1}
      - {eval_time: 11m, expr: *firing, exp_samples: []}

  - name: BeachDBWritesStalled
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_write_stall_seconds_total{instance="a"}', values: 0+7x25 175x10}
      - {series: 'beachd_write_stall_seconds_total{instance="b"}', values: 0+5x35}
    promql_expr_test:
      - {eval_time: 15m, expr: *firing, exp_samples: []}
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBWritesStalled", severity="warning", instance="a"}', value: 1}
      - {eval_time: 31m, expr: *firing, exp_samples: []}

  - name: BeachDBDiskSpaceLow
    # The instance "a" is below the fixed threshold, and "c" is below the share of its tables.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_disk_free_bytes{instance="a"}', values: 268435455x10 268435456}
      - {series: 'beachd_disk_free_bytes{instance="b"}', values: 1000000000x11}
      - {series: 'beachd_table_bytes{instance="b"}', values: 4000000000x11}
      - {series: 'beachd_disk_free_bytes{instance="c"}', values: 999999999x10 1000000000}
      - {series: 'beachd_table_bytes{instance="c"}', values: 4000000000x11}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBDiskSpaceLow", severity="warning", instance="a"}', value: 1}
          - {labels: '{alertname="BeachDBDiskSpaceLow", severity="warning", instance="c"}', value: 1}
      - {eval_time: 11m, expr: *firing, exp_samples: []}

  - name: BeachDBDiskFillsUp
    # The disk of "a" has room for 200 minutes, and is then enlarged. That of "b" has room for 400.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_disk_free_bytes{instance="a"}', values: 20000000000-100000000x40 90000000000x10}
      - {series: 'beachd_disk_free_bytes{instance="b"}', values: 40000000000-100000000x50}
    promql_expr_test:
      - {eval_time: 30m, expr: *firing, exp_samples: []}
      - eval_time: 31m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBDiskFillsUp", severity="warning", instance="a"}', value: 1}
      - {eval_time: 50m, expr: *firing, exp_samples: []}

  - name: BeachDBCompactionsFail
    # Some retries of "a" succeed, and "b" fails only once.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_compaction_failing{instance="a"}', values: 1 1 0 1 0 0 1 1 1 1 1 0x10}
      - {series: 'beachd_compaction_failing{instance="b"}', values: 0 0 0 0 0 0 1 0x14}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBCompactionsFail", severity="warning", instance="a"}', value: 1}
      - {eval_time: 17m, expr: *firing, exp_samples: []}

  - name: BeachDBBackupOverdue
    # The instance "a" restarts after its backup, "b" makes another one, and "c" never makes any.
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x1565}
      - {series: 'beachd_last_backup_timestamp_seconds{instance="a"}', values: 0 60 0x1560 93780x2}
      - {series: 'beachd_last_backup_timestamp_seconds{instance="b"}', values: 0 60x1439 86460x124}
      - {series: 'beachd_last_backup_timestamp_seconds{instance="c"}', values: 0x1565}
    promql_expr_test:
      - {eval_time: 1561m, expr: *firing, exp_samples: []}
      - eval_time: 1562m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBBackupOverdue", severity="warning", instance="a"}', value: 1}
      - {eval_time: 1563m, expr: *firing, exp_samples: []}

  - name: BeachDBSaveFails
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_save_failures{instance="a"}', values: 0 1 0}
      - {series: 'beachd_save_failures{instance="b"}', values: 0 0 0}
    promql_expr_test:
      - {eval_time: 0m, expr: *firing, exp_samples: []}
      - eval_time: 1m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBSaveFails", severity="warning", instance="a"}', value: 1}
      - {eval_time: 2m, expr: *firing, exp_samples: []}

  - name: BeachDBReceiptsOmitted
    # The counter of "b" is reset by a restart.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_receipts_omitted_total{instance="a"}', values: 0 0 1x6}
      - {series: 'beachd_receipts_omitted_total{instance="b"}', values: 5 5 0x6}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBReceiptsOmitted", severity="warning", instance="a"}', value: 1}
      - {eval_time: 8m, expr: *firing, exp_samples: []}

  - name: BeachDBJobsCannotReturn
    # The returns of "b" fail only during a failover.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_receipts_failed_returns_total{instance="a"}', values: 0+60x7 420x5}
      - {series: 'beachd_receipts_failed_returns_total{instance="b"}', values: 0 3x12}
    promql_expr_test:
      - {eval_time: 6m, expr: *firing, exp_samples: []}
      - eval_time: 7m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBJobsCannotReturn", severity="warning", instance="a"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  - name: BeachDBWriteLatencyHigh
    # On "a", 2% of the requests are slow, and on "b" 0.5%. On the nearly idle "c", all are slow.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_request_duration_seconds_bucket{instance="a", route="write", le="0.065536"}', values: 0+588x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="a", route="write", le="0.262144"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="a", route="write", le="+Inf"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_count{instance="a", route="write"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="b", route="write", le="0.065536"}', values: 0+597x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="b", route="write", le="0.262144"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="b", route="write", le="+Inf"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_count{instance="b", route="write"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="c", route="write", le="0.065536"}', values: 0+0x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="c", route="write", le="0.262144"}', values: 0+30x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="c", route="write", le="+Inf"}', values: 0+30x15}
      - {series: 'beachd_request_duration_seconds_count{instance="c", route="write"}', values: 0+30x15}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing, exp_samples: []}
      - eval_time: 11m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBWriteLatencyHigh", severity="warning", instance="a", route="write"}', value: 1}
      - {eval_time: 21m, expr: *firing, exp_samples: []}

  - name: BeachDBReadLatencyHigh
    # On "a", 2% of the requests are slow, and on "b" 0.5%. On the nearly idle "c", all are slow.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_request_duration_seconds_bucket{instance="a", route="read", le="0.008192"}', values: 0+588x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="a", route="read", le="0.016384"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="a", route="read", le="+Inf"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_count{instance="a", route="read"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="b", route="read", le="0.008192"}', values: 0+597x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="b", route="read", le="0.016384"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="b", route="read", le="+Inf"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_count{instance="b", route="read"}', values: 0+600x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="c", route="read", le="0.008192"}', values: 0+0x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="c", route="read", le="0.016384"}', values: 0+30x15}
      - {series: 'beachd_request_duration_seconds_bucket{instance="c", route="read", le="+Inf"}', values: 0+30x15}
      - {series: 'beachd_request_duration_seconds_count{instance="c", route="read"}', values: 0+30x15}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing, exp_samples: []}
      - eval_time: 11m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBReadLatencyHigh", severity="warning", instance="a", route="read"}', value: 1}
      - {eval_time: 21m, expr: *firing, exp_samples: []}

  - name: BeachDBLoginsFail
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_logins_failed_total{instance="a"}', values: 0+70x25 1750x10}
      - {series: 'beachd_logins_failed_total{instance="b"}', values: 0+50x35}
    promql_expr_test:
      - {eval_time: 5m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBLoginsFail", severity="warning", instance="a"}', value: 1}
      - {eval_time: 31m, expr: *firing, exp_samples: []}

  - name: BeachDBCertificateExpiresSoon
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_certificate_expiry_seconds{instance="a", option="tls-cert"}', values: 1209600 1209540 7776000}
      - {series: 'beachd_certificate_expiry_seconds{instance="a", option="peer-ca"}', values: 1209720-60x2}
    promql_expr_test:
      - {eval_time: 0m, expr: *firing, exp_samples: []}
      - eval_time: 1m
        expr: *firing
        exp_samples:
          - labels: '{alertname="BeachDBCertificateExpiresSoon", severity="warning", instance="a", option="tls-cert"}'
            value: 1
      - {eval_time: 2m, expr: *firing, exp_samples: []}

  - name: BeachDBRestarted
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_uptime_seconds{instance="a"}', values: 9000 0+60x5}
    promql_expr_test:
      - {eval_time: 0m, expr: *firing, exp_samples: []}
      - eval_time: 1m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBRestarted", severity="info", instance="a"}', value: 1}
      - {eval_time: 6m, expr: *firing, exp_samples: []}

  - name: BeachDBNoLeader
    # The node "b" is scraped during an election.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_raft_has_leader{instance="a"}', values: 1 0 0 1}
      - {series: 'beachd_raft_has_leader{instance="b"}', values: 1 0 1 1}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBNoLeader", severity="critical", instance="a"}', value: 1}
      - {eval_time: 3m, expr: *firing, exp_samples: []}

  - name: BeachDBMemberDown
    # The leader changes from "a" to "b". Only the follower "c" reaches member 4, and only "c" misses member 5.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_raft_is_leader{job="beachd", instance="a"}', values: 1x2 0x3}
      - {series: 'beachd_raft_is_leader{job="beachd", instance="b"}', values: 0x2 1x3}
      - {series: 'beachd_raft_is_leader{job="beachd", instance="c"}', values: 0x6}
      - {series: 'beachd_raft_member_live{job="beachd", instance="a", member="4"}', values: 0x5 1}
      - {series: 'beachd_raft_member_live{job="beachd", instance="b", member="4"}', values: 0x5 1}
      - {series: 'beachd_raft_member_live{job="beachd", instance="c", member="4"}', values: 1x6}
      - {series: 'beachd_raft_member_live{job="beachd", instance="a", member="5"}', values: 1x6}
      - {series: 'beachd_raft_member_live{job="beachd", instance="b", member="5"}', values: 1x6}
      - {series: 'beachd_raft_member_live{job="beachd", instance="c", member="5"}', values: 0x6}
    promql_expr_test:
      - {eval_time: 4m, expr: *firing, exp_samples: []}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBMemberDown", severity="warning", job="beachd", member="4"}', value: 1}
      - {eval_time: 6m, expr: *firing, exp_samples: []}

  - name: BeachDBQuorumAtRisk
    # The cluster of five can lose another voter, and the cluster of one has lost none.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_raft_is_leader{job="three", instance="a"}', values: 1x6}
      - {series: 'beachd_raft_live_voters{job="three", instance="a"}', values: 2x5 3}
      - {series: 'beachd_raft_voters{job="three", instance="a"}', values: 3x6}
      - {series: 'beachd_raft_is_leader{job="five", instance="b"}', values: 1x6}
      - {series: 'beachd_raft_live_voters{job="five", instance="b"}', values: 4x6}
      - {series: 'beachd_raft_voters{job="five", instance="b"}', values: 5x6}
      - {series: 'beachd_raft_is_leader{job="five", instance="c"}', values: 0x6}
      - {series: 'beachd_raft_live_voters{job="five", instance="c"}', values: 3x6}
      - {series: 'beachd_raft_voters{job="five", instance="c"}', values: 5x6}
      - {series: 'beachd_raft_is_leader{job="one", instance="d"}', values: 1x6}
      - {series: 'beachd_raft_live_voters{job="one", instance="d"}', values: 1x6}
      - {series: 'beachd_raft_voters{job="one", instance="d"}', values: 1x6}
    promql_expr_test:
      - {eval_time: 4m, expr: *firing, exp_samples: []}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBQuorumAtRisk", severity="warning", job="three"}', value: 1}
      - {eval_time: 6m, expr: *firing, exp_samples: []}

  - name: BeachDBMemberLags
    # Member 3 lags because it was down, and the follower "b" has an outdated report of member 2.
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_raft_is_leader{job="beachd", instance="a"}', values: 1x11}
      - {series: 'beachd_raft_is_leader{job="beachd", instance="b"}', values: 0x11}
      - {series: 'beachd_raft_member_lag_entries{job="beachd", instance="a", member="1"}', values: 10001x10 0}
      - {series: 'beachd_raft_member_live{job="beachd", instance="a", member="1"}', values: 1x11}
      - {series: 'beachd_raft_member_lag_entries{job="beachd", instance="a", member="2"}', values: 10000x11}
      - {series: 'beachd_raft_member_live{job="beachd", instance="a", member="2"}', values: 1x11}
      - {series: 'beachd_raft_member_lag_entries{job="beachd", instance="a", member="3"}', values: 90000x11}
      - {series: 'beachd_raft_member_live{job="beachd", instance="a", member="3"}', values: 1x2 0x2 1x5}
      - {series: 'beachd_raft_member_lag_entries{job="beachd", instance="b", member="2"}', values: 90000x11}
      - {series: 'beachd_raft_member_live{job="beachd", instance="b", member="2"}', values: 1x11}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBMemberLags", severity="warning", job="beachd", member="1"}', value: 1}
      - {eval_time: 11m, expr: *firing, exp_samples: []}

  - name: BeachDBLeaderChangesOften
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_raft_leader_changes_total{job="beachd", instance="a"}', values: 1x15 2 3 4 5x20}
      - {series: 'beachd_raft_leader_changes_total{job="beachd", instance="b"}', values: 1x15 2 3 4 5x20}
      - {series: 'beachd_raft_leader_changes_total{job="calm", instance="c"}', values: 1x15 2 3x22}
    promql_expr_test:
      - {eval_time: 17m, expr: *firing, exp_samples: []}
      - eval_time: 19m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBLeaderChangesOften", severity="warning", job="beachd"}', value: 1}
      - {eval_time: 35m, expr: *firing, exp_samples: []}

  - name: BeachDBClusterUnhealthy
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_raft_healthy{job="beachd", instance="a"}', values: 0x10 1}
      - {series: 'beachd_raft_healthy{job="beachd", instance="b"}', values: 1x11}
      - {series: 'beachd_raft_healthy{job="calm", instance="c"}', values: 1x11}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBClusterUnhealthy", severity="warning", job="beachd"}', value: 1}
      - {eval_time: 11m, expr: *firing, exp_samples: []}

  - name: BeachDBShardUnavailable
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x2}
      - {series: 'beachd_shard_has_leader{job="beachd", instance="a", shard="5"}', values: 0x1 1}
      - {series: 'beachd_shard_has_leader{job="calm", instance="c", shard="5"}', values: 1x2}
    promql_expr_test:
      - {eval_time: 0m, expr: *firing, exp_samples: []}
      - eval_time: 1m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBShardUnavailable", severity="critical", job="beachd", shard="5"}', value: 1}
      - {eval_time: 2m, expr: *firing, exp_samples: []}

  - name: BeachDBShardsDegraded
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x31}
      - {series: 'beachd_shards_degraded{job="beachd", instance="a"}', values: 2x30 0}
      - {series: 'beachd_shards_degraded{job="calm", instance="c"}', values: 0x31}
    promql_expr_test:
      - {eval_time: 29m, expr: *firing, exp_samples: []}
      - eval_time: 30m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBShardsDegraded", severity="warning", job="beachd"}', value: 1}
      - {eval_time: 31m, expr: *firing, exp_samples: []}

  - name: BeachDBBalancerBlocked
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x31}
      - {series: 'beachd_shards_blocked{job="beachd", instance="a"}', values: 1x30 0}
      # One node that is cut off sees no place for any replica, but the balancer does.
      - {series: 'beachd_shards_blocked{job="calm", instance="c"}', values: 0x31}
      - {series: 'beachd_shards_blocked{job="calm", instance="d"}', values: 4x31}
    promql_expr_test:
      - {eval_time: 29m, expr: *firing, exp_samples: []}
      - eval_time: 30m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBBalancerBlocked", severity="warning", job="beachd"}', value: 1}
      - {eval_time: 31m, expr: *firing, exp_samples: []}

  - name: BeachDBBalancingTakesLong
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x361}
      - {series: 'beachd_shards_balanced{job="beachd", instance="a"}', values: 0x360 1}
      - {series: 'beachd_shards_balanced{job="calm", instance="c"}', values: 1x361}
    promql_expr_test:
      - {eval_time: 359m, expr: *firing, exp_samples: []}
      - eval_time: 360m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBBalancingTakesLong", severity="warning", job="beachd"}', value: 1}
      - {eval_time: 361m, expr: *firing, exp_samples: []}

  - name: BeachDBArchiveLags
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_archive_lag_seconds{instance="a"}', values: 1 61 121 0}
      - {series: 'beachd_archive_lag_seconds{instance="b"}', values: 60x3}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBArchiveLags", severity="warning", instance="a"}', value: 1}
      - {eval_time: 3m, expr: *firing, exp_samples: []}

  - name: BeachDBArchiveFails
    interval: 1m
    input_series:
      - *scraped
      - {series: 'beachd_archive_failing{instance="a"}', values: 1x10 0}
      - {series: 'beachd_archive_failing{instance="b"}', values: 1x4 0 1x5}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBArchiveFails", severity="warning", instance="a"}', value: 1}
      - {eval_time: 11m, expr: *firing, exp_samples: []}

  - name: BeachDBArchiveGap
    # The counter of "b" is reset by a restart.
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x70}
      - {series: 'beachd_archive_gaps_total{instance="a"}', values: 0x2 1x67}
      - {series: 'beachd_archive_gaps_total{instance="b"}', values: 2x2 0x67}
    promql_expr_test:
      - {eval_time: 2m, expr: *firing, exp_samples: []}
      - eval_time: 3m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBArchiveGap", severity="warning", instance="a"}', value: 1}
      - {eval_time: 65m, expr: *firing, exp_samples: []}

  - name: BeachDBArchiveBaseOverdue
    # The server "b" is idle, and "c" has never made a base.
    interval: 1m
    input_series:
      - {series: 'up{job="beachd", instance="b"}', values: 1x121}
      - {series: 'beachd_archive_last_base_timestamp_seconds{instance="a"}', values: 1000x120 9000}
      - {series: 'beachd_archive_restorable_to_timestamp_seconds{instance="a"}', values: 9000x121}
      - {series: 'beachd_archive_base_interval_seconds{instance="a"}', values: 3600x121}
      - {series: 'beachd_archive_last_base_timestamp_seconds{instance="b"}', values: 1x121}
      - {series: 'beachd_archive_restorable_to_timestamp_seconds{instance="b"}', values: 2x121}
      - {series: 'beachd_archive_base_interval_seconds{instance="b"}', values: 60x121}
      - {series: 'beachd_archive_last_base_timestamp_seconds{instance="c"}', values: 0x120 9000}
    promql_expr_test:
      - {eval_time: 119m, expr: *firing, exp_samples: []}
      - eval_time: 120m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BeachDBArchiveBaseOverdue", severity="warning", instance="a"}', value: 1}
          - {labels: '{alertname="BeachDBArchiveBaseOverdue", severity="warning", instance="c"}', value: 1}
      - {eval_time: 121m, expr: *firing, exp_samples: []}
