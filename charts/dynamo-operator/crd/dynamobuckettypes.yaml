apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamobuckettypes.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoBucketType, listKind: DynamoBucketTypeList, plural: dynamobuckettypes, singular: dynamobuckettype, shortNames: [dynt], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster, description: Name of the cluster.}
        - {name: Type, type: string, jsonPath: .spec.typeName, description: Name of the bucket type.}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: The type exists as requested.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoBucketType is a bucket type of a DynamoCluster. Deleting it keeps the type."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoBucketType.}
            metadata: {type: object}
            spec:
              type: object
              description: Properties of the bucket type.
              required: [cluster, typeName]
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 2 + (has(self.datatype) ? 1 : 0) + (has(self.policy) ? 1 : 0) + (has(self.durability) ? 1 : 0) + (has(self.replicas) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, typeName, datatype, policy, durability and replicas"}
                - {rule: "self.cluster == oldSelf.cluster && self.typeName == oldSelf.typeName && (has(self.policy) ? self.policy : 'siblings') == (has(oldSelf.policy) ? oldSelf.policy : 'siblings') && self.durability == oldSelf.durability && has(self.datatype) == has(oldSelf.datatype) && (!has(self.datatype) || self.datatype == oldSelf.datatype)", message: only replicas can be changed}
                - {rule: "!has(self.policy) || self.policy != 'consistent' || (self.replicas in [1, 3, 5, 7] && self.durability == 'sync' && !has(self.datatype))", message: "the policy consistent needs 1, 3, 5 or 7 replicas, the durability sync, and no datatype"}
                - {rule: "self.typeName != 'redis' || has(self.policy)", message: "name the policy, which cannot be changed later: consistent, as the first Redis command chooses it, or siblings for caches and sites, where a lock can have two holders"}
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the DynamoCluster in the same namespace.}
                typeName: {type: string, minLength: 1, maxLength: 64, pattern: "^[-_A-Za-z0-9]+$", description: Name of the bucket type.}
                datatype: {type: string, enum: [counter, set, gset], description: "What the buckets hold. If not set, objects."}
                policy: {type: string, enum: [siblings, lww, consistent], description: "What becomes of concurrent writes: both stay (siblings), the last one stays (lww), or a majority orders them (consistent). If not set, siblings; the type redis needs it."}
                durability: {type: string, enum: [sync, interval, memory], default: sync, description: "When a write is acknowledged: once it is on disk (sync), or before."}
                replicas: {type: integer, format: int32, minimum: 1, maximum: 16, default: 3, description: "Number of replicas of each key (N). With the policy consistent 1, 3, 5 or 7, and at most the number of nodes."}
            status:
              type: object
              description: Most recently observed state.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                conditions:
                  type: array
                  description: "Ready (the type exists as requested)."
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    description: One condition.
                    required: [type, status]
                    properties:
                      type: {type: string, description: Type of the condition.}
                      status: {type: string, enum: ["True", "False", Unknown], description: "Status of the condition, which is True, False or Unknown."}
                      reason: {type: string, description: Machine-readable reason of the last transition.}
                      message: {type: string, description: Human-readable details.}
                      observedGeneration: {type: integer, format: int64, description: The metadata.generation that the condition is based on.}
                      lastTransitionTime: {type: string, format: date-time, description: Time of the last change of the status.}
