groups:
  - name: gache
    rules:
      - alert: GacheDown
        expr: up{job="gache"} == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Restart the node with the same command line. If the node exited by itself, the last line of its log gives the reason. A shard of three nodes stays available while one node is down. If Prometheus shows 401 or 403 for the target, check the login that Prometheus uses."
      - alert: GacheNoLeader
        expr: gache_server_has_leader == 0
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: "The node's /readyz lists the unreachable members. The shard accepts no writes until a majority of its voters is available."
      - alert: GacheLeaderServesNobody
        expr: gache_server_leader_serves == 0 and gache_server_has_leader == 1
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports that its leader is not executing writes"
          description: "Read /readyz on this instance for the reason. The leader has not transferred leadership, because no other member could resume writes sooner."
      - alert: GacheMayNotServe
        expr: gache_server_may_serve == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not allowed to serve requests for keys"
          description: "The node's /readyz gives the reason and the fix."
      - alert: GacheAlarm
        expr: gache_server_alarms > 0 or gache_cluster_warnings > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has raised an alarm"
          description: "Read the alarm in the node's log, or run gache cluster show. Typical causes are a nearly full disk, low memory, a stalled slot move, or a slot with two owners. docs/alarms.md has the fixes."
      - alert: GacheSlotsWithoutOwner
        expr: gache_slots_unassigned > 0 or gache_slots_unreachable > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports slots that no shard serves"
          description: "GET /readyz?scope=cluster lists these slots. GET /cluster shows which shard has no leader."
      - alert: GacheNoMachineMayFail
        expr: gache_server_failures_tolerated == 0 and gache_raft_members > 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports that a shard will lose its quorum if one more machine fails"
          description: "Run gache cluster show to see which shard is at risk. Restart its unresponsive member, or start a replacement node with --raft-join. To tolerate a failure, a shard needs three voters on three machines."
      - alert: GacheBackupOld
        expr: time() - max without (instance) (gache_backup_last_timestamp_seconds) > 26 * 3600 unless max without (instance) (gache_archive_last_timestamp_seconds) > time() - 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "no backup of the cluster has completed in the last 26 hours, and the cluster has no up-to-date archive"
          description: "Check the log of the job that runs gache backup. If there is no such job, set one up."
      - alert: GacheManyLeaderChanges
        expr: increase(gache_server_leader_changes_seen_total[15m]) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has seen frequent leader changes"
          description: "Members are losing their connections, or are too slow. Check the fsync latency, the CPU load and the network."
      - alert: GacheSlowSyncs
        expr: histogram_quantile(0.99, rate(gache_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the p99 fsync latency is above 100 ms"
          description: "Every write waits for an fsync on a majority of the voters. Find out what else writes to this disk, or use a faster disk."
      - alert: GacheSyncHangs
        expr: gache_disk_wal_unsynced_age_seconds > 1
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: an fsync hangs"
          description: "If this node is the leader, it transfers leadership after one second. Check the node's disk."
      - alert: GacheMemoryNearlyFull
        expr: gache_store_size_bytes / gache_store_limit_bytes > 0.85
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 85 % of its memory limit"
          description: "At the limit, writes are refused with 507 or OOM. Raise --max-memory on all members, delete keys, or move slots to another shard."
      - alert: GacheFollowerBehind
        expr: gache_raft_member_lag > 10000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} has a replication lag of {{ $value }} entries"
          description: "If the member needs entries that are no longer in the log, it gets a snapshot automatically. If the lag persists, the member's disk or network is too slow."
      - alert: GacheRefuses
        expr: sum by (instance) (rate(gache_http_answers_total{status=~"429|503|504|507"}[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses more than one HTTP request per second"
          description: "429 means too many requests. 503 means that there is no leader, or that slots are moving. 504 means that no quorum answered in time. 507 means that the memory or disk is full. For more information, see the 'detail' field of each error."
      - alert: GacheRedisRefuses
        expr: increase(gache_redis_refusals_total{kind!~"unsupported-.*"}[5m]) > 0
        for: 6m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing Redis commands: {{ $labels.kind }}"
          description: "These errors are specific to gache, and many client libraries hide them. The node's log shows the command and the fix."
      - alert: GacheRedisErrors
        expr: sum by (instance) (rate(gache_redis_commands_total{result="error"}[5m])) > 1 + 0.05 * sum by (instance) (rate(gache_redis_commands_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} answers more than 5 % of Redis commands with an error"
          description: "Run INFO errorstats to list the errors, and gache top to see the clients."
      - alert: GacheRedisSlow
        expr: sum by (instance) (rate(gache_redis_command_time_seconds_total[5m])) / sum by (instance) (rate(gache_redis_commands_total[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Redis commands take over 100 ms on average"
          description: "Run gache top to find the slow commands and the large keys. If all writes are slow, check the fsync latency."
      - alert: GacheRedisStopsShard
        expr: increase(gache_redis_stops_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a large command blocked the shard for over a second"
          description: "All clients of the shard had to wait. The node's log shows the command and the client that sent it. Split the command, or lower --max-command-time."
      - alert: GacheCertificateExpires
        expr: gache_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the API certificate expires within two weeks"
          description: "Put a new certificate into the --api-certificate file. The node loads it without a restart."
