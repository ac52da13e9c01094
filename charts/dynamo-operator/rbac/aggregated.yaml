# Kubernetes adds these rules to its roles view, edit and admin by their labels; admin includes edit, and edit view.
# No kind holds a password: they name Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: dynamo-operator-view
  labels: {app.kubernetes.io/name: dynamo-operator, rbac.authorization.k8s.io/aggregate-to-view: "true"}
rules:
  - apiGroups: [dynamo.internal]
    resources: [dynamoclusters, dynamoclusters/scale, dynamobackups, dynamobackupschedules, dynamorestores, dynamousers, dynamobuckettypes, dynamotables, dynamotriggers]
    verbs: [get, list, watch]
---
# edit may already create pods, run commands in them and read all Secrets of its namespace, so no kind gives it more.
# Only the operator writes a status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: dynamo-operator-edit
  labels: {app.kubernetes.io/name: dynamo-operator, rbac.authorization.k8s.io/aggregate-to-edit: "true"}
rules:
  - apiGroups: [dynamo.internal]
    resources: [dynamoclusters, dynamoclusters/scale, dynamobackups, dynamobackupschedules, dynamorestores, dynamousers, dynamobuckettypes, dynamotables, dynamotriggers]
    verbs: [create, update, patch, delete, deletecollection]
