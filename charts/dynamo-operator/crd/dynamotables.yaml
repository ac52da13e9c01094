apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamotables.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoTable, listKind: DynamoTableList, plural: dynamotables, singular: dynamotable, shortNames: [dyntab], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster, description: Name of the cluster.}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: The table is as the spec says.}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason', description: Why the table is ready or not.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoTable is a table of a DynamoCluster. Deleting the resource keeps the table, unless deletionPolicy is Delete."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
            - {rule: "has(self.spec.tableName) || size(self.metadata.name) >= 3", message: "the name of a table has at least 3 characters"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoTable.}
            metadata: {type: object}
            spec:
              type: object
              description: "The fields have the names of AWS's API. A part of the table that the spec has never named is left alone."
              required: [cluster, attributeDefinitions, keySchema]
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 3 + (has(self.tableName) ? 1 : 0) + (has(self.globalSecondaryIndexes) ? 1 : 0) + (has(self.localSecondaryIndexes) ? 1 : 0) + (has(self.streamSpecification) ? 1 : 0) + (has(self.timeToLiveSpecification) ? 1 : 0) + (has(self.pointInTimeRecoverySpecification) ? 1 : 0) + (has(self.deletionProtectionEnabled) ? 1 : 0) + (has(self.replicas) ? 1 : 0) + (has(self.tags) ? 1 : 0) + (has(self.deletionPolicy) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, tableName, attributeDefinitions, keySchema, globalSecondaryIndexes, localSecondaryIndexes, streamSpecification, timeToLiveSpecification, pointInTimeRecoverySpecification, deletionProtectionEnabled, replicas, tags and deletionPolicy"}
                - {rule: "self.cluster == oldSelf.cluster && has(self.tableName) == has(oldSelf.tableName) && (!has(self.tableName) || self.tableName == oldSelf.tableName)", message: "cluster and tableName cannot be changed"}
                - {rule: "self.keySchema == oldSelf.keySchema", message: "keySchema cannot be changed"}
                - {rule: "(has(self.localSecondaryIndexes) ? self.localSecondaryIndexes.map(i, i.indexName) : []) == (has(oldSelf.localSecondaryIndexes) ? oldSelf.localSecondaryIndexes.map(i, i.indexName) : [])", message: "localSecondaryIndexes cannot be changed"}
                - {rule: "self.keySchema.all(k, self.attributeDefinitions.exists(a, a.attributeName == k.attributeName))", message: "attributeDefinitions lacks an attribute of keySchema"}
                - {rule: "!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(i, i.keySchema.all(k, self.attributeDefinitions.exists(a, a.attributeName == k.attributeName)))", message: "attributeDefinitions lacks an attribute of a global index"}
                - {rule: "!has(self.localSecondaryIndexes) || self.localSecondaryIndexes.all(i, i.keySchema.all(k, self.attributeDefinitions.exists(a, a.attributeName == k.attributeName)))", message: "attributeDefinitions lacks an attribute of a local index"}
                - {rule: "!has(self.localSecondaryIndexes) || self.localSecondaryIndexes.all(i, size(self.keySchema) == 2 && i.keySchema[0].attributeName == self.keySchema[0].attributeName)", message: "a local index needs a table with a RANGE key, and the HASH key of that table"}
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: "Name of the DynamoCluster in the same namespace."}
                attributeDefinitions:
                  type: array
                  description: "The types of the attributes that keys use."
                  minItems: 1
                  maxItems: 60
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [attributeName]
                  items:
                    type: object
                    description: "One attribute."
                    required: [attributeName, attributeType]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 2", message: "a field is unknown or has no value; the fields are attributeName and attributeType"}
                      - {rule: "self.attributeType == oldSelf.attributeType", message: "the type of an attribute cannot be changed"}
                    properties:
                      attributeName: {type: string, minLength: 1, maxLength: 255, description: "Name of the attribute."}
                      attributeType: {type: string, enum: [S, "N", B], description: "S for a string, \"N\" for a number, or B for bytes. YAML reads an N without quotes as false."}
                keySchema:
                  type: array
                  description: "The attributes of the key."
                  minItems: 1
                  maxItems: 2
                  x-kubernetes-validations:
                    - {rule: "self[0].keyType == 'HASH' && (size(self) == 1 || self[1].keyType == 'RANGE')", message: "the first attribute of the key must be HASH, and a second one RANGE"}
                    - {rule: "self.all(a, self.exists_one(b, a.attributeName == b.attributeName))", message: "an attribute can be in a key only once"}
                  items:
                    type: object
                    description: "One attribute of the key."
                    required: [attributeName, keyType]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 2", message: "a field is unknown or has no value; the fields are attributeName and keyType"}
                    properties:
                      attributeName: {type: string, minLength: 1, maxLength: 255, description: "Name of the attribute."}
                      keyType: {type: string, enum: [HASH, RANGE], description: "HASH for the partition key, RANGE for the sort key."}
                tableName: {type: string, minLength: 3, maxLength: 255, pattern: "^[-_.A-Za-z0-9]+$", description: "Name of the table. If not set, that of the resource."}
                globalSecondaryIndexes:
                  type: array
                  description: "An index that is added is built while the table is in use. One that is removed is deleted."
                  maxItems: 20
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [indexName]
                  items:
                    type: object
                    description: "One global index."
                    required: [indexName, keySchema, projection]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 3", message: "a field is unknown or has no value; the fields are indexName, keySchema and projection"}
                      - {rule: "self.keySchema == oldSelf.keySchema && self.projection == oldSelf.projection", message: "the key and the projection of an index cannot be changed; give the new index another name"}
                    properties:
                      indexName: {type: string, minLength: 3, maxLength: 255, pattern: "^[-_.A-Za-z0-9]+$", description: "Name of the index."}
                      keySchema:
                        type: array
                        description: "The attributes of the key."
                        minItems: 1
                        maxItems: 8
                        x-kubernetes-validations:
                          - {rule: "self[0].keyType == 'HASH'", message: "the first attribute of the key must be HASH"}
                          - {rule: "self.all(a, self.exists_one(b, a.attributeName == b.attributeName))", message: "an attribute can be in a key only once"}
                        items:
                          type: object
                          description: "One attribute of the key."
                          required: [attributeName, keyType]
                          x-kubernetes-preserve-unknown-fields: true
                          x-kubernetes-validations:
                            - {rule: "size(dyn(self)) == 2", message: "a field is unknown or has no value; the fields are attributeName and keyType"}
                          properties:
                            attributeName: {type: string, minLength: 1, maxLength: 255, description: "Name of the attribute."}
                            keyType: {type: string, enum: [HASH, RANGE], description: "HASH for the partition key, RANGE for the sort key."}
                      projection:
                        type: object
                        description: "The attributes that the index has."
                        required: [projectionType]
                        x-kubernetes-preserve-unknown-fields: true
                        x-kubernetes-validations:
                          - {rule: "size(dyn(self)) == 1 + (has(self.nonKeyAttributes) ? 1 : 0)", message: "a field is unknown or has no value; the fields are projectionType and nonKeyAttributes"}
                          - {rule: "(self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)", message: "nonKeyAttributes goes with the projectionType INCLUDE, and only with it"}
                        properties:
                          projectionType: {type: string, enum: [ALL, KEYS_ONLY, INCLUDE], description: "ALL, KEYS_ONLY or INCLUDE."}
                          nonKeyAttributes:
                            type: array
                            description: "The attributes that INCLUDE adds to the keys."
                            minItems: 1
                            maxItems: 20
                            items: {type: string, minLength: 1, maxLength: 255, description: "Name of the attribute."}
                localSecondaryIndexes:
                  type: array
                  description: "They cannot be changed."
                  maxItems: 5
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [indexName]
                  items:
                    type: object
                    description: "One local index."
                    required: [indexName, keySchema, projection]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 3", message: "a field is unknown or has no value; the fields are indexName, keySchema and projection"}
                      - {rule: "self.keySchema == oldSelf.keySchema && self.projection == oldSelf.projection", message: "the key and the projection of an index cannot be changed; give the new index another name"}
                    properties:
                      indexName: {type: string, minLength: 3, maxLength: 255, pattern: "^[-_.A-Za-z0-9]+$", description: "Name of the index."}
                      keySchema:
                        type: array
                        description: "The attributes of the key."
                        minItems: 2
                        maxItems: 2
                        x-kubernetes-validations:
                          - {rule: "self[0].keyType == 'HASH' && (size(self) == 1 || self[1].keyType == 'RANGE')", message: "the first attribute of the key must be HASH, and a second one RANGE"}
                          - {rule: "self.all(a, self.exists_one(b, a.attributeName == b.attributeName))", message: "an attribute can be in a key only once"}
                        items:
                          type: object
                          description: "One attribute of the key."
                          required: [attributeName, keyType]
                          x-kubernetes-preserve-unknown-fields: true
                          x-kubernetes-validations:
                            - {rule: "size(dyn(self)) == 2", message: "a field is unknown or has no value; the fields are attributeName and keyType"}
                          properties:
                            attributeName: {type: string, minLength: 1, maxLength: 255, description: "Name of the attribute."}
                            keyType: {type: string, enum: [HASH, RANGE], description: "HASH for the partition key, RANGE for the sort key."}
                      projection:
                        type: object
                        description: "The attributes that the index has."
                        required: [projectionType]
                        x-kubernetes-preserve-unknown-fields: true
                        x-kubernetes-validations:
                          - {rule: "size(dyn(self)) == 1 + (has(self.nonKeyAttributes) ? 1 : 0)", message: "a field is unknown or has no value; the fields are projectionType and nonKeyAttributes"}
                          - {rule: "(self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)", message: "nonKeyAttributes goes with the projectionType INCLUDE, and only with it"}
                        properties:
                          projectionType: {type: string, enum: [ALL, KEYS_ONLY, INCLUDE], description: "ALL, KEYS_ONLY or INCLUDE."}
                          nonKeyAttributes:
                            type: array
                            description: "The attributes that INCLUDE adds to the keys."
                            minItems: 1
                            maxItems: 20
                            items: {type: string, minLength: 1, maxLength: 255, description: "Name of the attribute."}
                streamSpecification:
                  type: object
                  description: "The stream of changes, which triggers read."
                  required: [streamEnabled]
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 1 + (has(self.streamViewType) ? 1 : 0)", message: "a field is unknown or has no value; the fields are streamEnabled and streamViewType"}
                    - {rule: "!self.streamEnabled || has(self.streamViewType)", message: "an enabled stream needs a streamViewType"}
                    - {rule: "!self.streamEnabled || !oldSelf.streamEnabled || !has(self.streamViewType) || self.streamViewType == oldSelf.streamViewType", message: "the streamViewType of an enabled stream cannot be changed; first set streamEnabled to false"}
                  properties:
                    streamEnabled: {type: boolean, description: "Whether the table has a stream."}
                    streamViewType: {type: string, enum: [KEYS_ONLY, NEW_IMAGE, OLD_IMAGE, NEW_AND_OLD_IMAGES], description: "What a record has of its item."}
                timeToLiveSpecification:
                  type: object
                  description: "Deletes items when the time in one of their attributes has passed."
                  required: [enabled]
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 1 + (has(self.attributeName) ? 1 : 0)", message: "a field is unknown or has no value; the fields are enabled and attributeName"}
                    - {rule: "!self.enabled || has(self.attributeName)", message: "an enabled time to live needs an attributeName"}
                  properties:
                    enabled: {type: boolean, description: "Whether items expire."}
                    attributeName: {type: string, minLength: 1, maxLength: 255, description: "The attribute with the time, in seconds since 1970."}
                pointInTimeRecoverySpecification:
                  type: object
                  description: "Recovery to any second, which needs spec.backup.log of the cluster."
                  required: [pointInTimeRecoveryEnabled]
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 1 + (has(self.recoveryPeriodInDays) ? 1 : 0)", message: "a field is unknown or has no value; the fields are pointInTimeRecoveryEnabled and recoveryPeriodInDays"}
                  properties:
                    pointInTimeRecoveryEnabled: {type: boolean, description: "Whether the table can be restored to an earlier time."}
                    recoveryPeriodInDays: {type: integer, format: int32, minimum: 1, maximum: 35, description: "How far back. If not set, as far as the log reaches."}
                deletionProtectionEnabled: {type: boolean, description: "Refuses each deletion of the table."}
                replicas:
                  type: array
                  description: "The sites of a global table. If the list has the own site, the first site makes the table and its replicas."
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [regionName]
                  items:
                    type: object
                    description: "One replica."
                    required: [regionName]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 1", message: "a field is unknown or has no value; the field is regionName"}
                    properties:
                      regionName: {type: string, minLength: 1, maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", description: "Name of the site."}
                tags:
                  type: array
                  description: "The tags of the table."
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [key]
                  items:
                    type: object
                    description: "One tag."
                    required: [key, value]
                    x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - {rule: "size(dyn(self)) == 2", message: "a field is unknown or has no value; the fields are key and value"}
                    properties:
                      key: {type: string, minLength: 1, maxLength: 128, description: "Key of the tag."}
                      value: {type: string, maxLength: 256, description: "Value of the tag."}
                deletionPolicy: {type: string, enum: [Retain, Delete], default: Retain, description: "What becomes of the table when the resource is deleted."}
            status:
              type: object
              description: Most recently observed state.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                tableID: {type: string, description: The TableId of the table that this resource has created or adopted.}
                clusterID: {type: string, description: ID of the cluster that has this table.}
                declared: {type: array, items: {type: string}, description: "The parts of the table that this resource governs, and removes when they leave the spec."}
                conditions:
                  type: array
                  description: "Ready (the table is as the spec says)."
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
