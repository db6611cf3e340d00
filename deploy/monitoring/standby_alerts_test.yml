# promtool test rules standby_alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # A dead standby raises one alert. A standby that only one node cannot reach is still protected.
  - interval: 1m
    input_series:
      - {series: 'holdfast_standby_protected{instance="1",member="dead"}', values: '1x5 0x5'}
      - {series: 'holdfast_member_up{instance="1",member="dead"}', values: '1x5 0x5'}
      - {series: 'holdfast_standby_protected{instance="1",member="cut"}', values: '0x10'}
      - {series: 'holdfast_standby_protected{instance="2",member="cut"}', values: '1x10'}
      - {series: 'holdfast_member_up{instance="1",member="cut"}', values: '0x10'}
      - {series: 'holdfast_standby_protected{instance="1",member="election"}', values: '1x8 0x1'}
      - {series: 'holdfast_standby_protected{instance="1",member="removed"}', values: '0x8 stale'}
    promql_expr_test:
      - expr: sum by (member, alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{member="dead",alertname="HoldfastStandbyUnprotected"}', value: 1}
          - {labels: '{member="cut",alertname="HoldfastMemberUnreachable"}', value: 1}

  # A standby need not be a target, and its target does not make up for that of a voter.
  - interval: 1m
    input_series:
      - {series: 'up{job="holdfast-good",instance="a"}', values: '1x10'}
      - {series: 'holdfast_member_up{job="holdfast-good",instance="a",member="1"}', values: '1x10'}
      - {series: 'holdfast_member_up{job="holdfast-good",instance="a",member="10"}', values: '1x10'}
      - {series: 'holdfast_standby_protected{job="holdfast-good",instance="a",member="10"}', values: '1x10'}
      - {series: 'up{job="holdfast-bad",instance="a"}', values: '1x10'}
      - {series: 'up{job="holdfast-bad",instance="z"}', values: '1x10'}
      - {series: 'holdfast_build_info{job="holdfast-bad",instance="a",node_id="1"}', values: '1x10'}
      - {series: 'holdfast_build_info{job="holdfast-bad",instance="z",node_id="10"}', values: '1x10'}
      - {series: 'holdfast_member_up{job="holdfast-bad",instance="a",member="1"}', values: '1x10'}
      - {series: 'holdfast_member_up{job="holdfast-bad",instance="a",member="2"}', values: '1x10'}
      - {series: 'holdfast_member_up{job="holdfast-bad",instance="a",member="10"}', values: '1x10'}
      - {series: 'holdfast_standby_protected{job="holdfast-bad",instance="a",member="10"}', values: '1x10'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastNodesMissing",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{job="holdfast-bad"}', value: 1}]
