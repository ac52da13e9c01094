# What the shop needs of the store. These resources are in the namespace of their cluster.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoTable
metadata: {name: shop-orders, namespace: dynamo-demo}
spec:
  cluster: demo
  attributeDefinitions:
    - {attributeName: id, attributeType: S}
  keySchema:
    - {attributeName: id, keyType: HASH}
  streamSpecification: {streamEnabled: true, streamViewType: NEW_IMAGE}
  deletionProtectionEnabled: true
---
# The shop can delete neither an order nor the table.
apiVersion: dynamo.internal/v1alpha1
kind: DynamoUser
metadata: {name: shop, namespace: dynamo-demo}
spec:
  cluster: demo
  serviceAccounts: [{namespace: shop-demo, name: shop}]
  grants:
    - {permissions: [dynamodb.read, dynamodb.put], table: shop-orders}
---
apiVersion: dynamo.internal/v1alpha1
kind: DynamoTrigger
metadata: {name: confirm, namespace: dynamo-demo}
spec:
  cluster: demo
  table: shop-orders
  url: http://shop.shop-demo:8080/changes
  startingPosition: TRIM_HORIZON
  filterCriteria:
    filters: [{pattern: '{"eventName": ["INSERT"]}'}]
