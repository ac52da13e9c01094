# Permissions of the operator in a namespace that it manages. docs/reference/kubernetes.md has the reasons.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: dynamo-operator
  labels: {app.kubernetes.io/name: dynamo-operator}
rules:
  - apiGroups: [dynamo.internal]
    resources: [dynamoclusters]
    verbs: [get, list, watch]
  - apiGroups: [dynamo.internal]
    resources: [dynamoclusters/status]
    verbs: [patch]
  - apiGroups: [dynamo.internal]
    resources: [dynamoclusters/finalizers, dynamobackups/finalizers, dynamorestores/finalizers]
    verbs: [update]
  - apiGroups: [dynamo.internal]
    resources: [dynamobackups, dynamorestores]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [dynamo.internal]
    resources: [dynamobackupschedules, dynamousers, dynamobuckettypes, dynamotriggers]
    verbs: [get, list, watch]
  - apiGroups: [dynamo.internal]
    resources: [dynamotables]
    verbs: [get, list, watch, patch]
  - apiGroups: [dynamo.internal]
    resources: [dynamobackups/status, dynamorestores/status, dynamobackupschedules/status, dynamousers/status, dynamobuckettypes/status, dynamotables/status, dynamotriggers/status]
    verbs: [patch]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, create, patch, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, patch, delete]
  # With the admission plugin OwnerReferencesPermissionEnforcement, a change of an owner needs the right to delete.
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [configmaps, serviceaccounts, secrets]
    verbs: [get, create, patch, delete]
  - apiGroups: [""]
    resources: [events]
    verbs: [list, create, patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [get, create, patch, delete]
  - apiGroups: [monitoring.coreos.com]
    resources: [podmonitors]
    verbs: [get, create, patch, delete]
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch, delete]
  # The Role of the nodes grants this, and an account can only grant permissions that it has.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list]
---
# Kubernetes nodes, persistent volumes and storage classes are cluster-scoped.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: dynamo-operator-machines
  labels: {app.kubernetes.io/name: dynamo-operator}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
---
# Aggregated into the roles of Service Binding controllers by its label.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: dynamo-operator-bindings
  labels: {app.kubernetes.io/name: dynamo-operator, servicebinding.io/controller: "true"}
rules:
  - apiGroups: [dynamo.internal]
    resources: [dynamoclusters, dynamousers]
    verbs: [get, list, watch]
---
# Leader election between several replicas of the operator.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: dynamo-operator-leader
  labels: {app.kubernetes.io/name: dynamo-operator}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, patch]
