# promtool test rules alerts_test.yml
# Each alert must fire for the series named "bad", and not for those named "good".
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="bad",job="holdfast"}', values: '0x60'}
      - {series: 'up{instance="good",job="holdfast"}', values: '1x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastNodeDown",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'up{job="holdfast-bad",instance="1"}', values: '0x60'}
      - {series: 'up{job="holdfast-good",instance="1"}', values: '0x60'}
      - {series: 'up{job="holdfast-bad",instance="2"}', values: '0x60'}
      - {series: 'up{job="holdfast-good",instance="2"}', values: '1x60'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastClusterDown",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{job="holdfast-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_shards_leaderless{instance="bad"}', values: '2x60'}
      - {series: 'holdfast_shards_leaderless{instance="good"}', values: '0x44 2'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastNoLeader",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_member_up{member="bad"}', values: '0x60'}
      - {series: 'holdfast_member_up{member="good"}', values: '1x60'}
    promql_expr_test:
      - expr: sum by (member) (ALERTS{alertname="HoldfastMemberUnreachable",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{member="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_member_lag_entries{member="bad"}', values: '9x60'}
      - {series: 'holdfast_member_lag_entries{member="good"}', values: '0x42 9x5'}
    promql_expr_test:
      - expr: sum by (member) (ALERTS{alertname="HoldfastMemberLagging",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{member="bad"}', value: 1}]

  # The node that leads shard 0 exports these, and it may change.
  - interval: 1m
    input_series:
      - {series: 'holdfast_placement_shards{job="holdfast-bad",instance="1",safety="endangered"}', values: '4x25 stale'}
      - {series: 'holdfast_placement_shards{job="holdfast-bad",instance="2",safety="endangered"}', values: '_x26 4x34'}
      - {series: 'holdfast_placement_shards{job="holdfast-good",instance="1",safety="endangered"}', values: '0x30 4x30'}
      - {series: 'holdfast_placement_shards{job="holdfast-good",instance="1",safety="degraded"}', values: '1x60'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastShardsEndangered",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{job="holdfast-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_placement_stalled_moves{job="holdfast-bad"}', values: '0x30 1x30'}
      - {series: 'holdfast_placement_stalled_moves{job="holdfast-bad-new-leader",instance="1"}', values: '1x39 stale'}
      - {series: 'holdfast_placement_stalled_moves{job="holdfast-bad-new-leader",instance="2"}', values: '_x41 1x19'}
      - {series: 'holdfast_placement_stalled_moves{job="holdfast-good"}', values: '0x42 1x5'}
      - {series: 'holdfast_placement_moves{job="holdfast-bad-stuck"}', values: '1x60'}
      - {series: 'holdfast_placement_version{job="holdfast-bad-stuck"}', values: '7x60'}
      - {series: 'holdfast_placement_moves{job="holdfast-good"}', values: '1x60'}
      - {series: 'holdfast_placement_version{job="holdfast-good"}', values: '7+1x60'}
      - {series: 'holdfast_placement_moves{job="holdfast-good-idle"}', values: '0x60'}
      - {series: 'holdfast_placement_version{job="holdfast-good-idle"}', values: '7x60'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastMoveStalled",alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{job="holdfast-bad"}', value: 1}
          - {labels: '{job="holdfast-bad-new-leader"}', value: 1}
          - {labels: '{job="holdfast-bad-stuck"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'holdfast_elections_total{job="holdfast-bad"}', values: '0+16x60'}
      - {series: 'holdfast_elections_total{job="holdfast-good"}', values: '0+1x60'}
      - {series: 'holdfast_shards{job="holdfast-bad"}', values: '16x60'}
      - {series: 'holdfast_shards{job="holdfast-good"}', values: '16x60'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastFrequentElections",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{job="holdfast-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_member_ailment{member="1",kind="data_damaged"}', values: '1x60'}
      - {series: 'holdfast_member_ailment{member="2",kind="disk_sick"}', values: '1x60'}
      - {series: 'holdfast_member_ailment{member="3",kind="link_broken"}', values: '1x60'}
      - {series: 'holdfast_member_ailment{member="4",kind="data_damaged"}', values: '1x40 stale'}
      - {series: 'holdfast_member_ailment{member="4",kind="disk_sick"}', values: '_x45 1'}
      - {series: 'holdfast_member_ailment{member="4",kind="link_broken"}', values: '_x44 1x1'}
    promql_expr_test:
      - expr: sum by (member) (ALERTS{alertname="HoldfastDataDamaged",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{member="1"}', value: 1}]
      - expr: sum by (member) (ALERTS{alertname="HoldfastDiskSick",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{member="2"}', value: 1}]
      - expr: sum by (member) (ALERTS{alertname="HoldfastLinkBroken",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{member="3"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_log_sync_duration_seconds_bucket{instance="bad",le="0.1"}', values: '0+50x60'}
      - {series: 'holdfast_log_sync_duration_seconds_bucket{instance="good",le="0.1"}', values: '0+100x60'}
      - {series: 'holdfast_log_sync_duration_seconds_bucket{instance="bad",le="1"}', values: '0+100x60'}
      - {series: 'holdfast_log_sync_duration_seconds_bucket{instance="good",le="1"}', values: '0+100x60'}
      - {series: 'holdfast_log_sync_duration_seconds_bucket{instance="bad",le="+Inf"}', values: '0+100x60'}
      - {series: 'holdfast_log_sync_duration_seconds_bucket{instance="good",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastSlowDisk",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_disk_free_bytes{instance="bad"}', values: '400-3x60'}
      - {series: 'holdfast_disk_free_bytes{instance="good"}', values: '200x60'}
      - {series: 'holdfast_disk_size_bytes{instance="bad"}', values: '1000x60'}
      - {series: 'holdfast_disk_size_bytes{instance="good"}', values: '1000x60'}
      - {series: 'holdfast_disk_reserve_bytes{instance="bad"}', values: '50x60'}
      - {series: 'holdfast_disk_reserve_bytes{instance="good"}', values: '50x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastDiskFillingUp",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_disk_free_bytes{instance="bad"}', values: '40x60'}
      - {series: 'holdfast_disk_free_bytes{instance="good"}', values: '60x60'}
      - {series: 'holdfast_disk_reserve_bytes{instance="bad"}', values: '50x60'}
      - {series: 'holdfast_disk_reserve_bytes{instance="good"}', values: '50x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastDiskFull",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_member_clock_offset_seconds{job="holdfast-bad"}', values: '-2+0x60'}
      - {series: 'holdfast_member_clock_offset_seconds{job="holdfast-good"}', values: '0.1x60'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastClockSkew",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{job="holdfast-bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_connections{instance="bad"}', values: '95x60'}
      - {series: 'holdfast_connections{instance="good"}', values: '50x60'}
      - {series: 'holdfast_connections_max{instance="bad"}', values: '100x60'}
      - {series: 'holdfast_connections_max{instance="good"}', values: '100x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastConnectionsNearLimit",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_requests_refused_total{reason="bad"}', values: '0+1x60'}
      - {series: 'holdfast_requests_refused_total{reason="good"}', values: '7x60'}
    promql_expr_test:
      - expr: sum by (reason) (ALERTS{alertname="HoldfastRequestsRefused",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{reason="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="bad"}', values: '0+60x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good"}', values: '0+60x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good-elsewhere"}', values: '0+60x60'}
      - {series: 'holdfast_queue_done_total{queue="good-elsewhere"}', values: '0+5x60'}
      - {series: 'holdfast_queue_handed_out_total{queue="bad"}', values: '5x60'}
      - {series: 'holdfast_queue_handed_out_total{queue="good"}', values: '0+5x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastNoWorkers",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="bad"}', values: '0+60x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good"}', values: '0+60x60'}
      - {series: 'holdfast_queue_paused{queue="bad"}', values: '0x60'}
      - {series: 'holdfast_queue_paused{queue="good"}', values: '1x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastQueueLate",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_jobs{queue="bad",state="ready"}', values: '0+100x60'}
      - {series: 'holdfast_queue_jobs{queue="good",state="ready"}', values: '9000-100x60'}
      - {series: 'holdfast_queue_paused_group_jobs{queue="bad"}', values: '0x70'}
      - {series: 'holdfast_queue_jobs{queue="paused",state="ready"}', values: '0+100x70'}
      - {series: 'holdfast_queue_paused_group_jobs{queue="paused"}', values: '0+100x70'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastGroupsPaused",alertstate="firing"})
        eval_time: 65m
        exp_samples: [{labels: '{queue="paused"}', value: 1}]
      - expr: sum by (queue) (ALERTS{alertname="HoldfastQueueGrowing",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_retries_total{queue="bad"}', values: '0+50x60'}
      - {series: 'holdfast_queue_retries_total{queue="good"}', values: '0+1x60'}
      - {series: 'holdfast_queue_handed_out_total{queue="bad"}', values: '0+100x60'}
      - {series: 'holdfast_queue_handed_out_total{queue="good"}', values: '0+100x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastJobsFailing",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  # The workers use a node that does not keep the queue. It restarts, and counts from 0 again.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_retries_total{queue="bad",instance="keeper"}', values: '0x60'}
      - {series: 'holdfast_queue_handed_out_total{queue="bad",instance="keeper"}', values: '0x60'}
      - {series: 'holdfast_queue_retries_total{queue="bad",instance="other"}', values: '0+50x37 stale 0+50x20'}
      - {series: 'holdfast_queue_handed_out_total{queue="bad",instance="other"}', values: '0+100x37 stale 0+100x20'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastJobsFailing",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  # A shard with old buried jobs moves to the node, and they count as "*".
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_jobs{queue="*",state="buried"}', values: '0x40 9x20'}
      - {series: 'holdfast_queue_jobs{queue="bad",state="buried"}', values: '0x40 1x20'}
      - {series: 'holdfast_queue_jobs{queue="good",state="buried"}', values: '3x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastJobsBuried",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  # Kicks do not hide new burials.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_buried_total{queue="bad"}', values: '0+1x60'}
      - {series: 'holdfast_queue_buried_total{queue="good"}', values: '0+1x60'}
      - {series: 'holdfast_queue_jobs{queue="bad",state="buried"}', values: '3x60'}
      - {series: 'holdfast_queue_jobs{queue="good",state="buried"}', values: '0x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastJobsBuried",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  # A hold, a rate limit or a long alert age explains why no job is handed out.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="bad"}', values: '600x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good-held"}', values: '600x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good-rate"}', values: '600x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good-batch"}', values: '600x60'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="bad"}', values: '0x60'}
      - {series: 'holdfast_queue_held{queue="good-held"}', values: '1x60'}
      - {series: 'holdfast_queue_waiting_workers{queue="good-rate"}', values: '1x60'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="good-batch"}', values: '86400x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastNoWorkers",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  # Jobs that wait for their groups do not mean that workers are missing.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="stopped"}', values: '600x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="unattended"}', values: '600x60'}
      - {series: 'holdfast_queue_waits_for_groups{queue="stopped"}', values: '1x60'}
      - {series: 'holdfast_queue_waits_for_groups{queue="unattended"}', values: '0x60'}
      - {series: 'holdfast_queue_stopped_groups{queue="stopped"}', values: '2x60'}
      - {series: 'holdfast_queue_stopped_groups{queue="unattended"}', values: '0x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastNoWorkers",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="unattended"}', value: 1}]
      - expr: sum by (queue) (ALERTS{alertname="HoldfastGroupsStopped",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="stopped"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_outbox_longest_wait_seconds{job="bad"}', values: '0x40 0+60x20'}
      - {series: 'holdfast_outbox_longest_wait_seconds{job="good"}', values: '30x44 90'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastOutboxStuck",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{job="bad"}', value: 1}]

  # A change of leader does not end the alert, and a recovery does.
  - interval: 1m
    input_series:
      - {series: 'holdfast_push_subscriber_down_seconds{subscriber="bad"}', values: '0x40 0+60x20'}
      - {series: 'holdfast_push_subscriber_down_seconds{subscriber="bad-moved",instance="1"}', values: '0+60x42 stale'}
      - {series: 'holdfast_push_subscriber_down_seconds{subscriber="bad-moved",instance="2"}', values: '_x43 0+60x9'}
      - {series: 'holdfast_push_subscriber_down_seconds{subscriber="good-again"}', values: '0+60x40 0x20'}
      - {series: 'holdfast_push_subscriber_down_seconds{subscriber="good"}', values: '0x43 30 90'}
    promql_expr_test:
      - expr: sum by (subscriber) (ALERTS{alertname="HoldfastSubscriberDown",alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{subscriber="bad"}', value: 1}
          - {labels: '{subscriber="bad-moved"}', value: 1}

  # A subscriber is late after its queue's alert age, or else after 15 minutes.
  - interval: 1m
    input_series:
      - {series: 'holdfast_push_subscriber_lag_seconds{queue="urgent",subscriber="bad"}', values: '70x50'}
      - {series: 'holdfast_push_subscriber_lag_seconds{queue="urgent",subscriber="good"}', values: '50x50'}
      - {series: 'holdfast_push_subscriber_lag_seconds{queue="plain",subscriber="bad"}', values: '901x50'}
      - {series: 'holdfast_push_subscriber_lag_seconds{queue="nightly",subscriber="good"}', values: '901x50'}
      - {series: 'holdfast_push_subscriber_lag_seconds{queue="paused",subscriber="good"}', values: '901x50'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="urgent"}', values: '60x50'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="nightly"}', values: '86400x50'}
      - {series: 'holdfast_queue_paused{queue="paused"}', values: '1x50'}
    promql_expr_test:
      - expr: sum by (subscriber) (ALERTS{alertname="HoldfastSubscriberLate",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{subscriber="bad"}', value: 2}]

  # In a placed cluster, only one node may report a problem. Short ones do not alert.
  - interval: 1m
    input_series:
      - {series: 'holdfast_problems{job="bad-blocked",instance="1",kind="worker_blocked"}', values: '0x42 1x17'}
      - {series: 'holdfast_problems{job="bad-blocked",instance="2",kind="worker_blocked"}', values: '0x60'}
      - {series: 'holdfast_problems{job="bad-stuck",kind="worker_stuck"}', values: '0x39 1x20'}
      - {series: 'holdfast_problems{job="bad-batch",kind="batch_open"}', values: '0x29 2x30'}
      - {series: 'holdfast_problems{job="bad-group",kind="group_suspended"}', values: '0x29 2x30'}
      - {series: 'holdfast_problems{job="bad-full",kind="group_full"}', values: '0x29 2x30'}
      - {series: 'holdfast_problems{job="good",kind="group_full"}', values: '0x30 1x14'}
      - {series: 'holdfast_problems{job="bad-old",kind="workers_too_old"}', values: '0x39 1x20'}
      - {series: 'holdfast_problems{job="bad-workflow",kind="workflow_stranded"}', values: '0x39 1x20'}
      - {series: 'holdfast_problems{job="good",kind="workflow_stranded"}', values: '0x41 1x3'}
      - {series: 'holdfast_problems{job="good",kind="workers_too_old"}', values: '0x41 1x3'}
      - {series: 'holdfast_problems{job="good",kind="worker_blocked"}', values: '0x43 1x1'}
      - {series: 'holdfast_problems{job="good",kind="worker_stuck"}', values: '0x40 1x4'}
      - {series: 'holdfast_problems{job="good",kind="batch_open"}', values: '0x30 1x14'}
      - {series: 'holdfast_problems{job="good",kind="group_suspended"}', values: '1x20 0x39'}
      - {series: 'holdfast_problems{job="good",kind="queue_held"}', values: '1x60'}
    promql_expr_test:
      - expr: sum by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{job="bad-blocked",alertname="HoldfastWorkerBlocked"}', value: 1}
          - {labels: '{job="bad-stuck",alertname="HoldfastWorkerStuck"}', value: 1}
          - {labels: '{job="bad-batch",alertname="HoldfastBatchOpen"}', value: 1}
          - {labels: '{job="bad-group",alertname="HoldfastGroupSuspended"}', value: 1}
          - {labels: '{job="bad-full",alertname="HoldfastGroupFull"}', value: 1}
          - {labels: '{job="bad-old",alertname="HoldfastWorkersTooOld"}', value: 1}
          - {labels: '{job="bad-workflow",alertname="HoldfastWorkflowStranded"}', value: 1}

  # Dead letters are late, which is a warning, but miss no worker.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="dead"}', values: '1000x60'}
      - {series: 'holdfast_queue_holds_dead_letters{queue="dead"}', values: '1x60'}
      - {series: 'holdfast_problems{job="bad",kind="subscriber_failing"}', values: '1x60'}
      - {series: 'holdfast_problems{job="good",kind="subscriber_failing"}', values: '0x40 1x20'}
    promql_expr_test:
      - expr: sum by (job, queue, alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{queue="dead",alertname="HoldfastQueueLate"}', value: 1}
          - {labels: '{job="bad",alertname="HoldfastSubscriberFailing"}', value: 1}

  # Expiries count as deletions, but do not show a worker.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_expired_total{queue="bad"}', values: '0+9x60'}
      - {series: 'holdfast_queue_deleted_total{queue="bad"}', values: '0+9x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="bad"}', values: '300x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="approvals"}', values: '300x60'}
      - {series: 'holdfast_queue_awaits_answers{queue="approvals"}', values: '1x60'}
      - {series: 'holdfast_queue_expired_total{queue="bad-once"}', values: '0x40 1x20'}
      - {series: 'holdfast_queue_expired_total{queue="good"}', values: '0x20 500x40'}
    promql_expr_test:
      - expr: sum by (queue, alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{queue="bad",alertname="HoldfastJobsExpiring"}', value: 1}
          - {labels: '{queue="bad",alertname="HoldfastNoWorkers"}', value: 1}
          - {labels: '{queue="approvals",alertname="HoldfastNoWorkers"}', value: 1}
          - {labels: '{queue="bad-once",alertname="HoldfastJobsExpiring"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_unread_messages_total{queue="bad"}', values: '0x40 1x20'}
      - {series: 'holdfast_queue_unread_messages_total{queue="good"}', values: '0x20 5x40'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastMessagesUnread",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  # A pause silences the other alerts of a queue, and HoldfastJobsBuried ends after 15 minutes.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_paused{queue="bad-paused"}', values: '1x70'}
      - {series: 'holdfast_queue_jobs{queue="bad-paused",state="ready"}', values: '1x70'}
      - {series: 'holdfast_queue_paused{queue="good-empty"}', values: '1x70'}
      - {series: 'holdfast_queue_jobs{queue="good-empty",state="ready"}', values: '0x70'}
      - {series: 'holdfast_queue_paused{queue="good-recent"}', values: '0x20 1x50'}
      - {series: 'holdfast_queue_jobs{queue="good-recent",state="ready"}', values: '1x70'}
      - {series: 'holdfast_queue_jobs{queue="bad-buried",state="buried"}', values: '3x70'}
      - {series: 'holdfast_queue_jobs{queue="good-kicked",state="buried"}', values: '3x50 0x20'}
    promql_expr_test:
      - expr: sum by (queue, alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{queue="bad-paused",alertname="HoldfastQueuePaused"}', value: 1}
          - {labels: '{queue="bad-buried",alertname="HoldfastJobsLeftBuried"}', value: 1}

  # A queue's alert age replaces the 15 minutes.
  - interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="bad"}', values: '90x60'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="bad"}', values: '60x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good"}', values: '2000x60'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="good"}', values: '3600x60'}
      - {series: 'holdfast_queue_oldest_ready_age_seconds{queue="good-unset"}', values: '90x60'}
      - {series: 'holdfast_queue_alert_age_seconds{queue="good-unset"}', values: '0x60'}
    promql_expr_test:
      - expr: sum by (queue) (ALERTS{alertname="HoldfastQueueLate",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{queue="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_tls_certificate_warning_timestamp_seconds{instance="bad"}', values: '1800x60'}
      - {series: 'holdfast_tls_certificate_warning_timestamp_seconds{instance="good"}', values: '3600x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastCertificateExpiring",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_tls_reload_failed{instance="bad"}', values: '1x60'}
      - {series: 'holdfast_tls_reload_failed{instance="good"}', values: '0x44 1'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastCertificateReloadFailed",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_jwt_keys_reload_failed{instance="bad"}', values: '0x42 1x17'}
      - {series: 'holdfast_jwt_keys_reload_failed{instance="good"}', values: '0x44 1'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastJwtKeysReloadFailed",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_audit_dropped_total{instance="bad"}', values: '0x40 7x20'}
      - {series: 'holdfast_audit_dropped_total{instance="good"}', values: '7x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastAuditRecordsDropped",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{instance="bad"}', values: '95x60'}
      - {series: 'holdfast_memory_limit_bytes{instance="bad"}', values: '100x60'}
      - {series: 'process_resident_memory_bytes{instance="good"}', values: '95x60'}
      - {series: 'holdfast_memory_limit_bytes{instance="good"}', values: '200x60'}
      - {series: 'process_resident_memory_bytes{instance="good-unlimited"}', values: '95x60'}
      - {series: 'holdfast_memory_limit_bytes{instance="good-unlimited"}', values: '0x60'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastMemoryNearLimit",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_jwt_keys_fetch_failed{instance="bad"}', values: '1x60'}
      - {series: 'holdfast_jwt_keys_fetch_failed{instance="good"}', values: '0x35 1x10'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastJwtKeysFetchFailed",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_token_files_reload_failed{instance="bad"}', values: '1x60'}
      - {series: 'holdfast_token_files_reload_failed{instance="good"}', values: '0x44 1'}
    promql_expr_test:
      - expr: sum by (instance) (ALERTS{alertname="HoldfastTokenFileUnusable",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - interval: 1m
    input_series:
      - {series: 'holdfast_build_info{job="bad",instance="1",cluster_id="a"}', values: '1x10 stale'}
      - {series: 'holdfast_build_info{job="bad",instance="2",cluster_id="b"}', values: '_x30 1x30'}
      - {series: 'holdfast_build_info{job="good-pair",instance="1",cluster_id="a"}', values: '1x30 stale'}
      - {series: 'holdfast_build_info{job="good-pair",instance="2",cluster_id="b"}', values: '_x20 1x40'}
      - {series: 'holdfast_build_info{job="good-moved",instance="1",cluster_id="a"}', values: '1x10 stale'}
      - {series: 'holdfast_build_info{job="good-moved",instance="2",cluster_id="a"}', values: '_x30 1x30'}
    promql_expr_test:
      - expr: sum by (job) (ALERTS{alertname="HoldfastClusterReplaced",alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{job="bad"}', value: 1}]
