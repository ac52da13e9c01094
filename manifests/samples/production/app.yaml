# An application that uses the table orders, and its user. The operator writes the user's keys to the Secret orders-dynamo.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoUser
metadata: {name: orders}
spec:
  cluster: store
  grants:
    - {permissions: [dynamodb.read, dynamodb.write, dynamodb.manage], type: tables, bucket: orders}
    - {permissions: [dynamodb.read, dynamodb.manage], type: tables, bucket: orders-drill}
  limits: {requestsPerSecond: 1000}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: orders
          image: python:3-slim
          imagePullPolicy: IfNotPresent
          # A real application has its SDK in its image.
          command: [sh, -ec, "python3 -c 'import boto3' 2>/dev/null || pip install --quiet --target /tmp/packages boto3; exec python3 /program/app.py"]
          env:
            - {name: PYTHONPATH, value: /tmp/packages}
            - {name: AWS_CA_BUNDLE, value: /dynamo/ca.crt}
            - {name: AWS_EC2_METADATA_DISABLED, value: "true"}
            # Unlike envFrom, these make the pod wait until the operator has written the keys and the address.
            - name: AWS_ENDPOINT_URL_DYNAMODB
              valueFrom: {secretKeyRef: {name: orders-dynamo, key: AWS_ENDPOINT_URL_DYNAMODB}}
            - name: AWS_DEFAULT_REGION
              valueFrom: {secretKeyRef: {name: orders-dynamo, key: AWS_DEFAULT_REGION}}
            - name: AWS_ACCESS_KEY_ID
              valueFrom: {secretKeyRef: {name: orders-dynamo, key: AWS_ACCESS_KEY_ID}}
            - name: AWS_SECRET_ACCESS_KEY
              valueFrom: {secretKeyRef: {name: orders-dynamo, key: AWS_SECRET_ACCESS_KEY}}
          readinessProbe:
            exec: {command: [test, -e, /tmp/ready]}
            periodSeconds: 3
          volumeMounts:
            - {name: program, mountPath: /program, readOnly: true}
            - {name: dynamo, mountPath: /dynamo, readOnly: true}
            - {name: tmp, mountPath: /tmp}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        - {name: program, configMap: {name: orders}}
        - {name: dynamo, secret: {secretName: orders-dynamo, items: [{key: ca.crt, path: ca.crt}]}}
        - {name: tmp, emptyDir: {}}
