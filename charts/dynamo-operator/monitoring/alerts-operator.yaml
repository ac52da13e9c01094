# Alerts on the metrics of the operator; see alerts-nodes.yaml. Many other programs have the metrics whose names
# do not begin with dynamo_, so these need a selector.
groups:
  - name: dynamo-operator
    rules:
      - alert: DynamoOperatorAbsent
        expr: absent(leader_election_master_status{name="dynamo-operator"} == 1)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'No operator is the leader: DynamoClusters are not reconciled'
      - alert: DynamoOperatorFails
        expr: sum by (namespace, controller) (rate(controller_runtime_reconcile_total{controller=~"dynamo(cluster|backups|restores|backupschedules|buckettypes|triggers|users)",result="error"}[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Reconciliations of the operator fail repeatedly'
      - alert: DynamoOperatorRefused
        expr: sum by (namespace, method, code) (rate(rest_client_requests_total{code=~"401|403"}[10m]) and on (job, instance) leader_election_master_status{name="dynamo-operator"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The API server answers {{ $labels.code }} to {{ $labels.method }} requests of the operator'
      - alert: DynamoOperatorBehind
        # A replica that does not lead fills its queues, and takes nothing from them.
        expr: |
          max by (namespace, name) (workqueue_depth{name=~"dynamo(cluster|backups|restores|backupschedules|buckettypes|triggers|users)"}
            and on (job, instance) leader_election_master_status{name="dynamo-operator"} == 1) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} resources are waiting to be reconciled'
      - alert: DynamoClusterDegraded
        expr: max by (namespace, name) (dynamo_operator_cluster_degraded) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The cluster {{ $labels.namespace }}/{{ $labels.name }} needs manual intervention'
      - alert: DynamoClusterNotReady
        expr: max by (namespace, name) (dynamo_operator_cluster_nodes_wanted) - max by (namespace, name) (dynamo_operator_cluster_nodes_ready) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} nodes of {{ $labels.namespace }}/{{ $labels.name }} are not ready'
      - alert: DynamoClusterUnsettled
        expr: max by (namespace, name) (dynamo_operator_cluster_settled) < 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: 'The cluster {{ $labels.namespace }}/{{ $labels.name }} has not reached its desired state for six hours'
      - alert: DynamoBackupScheduleNotReady
        expr: max by (namespace, name) (dynamo_operator_schedule_ready) < 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'The backups of the schedule {{ $labels.namespace }}/{{ $labels.name }} fail or are not made'
      - alert: DynamoBackupOverdue
        expr: time() - (max by (namespace, name) (dynamo_operator_schedule_due_timestamp_seconds) > 0) > 6 * 3600
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'The schedule {{ $labels.namespace }}/{{ $labels.name }} has completed no backup although one was due six hours ago'
      - alert: DynamoTriggerNotReady
        expr: max by (namespace, name) (dynamo_operator_trigger_ready) < 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The trigger {{ $labels.namespace }}/{{ $labels.name }} does not run, does not answer or cannot deliver'
      - alert: DynamoTriggerBehind
        expr: max by (namespace, name) (dynamo_operator_trigger_lag_seconds) > 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The trigger {{ $labels.namespace }}/{{ $labels.name }} is more than an hour behind, and its stream keeps records for a day'
      - alert: DynamoTriggerHasFailedRecords
        expr: max by (namespace, name) (dynamo_operator_trigger_failed_records) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The trigger {{ $labels.namespace }}/{{ $labels.name }} has stored {{ $value }} failed records'
      - alert: DynamoTriggerLostRecords
        expr: time() - (max by (namespace, name) (dynamo_operator_trigger_last_gap_timestamp_seconds) > 0) < 24 * 3600
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The trigger {{ $labels.namespace }}/{{ $labels.name }} has missed changes of its table'
