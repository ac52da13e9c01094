# Every night at 02:00 UTC, for two weeks.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoBackupSchedule
metadata: {name: store-nightly}
spec:
  cluster: store
  url: s3://backups/store  # CHANGE to your bucket, also in cluster.yaml.
  schedule: "0 2 * * *"
  keep: 14
