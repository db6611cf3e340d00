# promtool test rules finding_alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # One node's report is enough. A state that was mended, or has only just begun, raises no alert.
  - interval: 1m
    input_series:
      - {series: 'holdfast_problems{job="node_open",instance="1",kind="node_open"}', values: '1x20'}
      - {series: 'holdfast_problems{job="node_open",instance="2",kind="node_open"}', values: '0x20'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="node_open"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="node_open"}', values: '0x19 1'}
      - {series: 'holdfast_problems{job="token_expiring",instance="1",kind="token_expiring"}', values: '1x20'}
      - {series: 'holdfast_problems{job="token_expiring",instance="2",kind="token_expiring"}', values: '0x20'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="token_expiring"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="token_expiring"}', values: '0x19 1'}
      - {series: 'holdfast_problems{job="log_lines_dropped",instance="1",kind="log_lines_dropped"}', values: '1x20'}
      - {series: 'holdfast_problems{job="file_damaged",instance="1",kind="file_damaged"}', values: '1x20'}
      - {series: 'holdfast_problems{job="log_lines_dropped",instance="2",kind="log_lines_dropped"}', values: '0x20'}
      - {series: 'holdfast_problems{job="file_damaged",instance="2",kind="file_damaged"}', values: '0x20'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="log_lines_dropped"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="file_damaged"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="one_disk",instance="1",kind="one_disk"}', values: '1x20'}
      - {series: 'holdfast_problems{job="one_disk",instance="2",kind="one_disk"}', values: '0x20'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="one_disk"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="one_disk"}', values: '0x19 1'}
      - {series: 'holdfast_problems{job="voters_split",instance="1",kind="voters_split"}', values: '1x20'}
      - {series: 'holdfast_problems{job="voters_split",instance="2",kind="voters_split"}', values: '0x20'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="voters_split"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="voters_split"}', values: '0x19 1'}
      - {series: 'holdfast_problems{job="standby_removed",instance="1",kind="standby_removed"}', values: '1x20'}
      - {series: 'holdfast_problems{job="standby_removed",instance="2",kind="standby_removed"}', values: '0x20'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="standby_removed"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="standby_removed"}', values: '0x19 1'}
      - {series: 'holdfast_problems{job="tokens_differ",instance="1",kind="tokens_differ"}', values: '1x20'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="tokens_differ"}', values: '0x15 1x4'}
      - {series: 'holdfast_problems{job="start_blocked",instance="1",kind="start_blocked"}', values: '1x20'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="start_blocked"}', values: '0x15 1x4'}
      - {series: 'holdfast_problems{job="second_cluster",instance="1",kind="second_cluster"}', values: '0x19 1'}
      - {series: 'holdfast_problems{job="mended",instance="1",kind="second_cluster"}', values: '1x18 0x1'}
      - {series: 'holdfast_problems{job="raise_waits",instance="1",kind="raise_waits"}', values: '1x20'}
      - {series: 'holdfast_problems{job="new",instance="1",kind="raise_waits"}', values: '0x19 1'}
    promql_expr_test:
      - expr: sum by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{job="node_open",alertname="HoldfastNodeOpen"}', value: 1}
          - {labels: '{job="token_expiring",alertname="HoldfastTokenExpiring"}', value: 1}
          - {labels: '{job="tokens_differ",alertname="HoldfastTokensDiffer"}', value: 1}
          - {labels: '{job="start_blocked",alertname="HoldfastStartBlocked"}', value: 1}
          - {labels: '{job="log_lines_dropped",alertname="HoldfastLogLinesDropped"}', value: 1}
          - {labels: '{job="file_damaged",alertname="HoldfastFileDamaged"}', value: 1}
          - {labels: '{job="one_disk",alertname="HoldfastOneDisk"}', value: 1}
          - {labels: '{job="voters_split",alertname="HoldfastVotersSplit"}', value: 1}
          - {labels: '{job="standby_removed",alertname="HoldfastStandbyRemoved"}', value: 1}
          - {labels: '{job="second_cluster",alertname="HoldfastSecondCluster"}', value: 1}
          - {labels: '{job="raise_waits",alertname="HoldfastRaiseWaits"}', value: 1}
