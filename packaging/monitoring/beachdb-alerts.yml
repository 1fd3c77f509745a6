# Prometheus alert rules for beachd. Add this file to rule_files in prometheus.yml.
#
# The rules expect a scrape interval of at most one minute, and a scrape job whose name starts with
# "beachd". Give each cluster its own job. The thresholds are starting points, so adjust them to
# your workload and disk.
#
# The severity "critical" means that clients get errors, "warning" announces a problem, and "info"
# needs no action if the event was planned.
groups:
  - name: beachdb-server
    rules:
      - alert: BeachDBNotScraped
        expr: absent(up{job=~"beachd.*"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus has no beachd target.
          cause: No scrape job whose name starts with "beachd" has a target, so BeachDBDown cannot fire.
          remedy: Add or rename the scrape job, or change the job name in the alert rules.

      - alert: BeachDBDown
        expr: up{job=~"beachd.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          cause: The server has stopped, is still recovering, is unreachable, or rejects the login of Prometheus.
          remedy: >-
            Read the scrape error on the targets page of Prometheus. If the server has stopped, read its log with
            `journalctl -u beachd`. `beachd --help` explains the exit codes.

      - alert: BeachDBNotReady
        expr: beachd_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The server {{ $labels.instance }} is not ready.
          cause: The server is stopping, or it needs a restart, for example because a disk sync failed.
          remedy: Read `messages` in /status. After a disk failure, check the disk and then restart the server.

      - alert: BeachDBWritesRejected
        expr: increase(beachd_writes_refused_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: The server {{ $labels.instance }} rejects writes.
          cause: The disk is full or has failed.
          remedy: >-
            Read `messages` in /status. If the disk is full, free some space; writes then resume without a restart.

      - alert: BeachDBWriteOutcomeUnknown
        expr: increase(beachd_writes_unknown_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The server {{ $labels.instance }} answered writes with the error UNKNOWN.
          cause: >-
            A write timed out, a disk sync failed, or the cluster lost its leader during a write. These writes may or
            may not have been applied.
          remedy: >-
            Check the disk for errors and high latency, and a cluster for a failover. Clients may repeat these writes
            only if they are idempotent.

      - alert: BeachDBRequestsTimeOut
        # The duration is longer than the range, so that a single timeout does not fire the alert.
        expr: rate(beachd_deadlines_passed_total[5m]) > 0
        for: 6m
        labels: {severity: critical}
        annotations:
          summary: Requests to {{ $labels.instance }} keep timing out.
          cause: The server is overloaded, its disk is slow, or the deadline of the requests is too short.
          remedy: Run `LATENCY DOCTOR` to see where slow requests spend their time.

      - alert: BeachDBConnectionsRejected
        expr: increase(beachd_connections_refused_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: The server {{ $labels.instance }} rejects new connections.
          cause: The server has reached its connection limit.
          remedy: Look for a connection leak with `CLIENT LIST`, or raise max-connections and the open file limit.

      - alert: BeachDBClientMemoryExhausted
        # The duration is longer than the range, so that a single large request does not fire the alert.
        expr: rate(beachd_refused_for_memory_total[5m]) > 0
        for: 6m
        labels: {severity: critical}
        annotations:
          summary: The server {{ $labels.instance }} keeps rejecting requests for lack of memory.
          cause: The requests or their replies do not fit into client-memory.
          remedy: Raise client-memory, or send smaller requests.

      - alert: BeachDBConnectionsNearLimit
        expr: beachd_connections / beachd_connections_max > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The server {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its connection limit.
          cause: Clients leak connections, or their connection pools are too large for the limit.
          remedy: Find these clients with `CLIENT LIST`, or raise max-connections and the open file limit.

      - alert: BeachDBClientMemoryNearLimit
        expr: beachd_client_memory_bytes / beachd_client_memory_max_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clients of {{ $labels.instance }} use {{ $value | humanizePercentage }} of client-memory.
          cause: Clients send large requests, read their replies slowly, or keep transactions and scans open.
          remedy: Find the clients that use the most memory with `CLIENT LIST`, or raise client-memory.

      - alert: BeachDBWritesStalled
        expr: rate(beachd_write_stall_seconds_total[5m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The server {{ $labels.instance }} stalls writes {{ $value | humanizePercentage }} of the time.
          cause: Flushes or compactions cannot keep up with the writes.
          remedy: Raise compaction-threads or write-buffer, or use a faster disk.

      - alert: BeachDBDiskSpaceLow
        # Compactions need space in proportion to the data, and the logs need a fixed amount.
        expr: beachd_disk_free_bytes < 256 * 1024 * 1024 or beachd_disk_free_bytes < beachd_table_bytes / 4
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B of free space.
          cause: The data has grown, or other files fill the disk. On a full disk, the server rejects writes.
          remedy: Enlarge the volume, or delete keys or other files.

      - alert: BeachDBDiskFillsUp
        expr: predict_linear(beachd_disk_free_bytes[1h], 4 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within four hours.
          cause: The free space has shrunk steadily for half an hour.
          remedy: Enlarge the volume, or find the client or the program that writes so much.

      - alert: BeachDBCompactionsFail
        # The range bridges the retries that succeed, and the duration ignores a single failure.
        expr: max_over_time(beachd_compaction_failing[5m]) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Flushes or compactions keep failing on {{ $labels.instance }}.
          cause: The disk is full or failing, or a table file is damaged. Writes may stall, and space is not reclaimed.
          remedy: Read `messages` in /status, which has the error. Free some space, or run `beach verify`.

      - alert: BeachDBBackupOverdue
        # The metric is 0 until the first backup of a process, so the range bridges restarts.
        expr: time() - (max_over_time(beachd_last_backup_timestamp_seconds[7d]) > 0) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: The last backup of {{ $labels.instance }} was {{ $value | humanizeDuration }} ago.
          cause: The job that runs `beach backup create` has stopped, or its backups fail.
          remedy: >-
            Run the backup by hand, and read its error. Change this rule if you back up less often than daily,
            or not always the same node of a cluster.

      - alert: BeachDBSaveFails
        expr: beachd_save_failures > 0
        labels: {severity: warning}
        annotations:
          summary: The snapshot file of {{ $labels.instance }} is outdated, because its last save has failed.
          cause: The disk is too full, or Redis could not load a key. The database itself has all writes.
          remedy: Run `SAVE`, and read its error.

      - alert: BeachDBReceiptsOmitted
        expr: increase(beachd_receipts_omitted_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The server {{ $labels.instance }} hands out jobs without receipts, so a failure can lose them.
          cause: A receipt would exceed a size limit or client-memory, or the disk is full.
          remedy: >-
            Search the log for "without a receipt". Take fewer jobs at once, raise the limit that the log names, or
            free disk space.

      - alert: BeachDBJobsCannotReturn
        # The duration is longer than the range, so that a single failover does not fire the alert.
        expr: rate(beachd_receipts_failed_returns_total[5m]) > 0
        for: 6m
        labels: {severity: warning}
        annotations:
          summary: The server {{ $labels.instance }} cannot return unconfirmed jobs to their queue.
          cause: The queue's key holds another type, or the server cannot write. The jobs stay in their receipts.
          remedy: >-
            Search the log for "cannot return", and find the old receipts with `BEACH.RECEIPTS LIST`. Rename the key
            that is in their way, or rescue the jobs with `BEACH.RECEIPTS SHOW` and then drop the receipts.

      - alert: BeachDBWriteLatencyHigh
        # The second condition ignores a nearly idle server, where one slow request sets the percentile.
        expr: >-
          histogram_quantile(0.99, rate(beachd_request_duration_seconds_bucket{route="write"}[5m])) > 0.1
          and rate(beachd_request_duration_seconds_count{route="write"}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 write latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          cause: Disk syncs are slow, the engine stalls writes, or long scripts and transactions delay other writes.
          remedy: Run `LATENCY DOCTOR`, and check the sync latency and the write stalls on the dashboard.

      - alert: BeachDBReadLatencyHigh
        expr: >-
          histogram_quantile(0.99, rate(beachd_request_duration_seconds_bucket{route="read"}[5m])) > 0.01
          and rate(beachd_request_duration_seconds_count{route="read"}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 read latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          cause: The working set does not fit into memory, or the server is overloaded.
          remedy: Run `LATENCY DOCTOR`. If many reads go to the disk, raise the option memory or add RAM.

      - alert: BeachDBLoginsFail
        expr: rate(beachd_logins_failed_total[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanize }} logins per second fail on {{ $labels.instance }}.'
          cause: A client uses an outdated password, or is guessing passwords. Other logins queue behind its attempts.
          remedy: Find the client's address in the server's log, and then correct its password or block it.

      - alert: BeachDBCertificateExpiresSoon
        expr: beachd_certificate_expiry_seconds < 14 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: A certificate in {{ $labels.option }} of {{ $labels.instance }} has less than 14 days left.
          cause: >-
            The certificate was not renewed, or the server has not reloaded it. After it expires, clients and other
            nodes cannot open new connections.
          remedy: >-
            Renew the certificate, or remove it from the file if it is an unused CA. Then send SIGHUP, and check that
            the server logs `reloaded`.

      - alert: BeachDBRestarted
        expr: beachd_uptime_seconds < 300
        labels: {severity: info}
        annotations:
          summary: The server {{ $labels.instance }} started less than five minutes ago.
          cause: An operator started the server, or it was restarted after a crash or by the out-of-memory killer.
          remedy: If the restart was not planned, read the server's log and the kernel's log.

  # A standalone server has none of the metrics of this group, so it never fires these alerts.
  #
  # Every node reports on every member. The alerts about members use only the leader's report, so
  # that one problem fires one alert. They drop the label "instance", so that a change of leader
  # does not restart their duration.
  - name: beachdb-cluster
    rules:
      - alert: BeachDBNoLeader
        expr: beachd_raft_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node {{ $labels.instance }} has no leader.
          cause: The node cannot reach a majority of the voters, has not joined the cluster yet, or was removed.
          remedy: >-
            Run `beach cluster status` against this node. Start the members that it reports as missing, or repair the
            network.

      - alert: BeachDBMemberDown
        expr: max without (instance) (beachd_raft_member_live and ignoring (member) beachd_raft_is_leader == 1) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader of {{ $labels.job }} cannot reach the member {{ $labels.member }}.
          cause: The member has stopped, or the network between it and the leader has failed.
          remedy: >-
            Run `beach cluster status` for the member's address, and start it or repair the network. If it is lost for
            good, start a new node with `--cluster join` and run `beach cluster replace {{ $labels.member }}`.

      - alert: BeachDBQuorumAtRisk
        expr: >-
          max without (instance) (
          beachd_raft_live_voters < beachd_raft_voters
          and beachd_raft_live_voters <= floor(beachd_raft_voters / 2) + 1
          and beachd_raft_is_leader == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster {{ $labels.job }} cannot tolerate another failure.
          cause: Voters are missing, and the leader needs all of the remaining {{ $value }} for a quorum.
          remedy: Do not stop another node. Run `beach cluster status`, and start or replace the missing members.

      - alert: BeachDBMemberLags
        expr: >-
          max without (instance) (
          beachd_raft_member_lag_entries
          and beachd_raft_member_live == 1
          and ignoring (member) beachd_raft_is_leader == 1) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The member {{ $labels.member }} of {{ $labels.job }} is {{ $value | humanize }} log entries behind.
          cause: The member's disk is slow or full, its network is slow, or it is fetching a snapshot.
          remedy: >-
            Run `beach cluster status`. For a snapshot, wait or raise snapshot-rate on the leader. Otherwise check the
            member's disk and network.

      - alert: BeachDBLeaderChangesOften
        expr: max without (instance) (increase(beachd_raft_leader_changes_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: The leader of {{ $labels.job }} changed more than three times in 15 minutes.
          cause: Nodes restart, or slow disks, overload or packet loss delay the leader's messages.
          remedy: Check the disks and the network between the nodes, or raise election-timeout.

      - alert: BeachDBClusterUnhealthy
        expr: min without (instance) (beachd_raft_healthy) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node of {{ $labels.job }} reports that the cluster is not healthy.
          cause: >-
            A member is missing, behind or low on disk space, or its data, clock, configuration or version differs from
            that of the other members.
          remedy: Run `beach cluster status`, which names each problem and its remedy.

      - alert: BeachDBShardUnavailable
        expr: min without (instance) (beachd_shard_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Shard {{ $labels.shard }} of {{ $labels.job }} has no leader.
          cause: >-
            A majority of the shard's replicas is down, or a node cannot reach its leader. Requests for its slots fail.
          remedy: Run `beach cluster status`. Start the members that hold the shard, or repair the network.

      - alert: BeachDBShardsDegraded
        expr: min without (instance) (beachd_shards_degraded) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} have too few working replicas."
          cause: >-
            A member is down or has lost replicas, and the balancer has not replaced them.
          remedy: Run `beach cluster status`. Start the missing member, or add a node with enough space.

      - alert: BeachDBBalancerBlocked
        expr: min without (instance) (beachd_shards_blocked) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The balancer of {{ $labels.job }} cannot split or repair {{ $value }} shards.
          cause: >-
            The nodes lack the free space or the memory for a split or for another replica, or a limit on shards is reached.
          remedy: Run `beach cluster status`, which names the limit. Add a node, enlarge a disk, or raise the option memory.

      - alert: BeachDBBalancingTakesLong
        expr: max without (instance) (beachd_shards_balanced) == 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: The shards of {{ $labels.job }} have not come to rest for six hours.
          cause: >-
            A split, a purge or a move is slow or makes no progress.
          remedy: Run `beach cluster status`, which shows each change. Check the disks, or raise snapshot-rate.

  - name: beachdb-archive
    rules:
      - alert: BeachDBArchiveLags
        expr: beachd_archive_lag_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ $labels.instance }} lacks the writes of the last {{ $value | humanizeDuration }}.
          cause: The store is unreachable, refuses the uploads, or is slower than the writes.
          remedy: Read `messages` in /status, and repair the store before the backlog reaches its limit.

      - alert: BeachDBArchiveFails
        expr: beachd_archive_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ $labels.instance }} has a problem.
          cause: The store fails or belongs to another database, or the server cannot make a base.
          remedy: Read `messages` in /status, which names the problem and its remedy.

      - alert: BeachDBArchiveGap
        expr: increase(beachd_archive_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ $labels.instance }} has a new gap, whose time cannot be restored.
          cause: The store was away for longer than the backlog could be kept, the disk was nearly full, or a clock was wrong.
          remedy: >-
            Check with `beach backup list` that a new base follows the gap. Free disk space, or raise a lowered archive-buffer.

      - alert: BeachDBArchiveBaseOverdue
        # An idle server makes no base, so the rule compares the base with the last archived write.
        expr: >-
          beachd_archive_last_base_timestamp_seconds == 0
          or beachd_archive_restorable_to_timestamp_seconds - beachd_archive_last_base_timestamp_seconds
          > 2 * beachd_archive_base_interval_seconds
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ $labels.instance }} has no recent base.
          cause: The uploads of the bases fail or are too slow. Restores take longer, and nothing is pruned.
          remedy: Read `messages` in /status. Free disk space, or run `beach verify` if a table is damaged.
