# The smallest cluster that meets the checklist of docs/production.md.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoCluster
metadata: {name: store}
spec:
  version: 0.4.0
  replicas: 3
  ring: {partitions: 256}  # Ten for each node that the cluster may ever have. It cannot be changed.
  racks:  # CHANGE to your zones: kubectl get nodes --label-columns topology.kubernetes.io/zone
    - {name: a, zone: z1}
    - {name: b, zone: z2}
    - {name: c, zone: z3}
  storage:
    size: 100Gi
    # storageClassName: ssd  # CHANGE, unless the default class has SSDs and allows expansion. It cannot be changed later.
  pod:
    antiAffinity: Required
    resources:
      requests: {cpu: "1", memory: 4Gi}
      limits: {memory: 4Gi}
  tls: {clients: Required}
  backup:
    credentialsSecret: store-s3
    allowedUrls: [s3://backups/store]  # CHANGE to your bucket, also in backups.yaml.
    log:
      url: s3://backups/store  # CHANGE to the same bucket. A copy of this cluster needs another url.
      days: 35
      whenFound: Restore  # After the loss of the cluster, this file brings its data back.
  config:
    shards: 1  # One fewer than the requested cores, and at least one.
    # backup-s3-region: eu-west-1  # CHANGE to the region of your bucket.
    # backup-s3-endpoint: https://s3.example.org  # CHANGE for storage other than AWS.
