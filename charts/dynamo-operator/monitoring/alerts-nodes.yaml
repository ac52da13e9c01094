# Alerts on the metrics of nodes. docs/monitoring.md has a remedy for each alert, and
# tests/kubernetes/prometheus a test.
groups:
  - name: dynamo-nodes
    rules:
      - alert: DynamoRequestsFail
        expr: |
          sum by (namespace, cluster, operation) (rate(dynamo_coordinator_requests_total{outcome=~"quorum_unmet|timeout|unavailable|storage|internal"}[5m]))
            / sum by (namespace, cluster, operation) (rate(dynamo_coordinator_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests to {{ $labels.namespace }}/{{ $labels.cluster }} fail'
      - alert: DynamoMajorityMissing
        # The window is shorter than the wait, so that a single failure raises no alert.
        expr: sum by (namespace, cluster) (rate(dynamo_consistent_unavailable_total[2m])) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: 'Requests to consistent bucket types of {{ $labels.namespace }}/{{ $labels.cluster }} fail for lack of a majority'
      - alert: DynamoRequestsSlow
        expr: histogram_quantile(0.99, sum by (namespace, cluster, operation, le) (rate(dynamo_coordinator_latency_seconds_bucket[5m]))) > 0.3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The 99th percentile latency of {{ $labels.operation }} requests to {{ $labels.namespace }}/{{ $labels.cluster }} is {{ $value | humanizeDuration }}'
      - alert: DynamoRequestsShed
        expr: sum by (namespace, cluster, pod) (rate(dynamo_requests_shed_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} rejects requests because too many are in flight'
      - alert: DynamoTableThrottled
        expr: |
          sum by (namespace, cluster, table) (rate(dynamo_table_refusals_total[5m]))
            / sum by (namespace, cluster, table) (rate(dynamo_table_latency_seconds_count[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to the table {{ $labels.table }} of {{ $labels.namespace }}/{{ $labels.cluster }} are refused'
      - alert: DynamoUserThrottled
        expr: |
          sum by (namespace, cluster, user) (rate(dynamo_user_refusals_total[5m]))
            / sum by (namespace, cluster, user) (rate(dynamo_user_latency_seconds_count[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests of the user {{ $labels.user }} of {{ $labels.namespace }}/{{ $labels.cluster }} are refused'
      - alert: DynamoStorageFailed
        expr: max by (namespace, cluster, pod) (dynamo_storage_failed) > 0
        labels: {severity: critical}
        annotations:
          summary: 'The disk of {{ $labels.namespace }}/{{ $labels.pod }} has failed or stalled: the node rejects all writes'
      - alert: DynamoAuditLinesLost
        expr: sum by (namespace, cluster, pod) (increase(dynamo_audit_lines_lost_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: 'The log of {{ $labels.namespace }}/{{ $labels.pod }} refuses lines of the audit trail'
      - alert: DynamoClocksApart
        expr: max by (namespace, cluster) (dynamo_clock_difference_max_ms) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The clocks of the nodes of {{ $labels.namespace }}/{{ $labels.cluster }} differ by more than 10 s'
      - alert: DynamoDiskFull
        expr: max by (namespace, cluster, pod) (dynamo_storage_read_only) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The disk of {{ $labels.namespace }}/{{ $labels.pod }} is full: the node rejects writes'
      - alert: DynamoDiskFillsUp
        # It must still be filling: a node that has joined or was restored has grown once.
        expr: |
          min by (namespace, cluster, pod) (
            predict_linear(dynamo_storage_free_bytes[6h], 86400) < 0 and predict_linear(dynamo_storage_free_bytes[30m], 86400) < 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.namespace }}/{{ $labels.pod }} will be full within a day'
      - alert: DynamoSyncsSlow
        expr: histogram_quantile(0.99, sum by (namespace, cluster, pod, le) (rate(dynamo_storage_sync_seconds_bucket[5m]))) > 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Syncs of the write-ahead log of {{ $labels.namespace }}/{{ $labels.pod }} take {{ $value | humanizeDuration }}'
      - alert: DynamoReplicaStale
        expr: max by (namespace, cluster) (dynamo_table_stale_replicas) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A global table of {{ $labels.namespace }}/{{ $labels.cluster }} is stale, and refuses its clients'
      - alert: DynamoSiteLagging
        expr: min by (namespace, cluster, site) (dynamo_site_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Site {{ $labels.site }} may lack writes that {{ $labels.namespace }}/{{ $labels.cluster }} acknowledged over five minutes ago'
      - alert: DynamoObjectsCorrupt
        expr: sum by (namespace, cluster, pod) (increase(dynamo_corrupt_objects_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} found objects with an invalid checksum'
      - alert: DynamoMemberDown
        expr: max by (namespace, cluster) (dynamo_membership_nodes_known - dynamo_membership_nodes_up) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} members of {{ $labels.namespace }}/{{ $labels.cluster }} are marked down'
      - alert: DynamoMembersDisagree
        expr: max by (namespace, cluster) (dynamo_topology_epoch) - min by (namespace, cluster) (dynamo_topology_epoch) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Members of {{ $labels.namespace }}/{{ $labels.cluster }} have different topologies'
      - alert: DynamoHintsWait
        expr: sum by (namespace, cluster) (dynamo_hints_pending) > 0 and sum by (namespace, cluster) (increase(dynamo_hints_delivered_total[1h])) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} hints of {{ $labels.namespace }}/{{ $labels.cluster }} are pending, and none was delivered for an hour'
      - alert: DynamoHintsRefused
        expr: sum by (namespace, cluster, pod) (increase(dynamo_hints_refused_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} has no space for more hints'
      - alert: DynamoAntiEntropyStuck
        expr: sum by (namespace, cluster, pod) (increase(dynamo_anti_entropy_exchanges_failed_total[1h])) > 0 and sum by (namespace, cluster, pod) (increase(dynamo_anti_entropy_exchanges_total[1h])) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} has not completed an anti-entropy exchange for an hour'
      - alert: DynamoReapingWaits
        expr: max by (namespace, cluster) (dynamo_reap_stopped) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.cluster }} has removed no tombstones for a day, because a member is down or members are changing'
      - alert: DynamoTransferStuck
        expr: sum by (namespace, cluster, pod) (increase(dynamo_transfer_failures_total[30m])) > 0 and sum by (namespace, cluster, pod) (increase(dynamo_transfer_objects_total[30m])) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} fails to receive partitions that it becomes an owner of'
      - alert: DynamoTableIndexesBehind
        expr: max by (namespace, cluster, pod) (dynamo_table_index_delay_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Writes at {{ $labels.namespace }}/{{ $labels.pod }} take more than 30 s to reach their global indexes'
      - alert: DynamoTableLogLate
        # A node that is cut off has an old state, and a node that knows of no log reports 0.
        expr: min by (namespace, cluster) (dynamo_table_log_lag_seconds > 0) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The log of tables of {{ $labels.namespace }}/{{ $labels.cluster }} is more than five minutes behind'
      - alert: DynamoTableLogHole
        # A hole stays in the window for weeks, so the alert ends after an hour unless the log still has no new base.
        expr: |
          max by (namespace, cluster) (dynamo_table_log_holes) > 0 and min by (namespace, cluster) (dynamo_table_log_current) == 0
            or max by (namespace, cluster) (dynamo_table_log_holes) > max by (namespace, cluster) (max_over_time(dynamo_table_log_holes[1h] offset 1h))
        labels: {severity: critical}
        annotations:
          summary: 'The log of tables of {{ $labels.namespace }}/{{ $labels.cluster }} has a hole, whose times cannot be restored'
      - alert: DynamoTableLogBacklog
        expr: max by (namespace, cluster, pod) (dynamo_table_log_backlog_bytes / (dynamo_table_log_backlog_limit_bytes > 0)) >= 0.5
        labels: {severity: critical}
        annotations:
          summary: 'The changes that wait for the log of tables at {{ $labels.namespace }}/{{ $labels.pod }} take {{ $value | humanizePercentage }} of their limit'
      - alert: DynamoTableLogAhead
        expr: max by (namespace, cluster) (dynamo_table_log_ahead_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The stamps of the log of tables of {{ $labels.namespace }}/{{ $labels.cluster }} are {{ $value | humanizeDuration }} ahead of the time'
      - alert: DynamoOtherClusterCalls
        expr: sum by (namespace, cluster, pod) (increase(dynamo_peer_requests_other_cluster_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A node of another cluster sends requests to {{ $labels.namespace }}/{{ $labels.pod }}'
      - alert: DynamoRemovedNodeCalls
        expr: sum by (namespace, cluster, pod, reason) (increase(dynamo_replica_requests_refused_total{reason=~"removed|stranger"}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} rejects data requests of a node that is not a member ({{ $labels.reason }})'
