# Added to charts/dynamo-operator/operator/deployment.yaml.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dynamo-operator
spec:
  template:
    spec:
      containers:
        - name: operator
          image: dynamo:0.4.0
          args: [--port=8080, --image=dynamo]
          env:
            - name: DYNAMO_OPERATOR_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          resources:
            requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
            limits: {memory: 256Mi, ephemeral-storage: 256Mi}
