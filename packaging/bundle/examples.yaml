# What a catalog of operators offers as the beginning of a new resource: one for each kind.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoCluster
metadata: {name: demo}
spec: {replicas: 3}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoBucketType
metadata: {name: sets}
spec: {cluster: demo, typeName: sets, datatype: set}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoUser
metadata: {name: shop}
spec:
  cluster: demo
  grants:
    - {permissions: [riak_kv.get, riak_kv.put], type: sets, bucket: carts}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoBackup
metadata: {name: before-upgrade}
spec: {cluster: demo, url: "s3://backups/demo"}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoBackupSchedule
metadata: {name: demo-nightly}
spec: {cluster: demo, url: "s3://backups/demo", schedule: "0 2 * * *", keep: 7}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoRestore
metadata: {name: carts}
spec: {cluster: demo, url: "s3://backups/demo", type: sets, bucket: carts}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoTable
metadata: {name: orders}
spec:
  cluster: demo
  attributeDefinitions: [{attributeName: id, attributeType: S}]
  keySchema: [{attributeName: id, keyType: HASH}]
  streamSpecification: {streamEnabled: true, streamViewType: NEW_IMAGE}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoTrigger
metadata: {name: mail}
spec: {cluster: demo, table: orders, url: "http://mail/", startingPosition: LATEST}
