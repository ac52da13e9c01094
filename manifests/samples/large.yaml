# Thirty nodes, each on its own Kubernetes node, with partitions for growth to a hundred.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoCluster
metadata: {name: large}
spec:
  replicas: 30
  version: 0.4.0
  ring: {partitions: 1024}
  racks:  # Your zones: kubectl get nodes --label-columns topology.kubernetes.io/zone
    - {name: a, zone: z1}
    - {name: b, zone: z2}
    - {name: c, zone: z3}
  storage:
    size: 500Gi
    storageClassName: local  # Your storage class: kubectl get storageclass
    retention: {whenDeleted: Retain, whenScaled: Delete}
  config: {shards: "7", siblings-max: "50"}
  pod:
    antiAffinity: Required
    resources:
      requests: {cpu: "8", memory: 32Gi}
      limits: {memory: 32Gi}
    terminationGracePeriodSeconds: 300
