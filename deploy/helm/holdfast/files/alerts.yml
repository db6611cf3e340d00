# Copied from deploy/monitoring by deploy/helm/generate. Do not edit.
# Alert rules for Prometheus. Each description says what to do. docs/monitoring.md has the setup, and
# tools/generate writes docs/reference/alerts.md from this file.
#
# `job` and `namespace` identify a cluster, and `namespace` may be absent. Keep both in each `by` and
# `on`: the Prometheus Operator routes alerts by their namespace.
#
# holdfast:nodes_wanted is optional. The Helm chart records it, with a cluster's number of nodes.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNodeDown
        expr: up{job=~"holdfast.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
          description: >-
            Check the process and the last line of its log. A shard keeps serving while a majority of its
            replicas is up.

      # With service discovery, a pod that is gone is no target, and has no `up`. So the rule looks
      # back for a week, in hourly steps to keep that cheap. A new release has 5 minutes to start.
      - alert: HoldfastClusterDown
        expr: |
          max by (job, namespace) (
            max_over_time(up{job=~"holdfast.*"}[2h])
            or max_over_time(up{job=~"holdfast.*"}[7d:1h])
            or (holdfast:nodes_wanted and holdfast:nodes_wanted offset 5m))
          unless on (job, namespace) up{job=~"holdfast.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers scrapes."
          description: >-
            Unless Prometheus's own network is at fault, clients are not being served. If you deleted the
            cluster or renamed its job, silence this alert.

      # Standbys count on neither side of the second part: another Prometheus may scrape them.
      - alert: HoldfastNodesMissing
        expr: |
          max by (job, namespace) (holdfast:nodes_wanted)
            - count by (job, namespace) (up{job=~"holdfast.*"}) > 0
          or count by (job, namespace) (
              count by (job, namespace, member) (holdfast_member_up)
              unless on (job, namespace, member) holdfast_standby_protected)
            - count by (job, namespace) (
              up{job=~"holdfast.*"} unless on (job, namespace, instance) (
                label_replace(holdfast_build_info, "member", "$1", "node_id", "(.*)")
                and on (job, namespace, member) holdfast_standby_protected)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus has no target for {{ $value }} of the nodes of {{ $labels.job }}."
          description: >-
            Look for a pending pod, or add the node to the scrape configuration.

      # More ids have appeared than ever ran side by side. A pod's `instance` may change with its id.
      - alert: HoldfastClusterReplaced
        expr: |
          count by (job, namespace) (
            count by (job, namespace, cluster_id) (max_over_time(holdfast_build_info[6h])))
          > max_over_time(count by (job, namespace) (
            count by (job, namespace, cluster_id) (holdfast_build_info))[6h:1m])
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has a new cluster id, and may have started empty."
          description: >-
            Check the nodes' volumes and `--data-dir`. After a deliberate restore or recovery, silence this
            alert for 6 hours.

      - alert: HoldfastNoLeader
        expr: holdfast_shards_leaderless > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve some queues, because it knows no leader."
          description: >-
            Run `holdfast cluster status`, and bring back the members that it cannot reach. A shard without a
            majority is never repaired automatically. If its nodes are lost for good, recover it on a node
            that has a copy. See docs/troubleshooting.md.

      - alert: HoldfastMemberUnreachable
        expr: |
          min by (job, namespace, member) (holdfast_member_up) == 0
          unless max by (job, namespace, member) (holdfast_standby_protected) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} does not answer another member."
          description: >-
            If the node is running, check the network between the two. If its disk is lost, replace the node.
            See docs/operations.md.

      - alert: HoldfastMemberLagging
        expr: max by (job, namespace, member) (holdfast_member_lag_entries) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} is not keeping up."
          description: >-
            This is normal while a new node copies a large backlog. Otherwise, check the node's disk, CPU and
            network.

      # A node reports 0 if it cannot tell, so one node's 1 is enough.
      - alert: HoldfastStandbyUnprotected
        expr: max by (job, namespace, member) (holdfast_standby_protected) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Standby {{ $labels.member }} of {{ $labels.job }} is not protected."
          description: >-
            Clients do not wait for the standby, but a failover to it would fail, or lose more than the last
            few seconds. `holdfast problems` gives the cause. This is normal while a new standby copies a large
            backlog. See docs/disasters.md.

      - alert: HoldfastDataDamaged
        expr: max by (job, namespace, member) (holdfast_member_ailment{kind="data_damaged"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} has found its data damaged."
          description: >-
            The node is not being rebuilt yet, and `holdfast cluster status` says why. See
            docs/troubleshooting.md.

      - alert: HoldfastFileDamaged
        expr: max by (job, namespace) (holdfast_problems{kind="file_damaged"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The background check has found a damaged file on a node of {{ $labels.job }}."
          description: >-
            The node still serves, but cannot read that data. `holdfast problems` names the node. Replace its
            disk while the other nodes are healthy. For a single node, keep your last backup. See
            docs/troubleshooting.md.

      - alert: HoldfastSecondCluster
        expr: max by (job, namespace) (holdfast_problems{kind="second_cluster"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "A recovered node of {{ $labels.job }} and nodes of its old cluster are both running."
          description: >-
            Both clusters may hand out the same jobs. `holdfast problems` names the nodes. Stop one cluster, and
            keep the data directories of both. See docs/troubleshooting.md.

      - alert: HoldfastRaiseWaits
        expr: max by (job, namespace) (holdfast_problems{kind="raise_waits"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} serves no jobs, because it cannot raise its old data yet."
          description: >-
            The raise needs every member. `holdfast cluster status` names the missing ones. Start them, or
            remove those that are lost. See docs/upgrades.md.

      - alert: HoldfastDiskSick
        expr: max by (job, namespace, member) (holdfast_member_ailment{kind="disk_sick"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.member }} hangs or crawls."
          description: >-
            Repair or replace the disk. If the node is a voter, other nodes take over its shards if they can, but
            the cluster has no node to spare. See docs/troubleshooting.md.

      - alert: HoldfastLinkBroken
        expr: max by (job, namespace, member) (holdfast_member_ailment{kind="link_broken"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} reaches another member only by a detour."
          description: >-
            `holdfast cluster status` names both nodes. Check the network between them.

      - alert: HoldfastLastReplica
        expr: max by (job, namespace) (holdfast_problems{kind="last_replica"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Some shards of {{ $labels.job }} are down to one replica. A lost disk loses their jobs."
          description: >-
            Take a backup, and add nodes. If a single node is meant to stay alone, give it `--replicas all`.
            See docs/scaling.md.

      - alert: HoldfastReplicasMissing
        expr: max by (job, namespace) (holdfast_placement_short_shards) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the shards of {{ $labels.job }} have fewer replicas than wanted."
          description: >-
            This usually follows the removal of a node. Add nodes if the cluster has too few. Otherwise,
            `holdfast cluster placement` shows the moves that remain.

      - alert: HoldfastZoneMajority
        expr: |
          max by (job, namespace, majority_zone) (
            holdfast_placement_zone_majority_shards{avoidable="true"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The loss of zone {{ $labels.majority_zone }} would stop {{ $value }} of the shards of {{ $labels.job }}."
          description: >-
            The cluster has enough zones for a safer layout. `holdfast cluster placement` shows what prevents
            it, such as a pin or a full disk. A cluster with too few zones does not raise this alert.

      # Only the leader of shard 0 exports the next two metrics. The ranges bridge a change of leader.
      - alert: HoldfastShardsEndangered
        expr: |
          max by (job, namespace) (
            max_over_time(holdfast_placement_shards{safety="endangered"}[2m])) > 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "One more failure would stop {{ $value }} shards of {{ $labels.job }}."
          description: >-
            `holdfast cluster placement` says why these shards have not been repaired. Bring the lost nodes
            back, or add nodes and remove the lost ones. If `--repair-after` is near 30 minutes or above, make
            this alert wait longer.

      - alert: HoldfastMoveStalled
        expr: |
          max by (job, namespace) (max_over_time(holdfast_placement_stalled_moves[2m])) > 0
          or max by (job, namespace) (
            holdfast_placement_moves > 0
            and holdfast_placement_version == holdfast_placement_version offset 30m)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.job }} does not finish its move."
          description: >-
            `holdfast cluster placement` names the shard. Check the disks and the network of its nodes, or
            speed up the move with `holdfast cluster tune --snapshot-bytes-per-second`.

      - alert: HoldfastFrequentElections
        expr: max by (job, namespace) (increase(holdfast_elections_total[10m]) / holdfast_shards) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The leaders of {{ $labels.job }} keep changing."
          description: >-
            Look for a node that restarts, stalls or loses packets.

      - alert: HoldfastSlowDisk
        expr: |
          histogram_quantile(0.9, rate(holdfast_log_sync_duration_seconds_bucket[2m])) > 0.1
          or holdfast_log_sync_pending_seconds > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow."
          description: >-
            Look for other users of the disk, an exhausted I/O quota, or errors in the kernel log.

      - alert: HoldfastDiskFillingUp
        expr: |
          predict_linear(holdfast_disk_free_bytes[30m], 4 * 3600) < holdfast_disk_reserve_bytes
          and holdfast_disk_free_bytes < holdfast_disk_size_bytes / 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 4 hours."
          description: >-
            Find the queue that is growing, or add space.

      - alert: HoldfastDiskFull
        expr: holdfast_disk_free_bytes < holdfast_disk_reserve_bytes
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full. Jobs are refused unless a quorum has room."
          description: >-
            Add space, add workers, or purge a queue. Workers can still finish jobs. See
            docs/troubleshooting.md.

      - alert: HoldfastClockSkew
        expr: max by (job, namespace) (abs(holdfast_member_clock_offset_seconds)) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.job }} differ by more than 500 ms."
          description: >-
            `holdfast cluster status` names the nodes. Check their time synchronization.

      - alert: HoldfastConnectionsNearLimit
        expr: holdfast_connections > 0.9 * holdfast_connections_max
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of connections."
          description: >-
            Look for a client that leaks connections, or raise `--max-connections` and the limit on open
            files.

      - alert: HoldfastMemoryNearLimit
        expr: process_resident_memory_bytes / (holdfast_memory_limit_bytes > 0) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of memory."
          description: >-
            Give the node more memory before the kernel kills it. See docs/settings.md.

      - alert: HoldfastRequestsRefused
        expr: sum by (job, namespace, reason) (rate(holdfast_requests_refused_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Requests are refused with {{ $labels.reason }}."
          description: >-
            Look up the reason in docs/errors-and-limits.md.

      - alert: HoldfastNoWorkers
        expr: |
          max by (job, namespace, queue) (holdfast_queue_oldest_ready_age_seconds) > 120
          unless on (job, namespace, queue) holdfast_queue_jobs{state="reserved"} > 0
          unless on (job, namespace, queue) rate(holdfast_queue_handed_out_total[2m]) > 0
          unless on (job, namespace, queue) rate(holdfast_queue_done_total[2m]) > 0
          unless on (job, namespace, queue) holdfast_queue_waiting_workers > 0
          unless on (job, namespace, queue)
            holdfast_queue_oldest_ready_age_seconds < holdfast_queue_alert_age_seconds
          unless on (job, namespace, queue) holdfast_queue_held == 1
          unless on (job, namespace, queue) holdfast_queue_waits_for_groups == 1
          unless on (job, namespace, queue) holdfast_queue_holds_dead_letters == 1
          unless on (job, namespace, queue) holdfast_queue_paused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No worker takes the jobs of queue {{ $labels.queue }}."
          description: >-
            Check that the workers are running, and that they name this queue. No pause, hold or group is
            keeping the jobs back.

      - alert: HoldfastWorkerBlocked
        expr: max by (job, namespace) (holdfast_problems{kind="worker_blocked"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Workers of {{ $labels.job }} cannot complete jobs, because their follow-ups have no room."
          description: >-
            `holdfast problems` names the queue and the limit. Restarting the workers does not help. See
            docs/monitoring.md.

      - alert: HoldfastWorkerStuck
        expr: max by (job, namespace) (holdfast_problems{kind="worker_stuck"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A worker of {{ $labels.job }} is stuck and should be restarted."
          description: >-
            `holdfast problems` names the worker. Its handlers no longer return, so restart it.

      - alert: HoldfastQueuePaused
        expr: |
          max by (job, namespace, queue) (holdfast_queue_jobs{state="ready"}) > 0
          and on (job, namespace, queue) holdfast_queue_paused == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} is paused, and its jobs have waited for an hour."
          description: >-
            Run `holdfast resume '{{ $labels.queue }}'`, or silence this alert during a planned pause, even one with an end. A
            pause suppresses the alerts for missing workers and for a backlog.

      - alert: HoldfastQueueLate
        expr: |
          max by (job, namespace, queue) (
            holdfast_queue_oldest_ready_age_seconds > (holdfast_queue_alert_age_seconds > 0)
            or (holdfast_queue_oldest_ready_age_seconds > 900
                unless holdfast_queue_alert_age_seconds > 0))
          unless on (job, namespace, queue) holdfast_queue_paused == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A job of queue {{ $labels.queue }} has waited for {{ $value | humanizeDuration }}."
          description: >-
            Run `holdfast why '{{ $labels.queue }}'`. The workers may be too slow or the rate limit too low. The job may also
            be waiting for its group, or behind more urgent jobs. In a dead letter queue, `holdfast failures` shows
            why the jobs failed.

      - alert: HoldfastQueueGrowing
        expr: |
          max by (job, namespace, queue) (deriv(holdfast_queue_jobs{state="ready"}[5m])) > 0
          and on (job, namespace, queue) holdfast_queue_jobs{state="ready"} > 1000
          unless on (job, namespace, queue) holdfast_queue_paused == 1
          unless on (job, namespace, queue) (
            max by (job, namespace, queue) (deriv(holdfast_queue_paused_group_jobs[5m]))
            >= 0.9 * max by (job, namespace, queue) (deriv(holdfast_queue_jobs{state="ready"}[5m]))
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backlog of queue {{ $labels.queue }} keeps growing."
          description: >-
            Add workers, or set `--max-jobs` on the queue to push back on its producers.

      - alert: HoldfastJobsFailing
        expr: |
          sum by (job, namespace, queue) (rate(holdfast_queue_retries_total[10m]))
          / sum by (job, namespace, queue) (rate(holdfast_queue_handed_out_total[10m])) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Over a quarter of the attempts in queue {{ $labels.queue }} are retries."
          description: >-
            `holdfast failures` shows the workers' errors. If leases expire, the workers are crashing or the
            lease is too short.

      - alert: HoldfastJobsExpiring
        expr: max by (job, namespace, queue) (increase(holdfast_queue_expired_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Jobs of queue {{ $labels.queue }} reach their ttl before a worker takes them."
          description: >-
            Add workers, or raise the ttl with `holdfast queue set --ttl`, which also
            saves the jobs that wait. If a queue drops stale jobs by design,
            exclude it from this rule.

      - alert: HoldfastMessagesUnread
        expr: max by (job, namespace, queue) (increase(holdfast_queue_unread_messages_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Jobs of queue {{ $labels.queue }} have ended with unread messages."
          description: >-
            Those messages are dropped. Check their names. If every message counts, send it with
            or_enqueue. If late messages do not matter, exclude the queue from this rule.

      # The last line is for feature levels below 5. It leaves out "*", which also rises when a shard
      # moves to the node.
      - alert: HoldfastJobsBuried
        expr: |
          max by (job, namespace, queue) (increase(holdfast_queue_buried_total[15m])) > 0
          and on (job, namespace, queue) holdfast_queue_jobs{state="buried"} > 0
          or max by (job, namespace, queue) (delta(holdfast_queue_jobs{state="buried",queue!="*"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} has newly buried jobs."
          description: >-
            A poison job may have used up its attempts. Inspect the jobs with `holdfast failures`, fix the
            cause, and kick or delete them.

      - alert: HoldfastJobsLeftBuried
        expr: max by (job, namespace, queue) (holdfast_queue_jobs{state="buried"}) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "Queue {{ $labels.queue }} has had buried jobs for an hour."
          description: >-
            Buried jobs do not run until you kick them. Kick or delete them.

      - alert: HoldfastGroupsStopped
        expr: max by (job, namespace, queue) (holdfast_queue_stopped_groups) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Buried jobs have stopped {{ $value }} of the groups in queue {{ $labels.queue }}."
          description: >-
            The queue has `--group-failure stop`. `holdfast queue groups '{{ $labels.queue }}' --waiting` names the buried
            job. Fix the cause, and kick or delete the job.

      - alert: HoldfastGroupsPaused
        expr: max by (job, namespace, queue) (holdfast_queue_paused_group_jobs) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Paused groups in queue {{ $labels.queue }} have had ready jobs for an hour."
          description: >-
            `holdfast queue groups '{{ $labels.queue }}' --waiting` lists them. Run `holdfast queue group resume '{{ $labels.queue }}' GROUP`,
            delete their jobs, or silence this alert. Their jobs count toward the queue's `--max-jobs`.

      - alert: HoldfastOutboxStuck
        expr: max by (job, namespace) (holdfast_outbox_longest_wait_seconds) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Jobs in the outbox have not entered their queue for {{ $value | humanizeDuration }}."
          description: >-
            The target queue is usually full. `holdfast problems` names it, and `holdfast why QUEUE` gives the
            command that ends the wait. No job is lost, but once the outbox is full, moves wait, workers
            cannot add follow-ups, and dead letters stay buried.

      - alert: HoldfastBatchOpen
        expr: max by (job, namespace) (holdfast_problems{kind="batch_open"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A batch of {{ $labels.job }} has no pending jobs, but nobody has closed it."
          description: >-
            The batch is over an hour old, so its producer has probably crashed. `holdfast problems` names it.
            Add the missing jobs and close the batch, or cancel it.

      - alert: HoldfastGroupSuspended
        expr: max by (job, namespace) (holdfast_problems{kind="group_suspended"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A suspended job of {{ $labels.job }} has held its group for over an hour."
          description: >-
            The group's ready jobs wait until the workflow ends. `holdfast problems` names the job, and
            `holdfast why` shows the child that it waits for. Finish that child, or delete the job.

      - alert: HoldfastGroupFull
        expr: max by (job, namespace) (holdfast_problems{kind="group_full"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A full group of {{ $labels.job }} rejects new jobs."
          description: >-
            `holdfast problems` names the group. Drain it, or raise its limit.

      - alert: HoldfastWorkersTooOld
        expr: max by (job, namespace) (holdfast_problems{kind="workers_too_old"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No connected worker can replay some workflows of {{ $labels.job }}."
          description: >-
            Upgrade the workers' library. `holdfast problems` names the queue.

      - alert: HoldfastWorkflowStranded
        expr: max by (job, namespace) (holdfast_problems{kind="workflow_stranded"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A workflow of {{ $labels.job }} waits for a child or a result that a recovery lost."
          description: >-
            The job stays suspended until you act. `holdfast problems` names it, and the command that resumes
            it. An ended job that has waited an hour for its descendants also counts. See docs/disasters.md.

      # A new leader counts from 0. The range keeps the old leader's alert until the new one fires.
      - alert: HoldfastSubscriberDown
        expr: max_over_time(holdfast_push_subscriber_down_seconds[4m]) > 120
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot push queue {{ $labels.queue }} to {{ $labels.subscriber }}."
          description: >-
            The jobs wait until the subscriber is back. For the cause, run `holdfast problems` against this
            node or read its log. The alert ends 4 minutes after a recovery, so that it outlasts a change of
            leader.

      - alert: HoldfastSubscriberLate
        expr: |
          max by (job, namespace, queue, subscriber) (
            holdfast_push_subscriber_lag_seconds
              > ignoring (subscriber) group_left () (holdfast_queue_alert_age_seconds > 0)
            or (holdfast_push_subscriber_lag_seconds > 900
                unless ignoring (subscriber) holdfast_queue_alert_age_seconds > 0))
          unless on (job, namespace, queue) holdfast_queue_paused == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subscriber }} is {{ $value | humanizeDuration }} behind queue {{ $labels.queue }}."
          description: >-
            Run `holdfast why '{{ $labels.queue }}'`. The subscriber may be slow, down or on hold. The queue's concurrency or
            its adaptive pace may also hold the jobs back.

      - alert: HoldfastSubscriberFailing
        expr: max by (job, namespace) (holdfast_problems{kind="subscriber_failing"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A subscriber of {{ $labels.job }} fails its requests, or has missed jobs."
          description: >-
            `holdfast problems` names the subscriber and its last error. Fix the receiver, and then retry the
            failed jobs. Subscribers that already have a job do not get it again.

      - alert: HoldfastBackupTooOld
        expr: time() - (max by (job, namespace) (holdfast_last_backup_timestamp_seconds) > 0) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old."
          description: >-
            Check the job that takes your backups. If it runs more often than daily, lower this rule's
            threshold. See docs/backup.md.

      # The range keeps a restart of the nodes from starting the wait again.
      - alert: HoldfastNoBackup
        expr: max by (job, namespace) (max_over_time(holdfast_last_backup_timestamp_seconds[1h])) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has never been backed up."
          description: >-
            Schedule backups, or remove this rule if you want none. A restored cluster needs a first backup
            too. See docs/backup.md.

      - alert: HoldfastCertificateExpiring
        expr: holdfast_tls_certificate_warning_timestamp_seconds < time()
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon."
          description: >-
            Renew the certificate. It has less than a tenth of its lifetime left, and less than 30 days. See
            docs/tls.md.

      - alert: HoldfastCertificateReloadFailed
        expr: holdfast_tls_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its changed certificate files."
          description: >-
            The node's log names the file and the cause. The node still uses the old certificate, but would
            fail to restart.

      - alert: HoldfastJwtKeysReloadFailed
        expr: holdfast_jwt_keys_reload_failed == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no usable keys for JWTs, and refuses them all."
          description: >-
            The node's log names the cause. Repair the key file or its URL. See docs/identity-providers.md.

      - alert: HoldfastJwtKeysFetchFailed
        expr: holdfast_jwt_keys_fetch_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the identity provider's keys."
          description: >-
            The node's log names the cause. The node keeps its last keys for a day, or until it restarts.

      - alert: HoldfastTokenFileUnusable
        expr: holdfast_token_files_reload_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use a file in its --tokens-dir."
          description: >-
            The node's log names the file. The node rejects that token, and would fail to restart. See
            docs/security.md.

      - alert: HoldfastAuditRecordsDropped
        expr: increase(holdfast_audit_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} has lost records."
          description: >-
            Records arrived faster than the node could write them. Check the disk, and look for a client that
            keeps sending requests which are rejected.

      - alert: HoldfastNodeOpen
        expr: max by (job, namespace) (holdfast_problems{kind="node_open"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A node of {{ $labels.job }} accepts clients without a token or without TLS."
          description: >-
            `holdfast problems` names the node and the cause. Give it `auth = required` and `tls-dir`, remove
            `tls-mode`, and restart it. This is normal while you turn on tokens or TLS. Silence the alert if
            something else protects the ports, such as a service mesh. See docs/security.md.

      - alert: HoldfastTokenExpiring
        expr: max by (job, namespace) (holdfast_problems{kind="token_expiring"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A token that clients of {{ $labels.job }} use will soon expire, or has expired."
          description: >-
            `holdfast problems` names the token. Create a new one, give it to the clients, and revoke the old
            one. See docs/security.md.

      - alert: HoldfastTokensDiffer
        expr: max by (job, namespace) (holdfast_problems{kind="tokens_differ"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} accept different file tokens."
          description: >-
            A token that you replaced or removed may still work on some nodes. `holdfast problems` names the
            token and the nodes. Update their --tokens-dir. See docs/security.md.

      - alert: HoldfastStartBlocked
        expr: max by (job, namespace) (holdfast_problems{kind="start_blocked"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} would not start again."
          description: >-
            The node runs, but its settings, or a file that it needs, are unusable now. `holdfast problems` names
            the node and the file. Repair it before the node restarts.

      - alert: HoldfastLogLinesDropped
        expr: max by (job, namespace) (holdfast_problems{kind="log_lines_dropped"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} has dropped log lines."
          description: >-
            The node keeps serving, but the reader of its log is stalled or too slow. `holdfast problems`
            names the node. Check its log collector or journal, and the disk that holds the log.

      - alert: HoldfastOneDisk
        expr: max by (job, namespace) (holdfast_problems{kind="one_disk"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is left on one disk. The loss of that disk loses all jobs."
          description: >-
            This follows a failover, a recovery, or the removal of the other nodes. Take a backup, and add two
            nodes. Silence the alert if the node is meant to stay alone. See docs/operations.md.

      - alert: HoldfastVotersSplit
        expr: max by (job, namespace) (holdfast_problems{kind="voters_split"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has an even number of voters, or voters in two zones."
          description: >-
            A switch-over may have been interrupted, and the loss of either region could then stop every
            queue. Run `holdfast cluster switchover` again, with the new voters or the old ones. Otherwise,
            use an odd number of voters, in one zone or at least three. See docs/disasters.md.

      - alert: HoldfastStandbyRemoved
        expr: max by (job, namespace) (holdfast_problems{kind="standby_removed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last standby of {{ $labels.job }} was removed."
          description: >-
            No node can take over if the region is lost. Add a standby, unless the removal was intended. The
            alert ends by itself after an hour. See docs/disasters.md.
