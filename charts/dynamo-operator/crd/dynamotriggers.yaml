apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamotriggers.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoTrigger, listKind: DynamoTriggerList, plural: dynamotriggers, singular: dynamotrigger, shortNames: [dyntr], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster, description: Name of the cluster.}
        - {name: Table, type: string, jsonPath: .spec.table, description: Name of the table.}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: The trigger delivers its records.}
        - {name: Lag, type: integer, jsonPath: .status.lagSeconds, description: Age in seconds of the oldest record that is not finished.}
        - {name: Failed, type: integer, jsonPath: .status.failedRecords, description: Number of stored failed records.}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason', description: Why the trigger is ready or not.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoTrigger posts the changes of a table to a URL. Deleting it keeps its state, which is in the table TABLE.trigger.NAME."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
            - {rule: "size(self.metadata.name) <= 55", message: "the name may have 55 characters"}
            - {rule: "size(self.metadata.name) + size(self.spec.table) <= 246", message: "TABLE.trigger.NAME is the name of a table, and may have 255 characters"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoTrigger.}
            metadata: {type: object}
            spec:
              type: object
              description: "Where Lambda's CreateEventSourceMapping has a field, the name and the default are the same."
              required: [cluster, table, url, startingPosition]
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 4 + (has(self.user) ? 1 : 0) + (has(self.format) ? 1 : 0) + (has(self.batchSize) ? 1 : 0) + (has(self.maximumBatchingWindowInSeconds) ? 1 : 0) + (has(self.parallelizationFactor) ? 1 : 0) + (has(self.maximumConcurrency) ? 1 : 0) + (has(self.maximumRetryAttempts) ? 1 : 0) + (has(self.maximumRecordAgeInSeconds) ? 1 : 0) + (has(self.bisectBatchOnFunctionError) ? 1 : 0) + (has(self.functionResponseTypes) ? 1 : 0) + (has(self.filterCriteria) ? 1 : 0) + (has(self.timeoutSeconds) ? 1 : 0) + (has(self.headersSecret) ? 1 : 0) + (has(self.caSecret) ? 1 : 0) + (has(self.resources) ? 1 : 0) + (has(self.suspend) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, table, url, startingPosition, user, format, batchSize, maximumBatchingWindowInSeconds, parallelizationFactor, maximumConcurrency, maximumRetryAttempts, maximumRecordAgeInSeconds, bisectBatchOnFunctionError, functionResponseTypes, filterCriteria, timeoutSeconds, headersSecret, caSecret, resources and suspend"}
                - {rule: "self.cluster == oldSelf.cluster && self.table == oldSelf.table", message: cluster and table cannot be changed}
                - {rule: "self.maximumRecordAgeInSeconds == -1 || self.maximumRecordAgeInSeconds >= 60", message: maximumRecordAgeInSeconds must be -1 or at least 60}
                - {rule: "self.format == 'Lambda' || !has(self.functionResponseTypes) || size(self.functionResponseTypes) == 0", message: functionResponseTypes needs the format Lambda}
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the DynamoCluster in the same namespace.}
                table: {type: string, minLength: 3, maxLength: 255, pattern: "^[-_.A-Za-z0-9]+$", description: "Name of the table, which needs a stream."}
                url: {type: string, maxLength: 2048, pattern: "^https?://[!-~]+$", description: "URL that gets the events. A credential belongs in headersSecret."}
                startingPosition: {type: string, enum: [LATEST, TRIM_HORIZON], description: "Where the first start begins: with the next change, or with the oldest record."}
                user: {type: string, minLength: 1, maxLength: 253, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: "Name of the DynamoUser that the trigger logs in as. If not set, it has the login of the cluster's binding Secret."}
                format: {type: string, enum: [Lambda, CloudEvents], default: Lambda, description: "Lambda posts batches as Lambda's event, and CloudEvents one record at a time."}
                batchSize: {type: integer, format: int32, minimum: 1, maximum: 10000, default: 100, description: Most records in one event.}
                maximumBatchingWindowInSeconds: {type: integer, format: int32, minimum: 0, maximum: 300, default: 0, description: Time for which a record may wait for a full batch.}
                parallelizationFactor: {type: integer, format: int32, minimum: 1, maximum: 100, default: 1, description: Requests at a time for each shard.}
                maximumConcurrency: {type: integer, format: int32, minimum: 1, maximum: 1000, description: "Requests at a time for all shards. If not set, no limit, or 1 for the URL of Lambda's emulator."}
                maximumRetryAttempts: {type: integer, format: int32, minimum: -1, maximum: 10000, default: -1, description: "Repetitions after which records are stored as failed; -1: no limit."}
                maximumRecordAgeInSeconds: {type: integer, format: int32, minimum: -1, maximum: 604800, default: -1, description: "Age from which records are stored as failed; -1: no limit."}
                bisectBatchOnFunctionError: {type: boolean, default: false, description: "Halves a batch that fails, down to one record."}
                functionResponseTypes: {type: array, maxItems: 1, items: {type: string, enum: [ReportBatchItemFailures]}, description: "With ReportBatchItemFailures, a batch is repeated only from the first record that the answer names."}
                filterCriteria:
                  type: object
                  description: "Which records are sent. If not set, all."
                  required: [filters]
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 1", message: "a field is unknown or has no value; the only field is filters"}
                  properties:
                    filters:
                      type: array
                      maxItems: 10
                      description: A record must match one of them.
                      items:
                        type: object
                        description: One filter.
                        required: [pattern]
                        x-kubernetes-preserve-unknown-fields: true
                        x-kubernetes-validations:
                          - {rule: "size(dyn(self)) == 1", message: "a field is unknown or has no value; the only field is pattern"}
                        properties:
                          pattern: {type: string, minLength: 1, maxLength: 4096, description: "A pattern of Lambda's filters, as JSON."}
                timeoutSeconds: {type: integer, format: int32, minimum: 1, maximum: 900, default: 30, description: "Time for one request, after which it has failed."}
                headersSecret: {type: string, minLength: 1, maxLength: 253, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: "Secret whose keys are headers of each request. It needs the label dynamo.internal/headers=true."}
                caSecret: {type: string, minLength: 1, maxLength: 253, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Secret whose ca.crt has further certificate authorities to trust for url.}
                resources:
                  type: object
                  description: "Resources of the container. If not set, it requests 50m of a processor and 256Mi."
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 0 + (has(self.requests) ? 1 : 0) + (has(self.limits) ? 1 : 0)", message: "a field is unknown or has no value; the fields are requests and limits"}
                  properties:
                    requests: {type: object, maxProperties: 8, additionalProperties: {x-kubernetes-int-or-string: true, pattern: '^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$'}, description: What the container is guaranteed.}
                    limits: {type: object, maxProperties: 8, additionalProperties: {x-kubernetes-int-or-string: true, pattern: '^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$'}, description: What the container may use.}
                suspend: {type: boolean, default: false, description: "Stops the trigger. It goes on where it was, as far as the stream still has the records."}
            status:
              type: object
              description: Most recently observed state.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                lagSeconds: {type: integer, format: int64, description: Age of the oldest record that the trigger has not finished.}
                failedRecords: {type: integer, format: int64, description: "Number of stored failed records, up to about 10,000."}
                lastGapAt: {type: string, format: date-time, description: When the trigger last found that changes of the table have no record for it.}
                conditions:
                  type: array
                  description: "Ready (the trigger runs, and nothing has held it up for the last 30 seconds)."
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
