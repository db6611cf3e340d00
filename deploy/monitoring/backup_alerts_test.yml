# promtool test rules backup_alerts_test.yml
# Separate from alerts_test.yml, because a whole day needs longer steps.
rule_files: [alerts.yml]
evaluation_interval: 30m
tests:
  # 27 hours. The good cluster has a node that is behind, and one that is new.
  - interval: 5m
    input_series:
      - {series: 'holdfast_last_backup_timestamp_seconds{job="bad-old"}', values: '1x324'}
      - {series: 'holdfast_last_backup_timestamp_seconds{job="bad-never"}', values: '0x200 stale _x5 0x117'}
      - {series: 'holdfast_last_backup_timestamp_seconds{job="good",instance="1"}', values: '1x288 86400x35'}
      - {series: 'holdfast_last_backup_timestamp_seconds{job="good",instance="2"}', values: '1x324'}
      - {series: 'holdfast_last_backup_timestamp_seconds{job="good",instance="3"}', values: '0x324'}
      - {series: 'holdfast_last_backup_timestamp_seconds{job="good-new"}', values: '_x36 0x288'}
      - {series: 'holdfast_last_backup_timestamp_seconds{job="good-at-last"}', values: '0x322 96800x1'}
    promql_expr_test:
      - expr: sum by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []
      - expr: sum by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples:
          - {labels: '{job="bad-old",alertname="HoldfastBackupTooOld"}', value: 1}
          - {labels: '{job="bad-never",alertname="HoldfastNoBackup"}', value: 1}
