apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamousers.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
    servicebinding.io/provisioned-service: "true"
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoUser, listKind: DynamoUserList, plural: dynamousers, singular: dynamouser, shortNames: [dynu], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster, description: Name of the cluster.}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: The user can log in.}
        - {name: Secret, type: string, jsonPath: .status.secret, description: Secret to log in with.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoUser is a user of a DynamoCluster. The Secret NAME-dynamo has what an application needs to log in."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
            - {rule: "size(self.metadata.name) <= 240", message: "the name may have at most 240 characters, because its Secret is named after it"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoUser.}
            metadata: {type: object}
            spec:
              type: object
              description: What the user may do. The name of the resource is that of the user.
              required: [cluster]
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 1 + (has(self.passwordSecret) ? 1 : 0) + (has(self.serviceAccounts) ? 1 : 0) + (has(self.rotateToken) ? 1 : 0) + (has(self.grants) ? 1 : 0) + (has(self.limits) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, passwordSecret, serviceAccounts, rotateToken, grants and limits"}
                - {rule: "self.cluster == oldSelf.cluster", message: cluster cannot be changed}
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the DynamoCluster in the same namespace.}
                passwordSecret:
                  type: object
                  description: "Where the password is. If not set, the operator makes one."
                  required: [name]
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 1 + (has(self.key) ? 1 : 0)", message: "a field is unknown or has no value; the fields are name and key"}
                  properties:
                    name: {type: string, minLength: 1, maxLength: 253, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: "Name of the Secret, which needs the label dynamo.internal/password=true."}
                    key: {type: string, minLength: 1, maxLength: 253, default: password, description: Key in the Secret.}
                serviceAccounts:
                  type: array
                  minItems: 1
                  maxItems: 100
                  description: "Their pods log in as this user with their tokens; see docs/applications.md. Unless passwordSecret is set, the operator makes no Secret for such a user."
                  items:
                    type: object
                    description: "A ServiceAccount with the annotation dynamo.internal/user: NAMESPACE/USER."
                    required: [name]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 1 + (has(self.__namespace__) ? 1 : 0)", message: "a field is unknown or has no value; the fields are name and namespace"}
                    properties:
                      name: {type: string, minLength: 1, maxLength: 246, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the ServiceAccount.}
                      namespace: {type: string, minLength: 1, maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", description: "Its namespace. If not set, that of the DynamoUser."}
                rotateToken: {type: string, minLength: 1, maxLength: 253, description: "A new value replaces the access key. The previous key stays valid until the pods have the new one."}
                grants:
                  type: array
                  maxItems: 100
                  description: "What the user may do; see docs/reference/security.md. Without grants: ping, and read /stats."
                  # kubectl drops a field that has no value. Stored grants stay valid until the list changes.
                  x-kubernetes-validations:
                    - rule: "self.all(g, has(g.table) || has(g.type) && (g.type == '*' ? !has(g.bucket) || g.bucket == '*' : has(g.bucket))) || (oldSelf.hasValue() && self == oldSelf.value())"
                      optionalOldSelf: true
                      message: 'each grant needs a type and a bucket, or a table; write bucket: "*" for all buckets of the type, or only type: "*" for all types'
                  items:
                    type: object
                    description: Permissions on tables, a bucket type or a bucket.
                    required: [permissions]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 1 + (has(self.table) ? 1 : 0) + (has(self.type) ? 1 : 0) + (has(self.bucket) ? 1 : 0)", message: "a field is unknown or has no value; the fields are permissions, table, type and bucket"}
                      - {rule: "!has(self.table) || !has(self.type)", message: "table stands alone, without type and bucket"}
                      - {rule: "!has(self.table) || self.permissions.all(p, p.startsWith('dynamodb.'))", message: a table takes only the dynamodb permissions}
                      - {rule: "!has(self.bucket) || has(self.type)", message: a bucket needs its type}
                    properties:
                      permissions: {type: array, minItems: 1, maxItems: 20, items: {type: string, enum: [riak_kv.get, riak_kv.put, riak_kv.delete, riak_kv.list_keys, riak_kv.list_buckets, riak_kv.get_preflist, riak_core.get_bucket, riak_core.set_bucket, riak_core.get_bucket_type, riak_core.set_bucket_type, dynamodb.read, dynamodb.put, dynamodb.write, dynamodb.manage, dynamodb.replicate]}, description: "Such as dynamodb.read, dynamodb.put or riak_kv.get."}
                      table: {type: string, maxLength: 256, pattern: "^([-_.A-Za-z0-9]{3,255}|[-_.A-Za-z0-9]*[*])$", description: 'Name of a table, or a prefix with * at its end, such as "shop-*".'}
                      type: {type: string, minLength: 1, maxLength: 1000, description: 'Bucket type, or "*" for all.'}
                      bucket: {type: string, minLength: 1, maxLength: 10000, description: 'Bucket, or "*" for the type and all its buckets.'}
                limits:
                  type: object
                  description: "Rates that the user may not exceed, at all nodes together; see docs/teams.md."
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == (has(self.requestsPerSecond) ? 1 : 0) + (has(self.bytesPerSecond) ? 1 : 0)", message: "a field is unknown or has no value; the fields are requestsPerSecond and bytesPerSecond"}
                  properties:
                    requestsPerSecond: {type: integer, format: int64, minimum: 1, maximum: 1000000000, description: "Requests or Redis commands per second. If not set, there is no limit."}
                    bytesPerSecond: {x-kubernetes-int-or-string: true, anyOf: [{type: integer}, {type: string}], maxLength: 20, minimum: 1, maximum: 1000000000000, pattern: "^(([1-9][0-9]{0,11})|([1-9][0-9]{0,4}([.][0-9]+)?(k|Ki|M|Mi))|([1-9][0-9]?([.][0-9]+)?(G|Gi)))$", description: "Bytes of values that the user reads and writes per second, such as 10Mi. If not set, there is no limit."}
            status:
              type: object
              description: Most recently observed state.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                secret: {type: string, description: "Name of the Secret with username, password, uri, host, port, pbPort, redisPort, ca.crt and the variables for the SDKs of AWS."}
                binding:
                  type: object
                  description: The Secret of the Service Binding specification.
                  properties:
                    name: {type: string, description: Name of the Secret.}
                conditions:
                  type: array
                  description: "Ready (the user can log in)."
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
