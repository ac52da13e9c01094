# An unchanged DynamoDB application creates a table in the cluster "demo", writes an item and reads it. The binding
# Secret of the cluster gives the SDK its endpoint and its keys.
#
#   kubectl apply --filename examples/orders/job.yaml
#   kubectl wait --for=condition=Complete job/orders --timeout=2m && kubectl logs job/orders
apiVersion: batch/v1
kind: Job
metadata: {name: orders}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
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
          envFrom: [{secretRef: {name: demo-binding}}]
          env:
            - {name: AWS_EC2_METADATA_DISABLED, value: "true"}
            - {name: PYTHONPATH, value: /tmp/packages}
          # A real application has its SDK in its image.
          command:
            - sh
            - -ec
            - |
              python3 -c 'import boto3' 2>/dev/null || pip install --quiet --target /tmp/packages boto3
              python3 - <<END
              import boto3
              service = boto3.resource("dynamodb")
              table = service.Table("orders")
              if table not in service.tables.all():
                  service.create_table(TableName="orders", BillingMode="PAY_PER_REQUEST",
                                       KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                                       AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                                       StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
              table.put_item(Item={"id": "17", "article": "milk"})
              print("order 17 has", table.get_item(Key={"id": "17"}, ConsistentRead=True)["Item"]["article"])
              END
          volumeMounts: [{name: tmp, mountPath: /tmp}]
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes: [{name: tmp, emptyDir: {}}]
