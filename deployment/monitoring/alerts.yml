# Prometheus alert rules for Backstay. To test changes: promtool test rules alerts-test.yml
# Names with "~" are deleted or quarantined copies of volumes, which are not backed up.
groups:
  - name: backstay-volumes
    rules:
      # The limits are those of "backstay check". A volume counts as continuous for a day after its storage
      # server last said so, because that server may be the one that failed. For a VM, that ends as soon as
      # the server is back, or another one has taken over.
      - alert: BackstayContinuousBackupLate
        expr: |
          min by (group, volume) (backstay_restorable_age_seconds{volume!~".*~.*"}) > 900
          and on (group, volume)
          (max_over_time(backstay_log_protected[1d]) == 1 or backstay_log_discarded == 1
            or backstay_vm_continuous == 1
            or (last_over_time(backstay_vm_continuous[1d]) == 1
              unless on (job, instance) up == 1 unless on (group, volume) backstay_vm_continuous))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The newest restorable state of {{ $labels.volume }} is {{ $value | humanizeDuration }} old'
          description: 'To see where the data waits, run: backstay volume show {{ $labels.volume }}'

      - alert: BackstayContinuousBackupStopped
        expr: |
          min by (group, volume) (backstay_restorable_age_seconds{volume!~".*~.*"}) > 3600
          and on (group, volume)
          (max_over_time(backstay_log_protected[1d]) == 1 or backstay_log_discarded == 1
            or backstay_vm_continuous == 1
            or (last_over_time(backstay_vm_continuous[1d]) == 1
              unless on (job, instance) up == 1 unless on (group, volume) backstay_vm_continuous))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The newest restorable state of {{ $labels.volume }} is {{ $value | humanizeDuration }} old'
          description: 'Run: backstay doctor'

      # These two rules assume daily backups. Exclude volumes that are backed up less often.
      - alert: BackstayBackupLate
        expr: min by (group, volume) (backstay_restorable_age_seconds{volume!~".*~.*"}) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The newest restore point of {{ $labels.volume }} is {{ $value | humanizeDuration }} old'
          description: 'To see why, run: backstay run list'

      - alert: BackstayBackupMissed
        expr: min by (group, volume) (backstay_restorable_age_seconds{volume!~".*~.*"}) > 50 * 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The newest restore point of {{ $labels.volume }} is {{ $value | humanizeDuration }} old'
          description: 'Run: backstay doctor'

      - alert: BackstayNoRestorePoint
        expr: |
          max by (group, volume) (backstay_volume_stored_bytes{volume!~".*~.*"})
          unless on (group, volume) backstay_volume_newest_point_time_seconds
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: 'No archive can restore {{ $labels.volume }}'
          description: 'Unless its first backup is still running, run: backstay doctor'

      - alert: BackstayScheduleLate
        expr: max by (group, volume, schedule) (backstay_schedule_late_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The schedule {{ $labels.schedule }} is {{ $value | humanizeDuration }} late for {{ $labels.volume }}'
          description: 'Run: backstay schedule list'

      - alert: BackstayBucketFailing
        expr: backstay_bucket_failing == 1 or backstay_bucket_damaged_points > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.server }} cannot use the bucket {{ $labels.bucket }}, or has found damage in it'
          description: 'Run: backstay doctor'

      - alert: BackstayScrubOverdue
        expr: max by (group, server) (backstay_scrub_age_seconds) > 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.server }} has not read some of its data for {{ $value | humanizeDuration }}'
          description: 'Run: backstay doctor'

      - alert: BackstayDataDamaged
        expr: backstay_scrub_damaged == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Restore points of {{ $labels.volume }} on {{ $labels.server }} are damaged'
          description: 'To see which, run: backstay doctor'

      - alert: BackstayNewCopiesWait
        expr: max by (group, state) (backstay_repair_volumes{state=~"majority-unreachable|no-source|no-target|failed"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'An archive is down, and {{ $value }} volumes get no new copy ({{ $labels.state }})'
          description: 'Run: backstay repair status'

      - alert: BackstayDeviceNotReady
        expr: backstay_device_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The device of {{ $labels.volume }} is missing, unmounted or stalled'
          description: 'Run: backstay doctor'

      - alert: BackstayLogDiscarded
        expr: backstay_log_discarded == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The log of {{ $labels.volume }} was discarded before an archive received it'
          description: 'Continuous backup is interrupted until a hash backup finishes. Run: backstay doctor'

      - alert: BackstayLogFillingUp
        expr: backstay_log_time_to_full_seconds < 86400 and backstay_wlog_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The log of {{ $labels.volume }} will be full in {{ $value | humanizeDuration }}'
          description: 'To see where the data waits, run: backstay volume show {{ $labels.volume }}'

      - alert: BackstayLogNotAccepted
        expr: backstay_wlog_failing_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: 'No proxy has accepted the log of {{ $labels.volume }} for {{ $value | humanizeDuration }}'
          description: 'To see where the data waits, run: backstay volume show {{ $labels.volume }}'

      - alert: BackstayDiffsNotAccepted
        expr: backstay_wdiff_failing_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.archive }} has not accepted diffs of {{ $labels.volume }} for {{ $value | humanizeDuration }}'
          description: 'To see where the data waits, run: backstay volume show {{ $labels.volume }}'

      - alert: BackstayDiffsRejected
        expr: backstay_wdiff_quarantined > 0
        labels: {severity: warning}
        annotations:
          summary: 'An archive permanently rejected diffs of {{ $labels.volume }}'
          description: 'Run: backstay doctor'

      - alert: BackstayRequestsFail
        expr: sum by (group, server, volume) (increase(backstay_nbd_errors_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Requests to {{ $labels.volume }} are failing on {{ $labels.server }}'
          description: 'Check the disks of that host, and run: backstay doctor'

  - name: backstay-pools
    rules:
      - alert: BackstayPoolDegraded
        expr: backstay_pool_state{state="degraded"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The pool of {{ $labels.server }} lacks disks or shards'
          description: 'Run: backstay doctor'

      - alert: BackstayPoolRestoreOnly
        expr: backstay_pool_state{state="restore_only"} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The pool of {{ $labels.server }} has no redundancy left, so backups wait'
          description: 'Run: backstay doctor'

      - alert: BackstayPoolUnavailable
        expr: backstay_pool_state{state="unavailable"} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Too many disks of {{ $labels.server }} are missing. Bring them back'
          description: 'Run: backstay doctor'

      - alert: BackstayPoolDiskUnhealthy
        expr: backstay_pool_disk_state{state=~"missing|suspect"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk {{ $labels.disk }} of {{ $labels.server }} is {{ $labels.state }}'
          description: 'Run: backstay doctor'

      - alert: BackstayPoolFilesLost
        expr: backstay_pool_lost_files > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} files of {{ $labels.server }} have too few shards'
          description: 'Run: backstay doctor'

  - name: backstay-catalog
    rules:
      - alert: BackstayCatalogHasNoLeader
        expr: max by (group) (backstay_catalog_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The catalog has no leader, so nothing can be changed and no backup run starts'
          description: 'Run: backstay catalog status'

      - alert: BackstayCatalogNodeUnreachable
        expr: max by (group) (backstay_catalog_nodes - backstay_catalog_nodes_reachable) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A node of the catalog is unreachable'
          description: 'Run: backstay catalog status'

  - name: backstay-servers
    rules:
      - alert: BackstayNotScraped
        expr: absent(up{job="backstay"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus knows no Backstay server'
          description: 'Check the targets of the job "backstay"'

      - alert: BackstayServerDown
        expr: up{job="backstay"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The Backstay server at {{ $labels.instance }} does not answer'
          description: 'Run: backstay doctor'

      - alert: BackstayServerKeepsCrashing
        expr: backstay_server_crashes >= 3
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.server }} has crashed {{ $value }} times in a row'
          description: 'Run: backstay doctor'

      - alert: BackstayDiskFillingUp
        expr: backstay_disk_time_to_full_seconds < 86400
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.server }} will be full in {{ $value | humanizeDuration }}'
          description: 'Run: backstay doctor'

      - alert: BackstayDiskNearlyFull
        expr: |
          backstay_disk_free_bytes / backstay_disk_size_bytes < 0.05
          or backstay_disk_inodes_free / backstay_disk_inodes < 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.server }} has only {{ $value | humanizePercentage }} of its space or inodes left'
          description: 'Run: backstay doctor'

      - alert: BackstayProxyFillingUp
        expr: backstay_spool_time_to_full_seconds < 86400
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.server }} will have no room for more diffs in {{ $value | humanizeDuration }}'
          description: 'Run: backstay doctor'

      - alert: BackstayOperationsBlocked
        expr: backstay_operations_blocked > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Operations on {{ $labels.server }} are blocked by a full disk or an unreadable source'
          description: 'Run: backstay doctor'

      - alert: BackstayCertificateExpires
        expr: backstay_certificate_days_left < 30
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.server }} expires in {{ $value }} days'
          description: 'Run: backstay doctor'
