# The shop itself. Its namespace has no Secret: the pod logs in with the token of its service account.
apiVersion: v1
kind: Namespace
metadata:
  name: shop-demo
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
# With the annotation, the operator writes the store's address into the ConfigMap shop-dynamo.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop
  namespace: shop-demo
  annotations: {dynamo.internal/user: dynamo-demo/shop}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: shop-demo}
spec:
  selector: {app: shop}
  ports: [{port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: shop-demo}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
    spec:
      serviceAccountName: shop
      terminationGracePeriodSeconds: 1
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: shop
          image: python:3-slim
          imagePullPolicy: IfNotPresent
          # A real application has its SDK in its image.
          command:
            - sh
            - -ec
            - |
              python3 -c 'import boto3' 2>/dev/null || pip install --quiet --target /tmp/packages boto3
              exec python3 -u /program/shop.py
          envFrom: [{configMapRef: {name: shop-dynamo}}]
          env:
            - {name: AWS_EC2_METADATA_DISABLED, value: "true"}
            - {name: PYTHONPATH, value: /tmp/packages}
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
          volumeMounts:
            - {name: dynamo, mountPath: /var/run/dynamo, readOnly: true}
            - {name: program, mountPath: /program, readOnly: true}
            - {name: tmp, mountPath: /tmp}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes:
        - name: dynamo
          projected:
            sources:
              - serviceAccountToken: {audience: demo.dynamo-demo.svc, path: token, expirationSeconds: 3600}
              - configMap: {name: shop-dynamo, items: [{key: ca.crt, path: ca.crt}]}
        - {name: program, configMap: {name: program}}
        - {name: tmp, emptyDir: {}}
