# Unit tests of alerts.yml: promtool test rules alerts-test.yml
# Each test lists all alerts that fire, so it also shows that the others stay silent.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a healthy group raises no alert
    interval: 1m
    input_series:
      - {series: 'up{job="backstay",instance="a0"}', values: 1x90}
      - {series: 'backstay_log_protected{group="g",server="s0",volume="db"}', values: 1x90}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="db"}', values: 4x90}
      # A replica that is updated once a day
      - {series: 'backstay_restorable_age_seconds{group="g",server="a1",volume="db"}', values: 80000x90}
      - {series: 'backstay_volume_stored_bytes{group="g",server="a0",volume="db"}', values: 9x90}
      - {series: 'backstay_volume_newest_point_time_seconds{group="g",server="a0",volume="db"}', values: 1x90}
      - {series: 'backstay_volume_stored_bytes{group="g",server="a0",volume="retired"}', values: 9x90}
      - {series: 'backstay_volume_newest_point_time_seconds{group="g",server="a0",volume="retired"}', values: 1x90}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="daily"}', values: 80000+60x90}
      - {series: 'backstay_volume_stored_bytes{group="g",server="a0",volume="deleted~1f"}', values: 9x90}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="aside~2a"}', values: 900000x90}
      # A healthy pool that still lists a replaced disk
      - {series: 'backstay_pool_state{server="a0",state="healthy"}', values: 1x90}
      - {series: 'backstay_pool_state{server="a0",state="degraded"}', values: 0x90}
      - {series: 'backstay_pool_disk_state{server="a0",disk="/d1",state="failed"}', values: 1x90}
      - {series: 'backstay_pool_lost_files{server="a0"}', values: 0x90}
      # A catalog with one node
      - {series: 'backstay_catalog_has_leader{group="g",server="c0"}', values: 1x90}
      - {series: 'backstay_catalog_nodes{group="g",server="c0"}', values: 1x90}
      - {series: 'backstay_catalog_nodes_reachable{group="g",server="c0"}', values: 1x90}
      # A busy log that is being sent
      - {series: 'backstay_log_time_to_full_seconds{group="g",server="s0",volume="db"}', values: 600x90}
      - {series: 'backstay_wlog_lag_seconds{group="g",server="s0",volume="db"}', values: 3x90}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 90m, exp_samples: []}

  - name: a dead storage server leads to a warning, then to a critical alert
    interval: 1m
    input_series:
      - {series: 'up{job="backstay",instance="s0"}', values: 1 0x90}
      - {series: 'backstay_log_protected{group="g",server="s0",volume="db"}', values: 1 stale}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="db"}', values: 0+60x90}
    alert_rule_test:
      - eval_time: 20m
        alertname: BackstayContinuousBackupLate
        exp_alerts:
          - exp_labels: {severity: warning, group: g, volume: db}
            exp_annotations:
              summary: The newest restorable state of db is 20m 0s old
              description: 'To see where the data waits, run: backstay volume show db'
      - {eval_time: 20m, alertname: BackstayContinuousBackupStopped, exp_alerts: []}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="BackstayServerDown"}', value: 1}
          - {labels: '{alertname="BackstayContinuousBackupLate"}', value: 1}
          - {labels: '{alertname="BackstayContinuousBackupStopped"}', value: 1}

  - name: a continuous VM is late only while it runs
    interval: 1m
    input_series:
      - {series: 'backstay_vm_continuous{group="g",server="s0",volume="web-vda"}', values: 1 stale}
      - {series: 'backstay_vm_continuous{group="g",server="s0",volume="off-vda"}', values: 1 0x30}
      - {series: 'backstay_vm_continuous{group="g",server="s0",volume="moved-vda"}', values: 1 stale}
      - {series: 'backstay_vm_continuous{group="g",server="s1",volume="moved-vda"}', values: _ 1 0x30}
      - {series: 'backstay_vm_continuous{group="g",instance="s2",volume="retired-vda"}', values: 1 stale}
      - {series: 'up{instance="s2"}', values: 1x30}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="moved-vda"}', values: 0+60x30}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="retired-vda"}', values: 0+60x30}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="web-vda"}', values: 0+60x30}
      - {series: 'backstay_restorable_age_seconds{group="g",server="a0",volume="off-vda"}', values: 0+60x30}
    promql_expr_test:
      - expr: count by (volume) (ALERTS{alertname="BackstayContinuousBackupLate",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{volume="web-vda"}', value: 1}]

  - name: each problem of a pool has its alert
    interval: 1m
    input_series:
      - {series: 'up{job="backstay",instance="a0"}', values: 1x30}
      - {series: 'backstay_pool_state{server="a0",state="degraded"}', values: 1x30}
      - {series: 'backstay_pool_state{server="a1",state="restore_only"}', values: 1x30}
      - {series: 'backstay_pool_state{server="a2",state="unavailable"}', values: 1x30}
      - {series: 'backstay_pool_disk_state{server="a0",disk="/d1",state="missing"}', values: 1x30}
      - {series: 'backstay_pool_disk_state{server="a0",disk="/d2",state="suspect"}', values: 1x30}
      - {series: 'backstay_pool_lost_files{server="a0"}', values: 3x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="BackstayPoolDegraded"}', value: 1}
          - {labels: '{alertname="BackstayPoolRestoreOnly"}', value: 1}
          - {labels: '{alertname="BackstayPoolUnavailable"}', value: 1}
          - {labels: '{alertname="BackstayPoolDiskUnhealthy"}', value: 2}
          - {labels: '{alertname="BackstayPoolFilesLost"}', value: 1}

  - name: a catalog without a majority is critical before its nodes are reported
    interval: 1m
    input_series:
      - {series: 'up{job="backstay",instance="c0"}', values: 1x30}
      - {series: 'backstay_catalog_has_leader{group="g",server="c0"}', values: 0x30}
      - {series: 'backstay_catalog_nodes{group="g",server="c0"}', values: 3x30}
      - {series: 'backstay_catalog_nodes_reachable{group="g",server="c0"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="BackstayCatalogHasNoLeader"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="BackstayCatalogHasNoLeader"}', value: 1}
          - {labels: '{alertname="BackstayCatalogNodeUnreachable"}', value: 1}

  - name: every other rule fires on its symptom
    interval: 1m
    input_series:
      - {series: 'backstay_restorable_age_seconds{group="g",volume="late"}', values: 100000x90}
      - {series: 'backstay_restorable_age_seconds{group="g",volume="missed"}', values: 200000x90}
      - {series: 'backstay_volume_stored_bytes{group="g",volume="none"}', values: 0x90}
      - {series: 'backstay_schedule_late_seconds{group="g",volume="late",schedule="nightly"}', values: 60x90}
      - {series: 'backstay_scrub_age_seconds{group="g",server="a0",volume="db"}', values: 1300000x90}
      - {series: 'backstay_scrub_damaged{group="g",server="a0",volume="db"}', values: 1x90}
      - {series: 'backstay_repair_volumes{group="g",state="no-target"}', values: 2x90}
      - {series: 'backstay_device_ready{group="g",volume="db"}', values: 0x90}
      - {series: 'backstay_log_discarded{group="g",volume="db"}', values: 1x90}
      - {series: 'backstay_log_time_to_full_seconds{group="g",volume="db"}', values: 600x90}
      - {series: 'backstay_wlog_lag_seconds{group="g",volume="db"}', values: 0+60x90}
      - {series: 'backstay_wlog_failing_seconds{group="g",volume="db"}', values: 0+60x90}
      - {series: 'backstay_wdiff_failing_seconds{group="g",volume="db",archive="a0"}', values: 0+60x90}
      - {series: 'backstay_wdiff_quarantined{group="g",volume="db"}', values: 1x90}
      - {series: 'backstay_nbd_errors_total{group="g",server="s0",volume="db",kind="write"}', values: 0+1x90}
      - {series: 'backstay_server_crashes{server="a0"}', values: 3x90}
      - {series: 'backstay_disk_time_to_full_seconds{server="a0"}', values: 3600x90}
      - {series: 'backstay_disk_free_bytes{server="a0"}', values: 1x90}
      - {series: 'backstay_disk_size_bytes{server="a0"}', values: 100x90}
      - {series: 'backstay_disk_inodes_free{server="p0"}', values: 1x90}
      - {series: 'backstay_disk_inodes{server="p0"}', values: 100x90}
      - {series: 'backstay_spool_time_to_full_seconds{server="p0"}', values: 3600x90}
      - {series: 'backstay_operations_blocked{server="a0"}', values: 1x90}
      - {series: 'backstay_certificate_days_left{server="a0"}', values: 29x90}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="BackstayBackupLate"}', value: 2}
          - {labels: '{alertname="BackstayBackupMissed"}', value: 1}
          - {labels: '{alertname="BackstayNoRestorePoint"}', value: 1}
          - {labels: '{alertname="BackstayScheduleLate"}', value: 1}
          - {labels: '{alertname="BackstayScrubOverdue"}', value: 1}
          - {labels: '{alertname="BackstayDataDamaged"}', value: 1}
          - {labels: '{alertname="BackstayNewCopiesWait"}', value: 1}
          - {labels: '{alertname="BackstayDeviceNotReady"}', value: 1}
          - {labels: '{alertname="BackstayLogDiscarded"}', value: 1}
          - {labels: '{alertname="BackstayLogFillingUp"}', value: 1}
          - {labels: '{alertname="BackstayLogNotAccepted"}', value: 1}
          - {labels: '{alertname="BackstayDiffsNotAccepted"}', value: 1}
          - {labels: '{alertname="BackstayDiffsRejected"}', value: 1}
          - {labels: '{alertname="BackstayRequestsFail"}', value: 1}
          - {labels: '{alertname="BackstayNotScraped"}', value: 1}
          - {labels: '{alertname="BackstayServerKeepsCrashing"}', value: 1}
          - {labels: '{alertname="BackstayDiskFillingUp"}', value: 1}
          - {labels: '{alertname="BackstayDiskNearlyFull"}', value: 2}
          - {labels: '{alertname="BackstayProxyFillingUp"}', value: 1}
          - {labels: '{alertname="BackstayOperationsBlocked"}', value: 1}
          - {labels: '{alertname="BackstayCertificateExpires"}', value: 1}
