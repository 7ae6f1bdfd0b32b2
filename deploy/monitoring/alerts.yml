groups:
  - name: gache
    rules:
      - alert: GacheDown
        expr: up{job="gache"} == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The last line of its log has the reason if the node exited by itself. Start it again with the same command line. A shard of three serves while one node is down. If Prometheus shows 401 or 403 for the target, check its login."
      - alert: GacheNoLeader
        expr: gache_server_has_leader == 0
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: "Its /readyz names the members that cannot be reached. Without a majority there are no writes."
      - alert: GacheLeaderServesNobody
        expr: gache_server_leader_serves == 0 and gache_server_has_leader == 1
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has a leader that executes no writes"
          description: "Its /readyz says why. The leader has not handed over, because no other member would be faster."
      - alert: GacheMayNotServe
        expr: gache_server_may_serve == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} may not serve"
          description: "Its /readyz says why, and what to do."
      - alert: GacheAlarm
        expr: gache_server_alarms > 0 or gache_cluster_warnings > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has raised an alarm"
          description: "Its log and gache cluster show have the text: for example a nearly full disk or memory, a move without progress, or a slot with two owners. docs/alarms.md has the fixes."
      - alert: GacheSlotsWithoutOwner
        expr: gache_slots_unassigned > 0 or gache_slots_unreachable > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports slots that no shard serves"
          description: "GET /readyz?scope=cluster names them. GET /cluster shows which shard has no leader."
      - alert: GacheNoMachineMayFail
        expr: gache_server_failures_tolerated == 0 and gache_raft_members > 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports a shard that loses its quorum if one more machine fails"
          description: "gache cluster show names the shard. Start its unresponsive member again, or start a new node with --raft-join to replace it. A shard needs three voters on three machines."
      - alert: GacheBackupOld
        expr: time() - max without (instance) (gache_backup_last_timestamp_seconds) > 26 * 3600 unless max without (instance) (gache_archive_last_timestamp_seconds) > time() - 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "no backup of the cluster has completed in the last 26 hours, and it has no recent archive"
          description: "Read the log of the job that runs gache backup, or set one up."
      - alert: GacheManyLeaderChanges
        expr: increase(gache_server_leader_changes_seen_total[15m]) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} saw the leader change often"
          description: "Members lose their connections or are too slow. Check the fsync latency, the CPU load and the network."
      - alert: GacheSlowSyncs
        expr: histogram_quantile(0.99, rate(gache_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the p99 of fsync is above 100 ms"
          description: "Every write waits for the disks of a majority. Find out what else writes to this disk, or use a faster one."
      - alert: GacheSyncHangs
        expr: gache_disk_wal_unsynced_age_seconds > 1
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: an fsync hangs"
          description: "The node hands leadership over after a second. Check the disk."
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
          description: "If it needs entries that are no longer in the log, it gets a snapshot automatically. If the lag stays, its disk or network is too slow."
      - alert: GacheRefuses
        expr: sum by (instance) (rate(gache_http_answers_total{status=~"429|503|504|507"}[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses more than one request a second"
          description: "429: too many requests; 503: no leader, or slots that are moving; 504: no quorum in time; 507: memory or disk is full. The field detail of each error says more."
      - alert: GacheRedisRefuses
        expr: increase(gache_redis_refusals_total{kind!~"unsupported-.*"}[5m]) > 0
        for: 6m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing Redis commands: {{ $labels.kind }}"
          description: "Redis would not give these errors, and many libraries hide them. The node's log names the command and the fix."
      - alert: GacheRedisErrors
        expr: sum by (instance) (rate(gache_redis_commands_total{result="error"}[5m])) > 1 + 0.05 * sum by (instance) (rate(gache_redis_commands_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} answers more than 5 % of Redis commands with an error"
          description: "INFO errorstats names the errors, and gache top the clients."
      - alert: GacheRedisSlow
        expr: sum by (instance) (rate(gache_redis_command_time_seconds_total[5m])) / sum by (instance) (rate(gache_redis_commands_total[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Redis commands take over 100 ms on average"
          description: "gache top shows the slow commands and the large keys. If all writes are slow, check the fsync latency."
      - alert: GacheRedisStopsShard
        expr: increase(gache_redis_stops_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a large command stopped its shard for over a second"
          description: "All clients of the shard waited. The node's log names the command and its client. Split the command, or lower --max-command-time."
      - alert: GacheCertificateExpires
        expr: gache_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the certificate of the API expires within two weeks"
          description: "Put a new one into the file of --api-certificate. The node uses it without a restart."
