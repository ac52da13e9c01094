# Twelve shoppers concurrently fill one cart in the cluster "demo". The binding Secret of the cluster
# contains its address and a login.
#
#   kubectl exec demo-default-0 -- dynamoctl type create sets --datatype set
#   kubectl create configmap cart --from-file=examples/cart/cart.py
#   kubectl apply --filename examples/cart/job.yaml
#   kubectl wait --for=condition=Complete job/cart --timeout=2m && kubectl logs job/cart
apiVersion: batch/v1
kind: Job
metadata: {name: cart}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app: cart}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: cart
          image: python:3-slim
          imagePullPolicy: IfNotPresent
          command: [python3, /program/cart.py, party, kitchen, "12", "20"]
          env:
            - {name: SERVICE_BINDING_ROOT, value: /bindings}
          volumeMounts:
            - {name: program, mountPath: /program, readOnly: true}
            - {name: binding, mountPath: /bindings/store, readOnly: true}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        - {name: program, configMap: {name: cart}}
        - {name: binding, secret: {secretName: demo-binding}}
