# One node in each of three zones. Every key keeps its quorum if one zone fails.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoCluster
metadata: {name: zones}
spec:
  replicas: 3
  version: 0.4.0
  racks:  # Your zones: kubectl get nodes --label-columns topology.kubernetes.io/zone
    - {name: a, zone: z1}
    - {name: b, zone: z2}
    - {name: c, zone: z3}
  storage: {size: 1Gi}
  pod:
    resources:
      requests: {cpu: 100m, memory: 256Mi}
      limits: {memory: 1Gi}  # The memory budget. Values of 50 MiB need 1Gi.
