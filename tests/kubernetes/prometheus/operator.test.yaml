# Each alert fires, and did not a while before. For promtool test rules.
rule_files: [alerts-operator.yaml]
evaluation_interval: 1m
tests:
  - name: no instance leads
    interval: 1m
    input_series:
      - {series: 'leader_election_master_status{namespace="operators",name="dynamo-operator"}', values: '1x9 0x50'}
      - {series: 'leader_election_master_status{name="kube-scheduler"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DynamoOperatorAbsent, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoOperatorAbsent
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No operator is the leader: DynamoClusters are not reconciled"}

  - name: passes fail
    interval: 1m
    input_series:
      - {series: 'controller_runtime_reconcile_total{namespace="operators",controller="dynamocluster",result="error"}', values: '0+1x60'}
      - {series: 'controller_runtime_reconcile_total{namespace="other",controller="cluster",result="error"}', values: '0+1x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoOperatorFails, exp_alerts: []}
      - eval_time: 45m
        alertname: DynamoOperatorFails
        exp_alerts:
          - exp_labels: {namespace: operators, controller: dynamocluster, severity: warning}
            exp_annotations: {summary: "Reconciliations of the operator fail repeatedly"}

  - name: a right is missing
    interval: 1m
    input_series:
      - {series: 'rest_client_requests_total{namespace="operators",instance="a",method="PATCH",code="403"}', values: '0+1x60'}
      - {series: 'leader_election_master_status{namespace="operators",instance="a",name="dynamo-operator"}', values: '0x60'}
      - {series: 'rest_client_requests_total{namespace="other",instance="b",method="PATCH",code="403"}', values: '0+1x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoOperatorRefused, exp_alerts: []}
      - eval_time: 45m
        alertname: DynamoOperatorRefused
        exp_alerts:
          - exp_labels: {namespace: operators, method: PATCH, code: "403", severity: warning}
            exp_annotations: {summary: "The API server answers 403 to PATCH requests of the operator"}

  - name: too many wait
    interval: 1m
    input_series:
      - {series: 'workqueue_depth{namespace="operators",name="dynamocluster"}', values: '20x60'}
      - {series: 'leader_election_master_status{name="dynamo-operator"}', values: '1x60'}
      - {series: 'workqueue_depth{namespace="operators",name="dynamobackups",instance="standby"}', values: '20x60'}
      - {series: 'leader_election_master_status{name="dynamo-operator",instance="standby"}', values: '0x60'}
      - {series: 'workqueue_depth{namespace="other",name="deployment"}', values: '20x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoOperatorBehind, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoOperatorBehind
        exp_alerts:
          - exp_labels: {namespace: operators, name: dynamocluster, severity: warning}
            exp_annotations: {summary: "20 resources are waiting to be reconciled"}

  - name: a cluster needs manual intervention
    interval: 1m
    input_series:
      - {series: 'dynamo_operator_cluster_degraded{namespace="shop",name="demo"}', values: '0x9 1x50'}
    alert_rule_test:
      - {eval_time: 12m, alertname: DynamoClusterDegraded, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoClusterDegraded
        exp_alerts:
          - exp_labels: {namespace: shop, name: demo, severity: critical}
            exp_annotations: {summary: "The cluster shop/demo needs manual intervention"}

  - name: two of three nodes serve
    interval: 1m
    input_series:
      - {series: 'dynamo_operator_cluster_nodes_wanted{namespace="shop",name="demo"}', values: '3x60'}
      - {series: 'dynamo_operator_cluster_nodes_ready{namespace="shop",name="demo"}', values: '2x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DynamoClusterNotReady, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoClusterNotReady
        exp_alerts:
          - exp_labels: {namespace: shop, name: demo, severity: warning}
            exp_annotations: {summary: "1 nodes of shop/demo are not ready"}

  - name: a change without an end
    interval: 1m
    input_series:
      - {series: 'dynamo_operator_cluster_settled{namespace="shop",name="demo"}', values: '0x500'}
    alert_rule_test:
      - {eval_time: 300m, alertname: DynamoClusterUnsettled, exp_alerts: []}
      - eval_time: 400m
        alertname: DynamoClusterUnsettled
        exp_alerts:
          - exp_labels: {namespace: shop, name: demo, severity: warning}
            exp_annotations: {summary: "The cluster shop/demo has not reached its desired state for six hours"}

  - name: a schedule makes no backups, and another one is suspended
    interval: 1m
    input_series:
      - {series: 'dynamo_operator_schedule_ready{namespace="shop",name="nightly"}', values: '1x59 0x500'}
      - {series: 'dynamo_operator_schedule_due_timestamp_seconds{namespace="shop",name="nightly"}', values: '3600x560'}
      - {series: 'dynamo_operator_schedule_due_timestamp_seconds{namespace="shop",name="weekly"}', values: '0x560'}
    alert_rule_test:
      - {eval_time: 80m, alertname: DynamoBackupScheduleNotReady, exp_alerts: []}
      - eval_time: 100m
        alertname: DynamoBackupScheduleNotReady
        exp_alerts:
          - exp_labels: {namespace: shop, name: nightly, severity: warning}
            exp_annotations: {summary: "The backups of the schedule shop/nightly fail or are not made"}
      - {eval_time: 410m, alertname: DynamoBackupOverdue, exp_alerts: []}
      - eval_time: 440m
        alertname: DynamoBackupOverdue
        exp_alerts:
          - exp_labels: {namespace: shop, name: nightly, severity: critical}
            exp_annotations: {summary: "The schedule shop/nightly has completed no backup although one was due six hours ago"}

  - name: a trigger falls behind, stores a failed record, and misses changes
    interval: 1m
    input_series:
      - {series: 'dynamo_operator_trigger_ready{namespace="shop",name="mail"}', values: '1x9 0x100 1x1500'}
      - {series: 'dynamo_operator_trigger_lag_seconds{namespace="shop",name="mail"}', values: '0x9 0+60x100 0x1500'}
      - {series: 'dynamo_operator_trigger_failed_records{namespace="shop",name="mail"}', values: '0x110 2x1500'}
      - {series: 'dynamo_operator_trigger_last_gap_timestamp_seconds{namespace="shop",name="mail"}', values: '0x110 6600x1500'}
    alert_rule_test:
      - {eval_time: 20m, alertname: DynamoTriggerNotReady, exp_alerts: []}
      - eval_time: 30m
        alertname: DynamoTriggerNotReady
        exp_alerts:
          - exp_labels: {namespace: shop, name: mail, severity: warning}
            exp_annotations: {summary: "The trigger shop/mail does not run, does not answer or cannot deliver"}
      - {eval_time: 60m, alertname: DynamoTriggerBehind, exp_alerts: []}
      - eval_time: 90m
        alertname: DynamoTriggerBehind
        exp_alerts:
          - exp_labels: {namespace: shop, name: mail, severity: critical}
            exp_annotations: {summary: "The trigger shop/mail is more than an hour behind, and its stream keeps records for a day"}
      - {eval_time: 100m, alertname: DynamoTriggerHasFailedRecords, exp_alerts: []}
      - eval_time: 120m
        alertname: DynamoTriggerHasFailedRecords
        exp_alerts:
          - exp_labels: {namespace: shop, name: mail, severity: warning}
            exp_annotations: {summary: "The trigger shop/mail has stored 2 failed records"}
      - {eval_time: 100m, alertname: DynamoTriggerLostRecords, exp_alerts: []}
      - eval_time: 120m
        alertname: DynamoTriggerLostRecords
        exp_alerts:
          - exp_labels: {namespace: shop, name: mail, severity: critical}
            exp_annotations: {summary: "The trigger shop/mail has missed changes of its table"}
      - {eval_time: 1600m, alertname: DynamoTriggerLostRecords, exp_alerts: []}
