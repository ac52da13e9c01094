# Each alert fires, and did not a while before. For promtool test rules.
rule_files: [alerts-nodes.yaml]
evaluation_interval: 1m
tests:
  - name: two in a hundred writes fail
    interval: 1m
    input_series:
      - {series: 'dynamo_coordinator_requests_total{namespace="shop",cluster="demo",pod="demo-a-0",operation="put",outcome="ok"}', values: '0+98x60'}
      - {series: 'dynamo_coordinator_requests_total{namespace="shop",cluster="demo",pod="demo-a-0",operation="put",outcome="quorum_unmet"}', values: '0+2x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: DynamoRequestsFail, exp_alerts: []}
      - eval_time: 20m
        alertname: DynamoRequestsFail
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, operation: put, severity: critical}
            exp_annotations: {summary: "2% of the put requests to shop/demo fail"}

  - name: one request finds no majority, and later many
    interval: 1m
    input_series:
      - {series: 'dynamo_consistent_unavailable_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x4 1x14 2+5x20'}
    alert_rule_test:
      - {eval_time: 6m, alertname: DynamoMajorityMissing, exp_alerts: []}
      - {eval_time: 8m, alertname: DynamoMajorityMissing, exp_alerts: []}
      - eval_time: 24m
        alertname: DynamoMajorityMissing
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: critical}
            exp_annotations: {summary: "Requests to consistent bucket types of shop/demo fail for lack of a majority"}

  - name: reads take up to half a second
    interval: 1m
    input_series:
      - {series: 'dynamo_coordinator_latency_seconds_bucket{namespace="shop",cluster="demo",pod="demo-a-0",operation="get",le="0.25"}', values: '0+50x60'}
      - {series: 'dynamo_coordinator_latency_seconds_bucket{namespace="shop",cluster="demo",pod="demo-a-0",operation="get",le="0.5"}', values: '0+100x60'}
      - {series: 'dynamo_coordinator_latency_seconds_bucket{namespace="shop",cluster="demo",pod="demo-a-0",operation="get",le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoRequestsSlow, exp_alerts: []}
      - eval_time: 40m
        alertname: DynamoRequestsSlow
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, operation: get, severity: warning}
            exp_annotations: {summary: "The 99th percentile latency of get requests to shop/demo is 495ms"}

  - name: five in a hundred requests to one table are refused
    interval: 1m
    input_series:
      - {series: 'dynamo_table_refusals_total{namespace="shop",cluster="demo",pod="demo-a-0",table="orders"}', values: '0+5x60'}
      - {series: 'dynamo_table_latency_seconds_count{namespace="shop",cluster="demo",pod="demo-a-0",table="orders"}', values: '0+100x60'}
      - {series: 'dynamo_table_refusals_total{namespace="shop",cluster="demo",pod="demo-a-0",table="carts"}', values: '0x60'}
      - {series: 'dynamo_table_latency_seconds_count{namespace="shop",cluster="demo",pod="demo-a-0",table="carts"}', values: '0+9000x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoTableThrottled, exp_alerts: []}
      - eval_time: 20m
        alertname: DynamoTableThrottled
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, table: orders, severity: warning}
            exp_annotations: {summary: "5% of the requests to the table orders of shop/demo are refused"}

  - name: a user exceeds its limit
    interval: 1m
    input_series:
      - {series: 'dynamo_user_refusals_total{namespace="shop",cluster="demo",pod="demo-a-0",user="reports"}', values: '0+50x60'}
      - {series: 'dynamo_user_latency_seconds_count{namespace="shop",cluster="demo",pod="demo-a-0",user="reports"}', values: '0+100x60'}
      - {series: 'dynamo_user_refusals_total{namespace="shop",cluster="demo",pod="demo-a-0",user="web"}', values: '0x60'}
      - {series: 'dynamo_user_latency_seconds_count{namespace="shop",cluster="demo",pod="demo-a-0",user="web"}', values: '0+9000x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoUserThrottled, exp_alerts: []}
      - eval_time: 20m
        alertname: DynamoUserThrottled
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, user: reports, severity: warning}
            exp_annotations: {summary: "50% of the requests of the user reports of shop/demo are refused"}

  - name: a node sheds requests
    interval: 1m
    input_series:
      - {series: 'dynamo_requests_shed_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0+1x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoRequestsShed, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoRequestsShed
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "shop/demo-a-0 rejects requests because too many are in flight"}

  - name: storage fails
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_failed{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 1x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoStorageFailed, exp_alerts: []}
      - eval_time: 12m
        alertname: DynamoStorageFailed
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: critical}
            exp_annotations: {summary: "The disk of shop/demo-a-0 has failed or stalled: the node rejects all writes"}

  - name: a log is full
    interval: 1m
    input_series:
      - {series: 'dynamo_audit_lines_lost_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 3x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoAuditLinesLost, exp_alerts: []}
      - eval_time: 12m
        alertname: DynamoAuditLinesLost
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: critical}
            exp_annotations: {summary: "The log of shop/demo-a-0 refuses lines of the audit trail"}
      - {eval_time: 30m, alertname: DynamoAuditLinesLost, exp_alerts: []}

  - name: a clock is wrong
    interval: 1m
    input_series:
      - {series: 'dynamo_clock_difference_max_ms{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '3x9 70000x30'}
      - {series: 'dynamo_clock_difference_max_ms{namespace="shop",cluster="demo",pod="demo-b-0"}', values: '2x9 70000x30'}
    alert_rule_test:
      - {eval_time: 11m, alertname: DynamoClocksApart, exp_alerts: []}
      - eval_time: 20m
        alertname: DynamoClocksApart
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "The clocks of the nodes of shop/demo differ by more than 10 s"}

  - name: a disk is full
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_read_only{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 1x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoDiskFull, exp_alerts: []}
      - eval_time: 13m
        alertname: DynamoDiskFull
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: critical}
            exp_annotations: {summary: "The disk of shop/demo-a-0 is full: the node rejects writes"}

  - name: a disk that fills up
    interval: 10m
    input_series:
      - {series: 'dynamo_storage_free_bytes{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '100000000x36 100000000-1000000x36'}
    alert_rule_test:
      - {eval_time: 6h, alertname: DynamoDiskFillsUp, exp_alerts: []}
      - eval_time: 12h
        alertname: DynamoDiskFillsUp
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "The disk of shop/demo-a-0 will be full within a day"}

  - name: a disk that was filled once
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_free_bytes{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '10000-300x10 7000x200'}
    alert_rule_test:
      - {eval_time: 70m, alertname: DynamoDiskFillsUp, exp_alerts: []}

  - name: a slow disk
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_sync_seconds_bucket{namespace="shop",cluster="demo",pod="demo-a-0",le="0.25"}', values: '0+50x60'}
      - {series: 'dynamo_storage_sync_seconds_bucket{namespace="shop",cluster="demo",pod="demo-a-0",le="0.5"}', values: '0+100x60'}
      - {series: 'dynamo_storage_sync_seconds_bucket{namespace="shop",cluster="demo",pod="demo-a-0",le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoSyncsSlow, exp_alerts: []}
      - eval_time: 40m
        alertname: DynamoSyncsSlow
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "Syncs of the write-ahead log of shop/demo-a-0 take 495ms"}

  - name: bits rot
    interval: 1m
    input_series:
      - {series: 'dynamo_corrupt_objects_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 1x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoObjectsCorrupt, exp_alerts: []}
      - eval_time: 15m
        alertname: DynamoObjectsCorrupt
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "shop/demo-a-0 found objects with an invalid checksum"}

  - name: one of three is down
    interval: 1m
    input_series:
      - {series: 'dynamo_membership_nodes_known{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '3x60'}
      - {series: 'dynamo_membership_nodes_up{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '3x9 2x50'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DynamoMemberDown, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoMemberDown
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "1 members of shop/demo are marked down"}

  - name: a node has not heard of a change
    interval: 1m
    input_series:
      - {series: 'dynamo_topology_epoch{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '7x60'}
      - {series: 'dynamo_topology_epoch{namespace="shop",cluster="demo",pod="demo-b-0"}', values: '8x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoMembersDisagree, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoMembersDisagree
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "Members of shop/demo have different topologies"}

  - name: hints for a member that is gone
    interval: 1m
    input_series:
      - {series: 'dynamo_hints_pending{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '40x200'}
      - {series: 'dynamo_hints_delivered_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '5x200'}
    alert_rule_test:
      - {eval_time: 30m, alertname: DynamoHintsWait, exp_alerts: []}
      - eval_time: 150m
        alertname: DynamoHintsWait
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "40 hints of shop/demo are pending, and none was delivered for an hour"}

  - name: no room for hints
    interval: 1m
    input_series:
      - {series: 'dynamo_hints_refused_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 5x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoHintsRefused, exp_alerts: []}
      - eval_time: 15m
        alertname: DynamoHintsRefused
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: critical}
            exp_annotations: {summary: "shop/demo-a-0 has no space for more hints"}

  - name: no owner answers anti-entropy
    interval: 1m
    input_series:
      - {series: 'dynamo_anti_entropy_exchanges_failed_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0+1x200'}
      - {series: 'dynamo_anti_entropy_exchanges_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '9x200'}
    alert_rule_test:
      - {eval_time: 30m, alertname: DynamoAntiEntropyStuck, exp_alerts: []}
      - eval_time: 150m
        alertname: DynamoAntiEntropyStuck
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "shop/demo-a-0 has not completed an anti-entropy exchange for an hour"}

  - name: a member is down for more than a day
    interval: 1m
    input_series:
      - {series: 'dynamo_reap_stopped{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '1x1500'}
    alert_rule_test:
      - {eval_time: 23h, alertname: DynamoReapingWaits, exp_alerts: []}
      - eval_time: 25h
        alertname: DynamoReapingWaits
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "shop/demo has removed no tombstones for a day, because a member is down or members are changing"}

  - name: a transfer that gets nothing
    interval: 1m
    input_series:
      - {series: 'dynamo_transfer_failures_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0+1x200'}
      - {series: 'dynamo_transfer_objects_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '9x200'}
    alert_rule_test:
      - {eval_time: 20m, alertname: DynamoTransferStuck, exp_alerts: []}
      - eval_time: 90m
        alertname: DynamoTransferStuck
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "shop/demo-a-0 fails to receive partitions that it becomes an owner of"}

  - name: global indexes fall behind
    interval: 1m
    input_series:
      - {series: 'dynamo_table_index_delay_seconds{namespace="shop",cluster="demo",pod="demo-a-0",shard="0"}', values: '0 40 0 0+60x10'}
    alert_rule_test:
      - {eval_time: 3m, alertname: DynamoTableIndexesBehind, exp_alerts: []}
      - eval_time: 8m
        alertname: DynamoTableIndexesBehind
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "Writes at shop/demo-a-0 take more than 30 s to reach their global indexes"}

  - name: a node of another cluster
    interval: 1m
    input_series:
      - {series: 'dynamo_peer_requests_other_cluster_total{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 5x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoOtherClusterCalls, exp_alerts: []}
      - eval_time: 15m
        alertname: DynamoOtherClusterCalls
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: warning}
            exp_annotations: {summary: "A node of another cluster sends requests to shop/demo-a-0"}

  - name: a removed node
    interval: 1m
    input_series:
      - {series: 'dynamo_replica_requests_refused_total{namespace="shop",cluster="demo",pod="demo-a-0",reason="removed"}', values: '0+1x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoRemovedNodeCalls, exp_alerts: []}
      - eval_time: 45m
        alertname: DynamoRemovedNodeCalls
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, reason: removed, severity: warning}
            exp_annotations: {summary: "shop/demo-a-0 rejects data requests of a node that is not a member (removed)"}

  - name: a link between sites is cut
    interval: 1m
    input_series:
      - {series: 'dynamo_site_lag_seconds{namespace="shop",cluster="demo",pod="demo-a-0",site="us"}', values: '0+60x30'}
    alert_rule_test:
      - {eval_time: 8m, alertname: DynamoSiteLagging, exp_alerts: []}
      - eval_time: 15m
        alertname: DynamoSiteLagging
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, site: us, severity: warning}
            exp_annotations: {summary: "Site us may lack writes that shop/demo acknowledged over five minutes ago"}

  - name: a replica of a global table becomes stale
    interval: 1m
    input_series:
      - {series: 'dynamo_table_stale_replicas{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x5 1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoReplicaStale, exp_alerts: []}
      - eval_time: 10m
        alertname: DynamoReplicaStale
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: critical}
            exp_annotations: {summary: "A global table of shop/demo is stale, and refuses its clients"}

  - name: the destination of the log of tables is down, and in another cluster only a node is cut off
    interval: 1m
    input_series:
      - {series: 'dynamo_table_log_lag_seconds{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '10+60x30'}
      - {series: 'dynamo_table_log_lag_seconds{namespace="shop",cluster="demo",pod="demo-a-1"}', values: '0x30'}
      - {series: 'dynamo_table_log_lag_seconds{namespace="shop",cluster="other",pod="other-a-0"}', values: '10+60x30'}
      - {series: 'dynamo_table_log_lag_seconds{namespace="shop",cluster="other",pod="other-a-1"}', values: '10x30'}
      - {series: 'dynamo_table_log_backlog_bytes{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0+50x30'}
      - {series: 'dynamo_table_log_backlog_limit_bytes{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '1000x30'}
      - {series: 'dynamo_table_log_backlog_bytes{namespace="shop",cluster="demo",pod="demo-a-1"}', values: '5x30'}
      - {series: 'dynamo_table_log_backlog_limit_bytes{namespace="shop",cluster="demo",pod="demo-a-1"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: DynamoTableLogLate, exp_alerts: []}
      - eval_time: 7m
        alertname: DynamoTableLogLate
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "The log of tables of shop/demo is more than five minutes behind"}
      - {eval_time: 9m, alertname: DynamoTableLogBacklog, exp_alerts: []}
      - eval_time: 10m
        alertname: DynamoTableLogBacklog
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, pod: demo-a-0, severity: critical}
            exp_annotations: {summary: "The changes that wait for the log of tables at shop/demo-a-0 take 50% of their limit"}

  - name: the log of tables makes its first base, and later has a short hole and a long one
    interval: 1m
    input_series:
      - {series: 'dynamo_table_log_holes{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x59 1x179 2x240'}
      - {series: 'dynamo_table_log_current{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 1x229 0x179 1x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DynamoTableLogHole, exp_alerts: []}
      - {eval_time: 55m, alertname: DynamoTableLogHole, exp_alerts: []}
      - eval_time: 65m
        alertname: DynamoTableLogHole
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: critical}
            exp_annotations: {summary: "The log of tables of shop/demo has a hole, whose times cannot be restored"}
      - {eval_time: 130m, alertname: DynamoTableLogHole, exp_alerts: []}
      - eval_time: 400m
        alertname: DynamoTableLogHole
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: critical}
            exp_annotations: {summary: "The log of tables of shop/demo has a hole, whose times cannot be restored"}
      - {eval_time: 430m, alertname: DynamoTableLogHole, exp_alerts: []}

  - name: most clocks were an hour ahead
    interval: 1m
    input_series:
      - {series: 'dynamo_table_log_ahead_seconds{namespace="shop",cluster="demo",pod="demo-a-0"}', values: '0x9 3600-60x60'}
    alert_rule_test:
      - {eval_time: 12m, alertname: DynamoTableLogAhead, exp_alerts: []}
      - eval_time: 20m
        alertname: DynamoTableLogAhead
        exp_alerts:
          - exp_labels: {namespace: shop, cluster: demo, severity: warning}
            exp_annotations: {summary: "The stamps of the log of tables of shop/demo are 50m 0s ahead of the time"}
      - {eval_time: 70m, alertname: DynamoTableLogAhead, exp_alerts: []}
