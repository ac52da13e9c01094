# Three nodes in any zone, with defaults for everything else.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoCluster
metadata: {name: demo}
spec:
  replicas: 3
  version: 0.4.0
