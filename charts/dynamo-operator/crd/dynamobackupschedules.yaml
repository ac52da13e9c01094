apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamobackupschedules.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoBackupSchedule, listKind: DynamoBackupScheduleList, plural: dynamobackupschedules, singular: dynamobackupschedule, shortNames: [dynbs], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster, description: Name of the cluster.}
        - {name: Schedule, type: string, jsonPath: .spec.schedule, description: When backups are made.}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: No backup is late or has failed.}
        - {name: LastComplete, type: string, jsonPath: .status.lastComplete, description: The last complete backup.}
        - {name: Next, type: string, jsonPath: .status.next, priority: 1, description: Time of the next backup.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoBackupSchedule makes a DynamoBackup at regular times, and deletes old backups."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
            - {rule: "size(self.metadata.name) <= 52", message: "the name may have at most 52 characters, because backups are labelled with it"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoBackupSchedule.}
            metadata: {type: object}
            spec:
              type: object
              description: When backups are made, and how many are kept.
              required: [cluster, url, schedule]
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 3 + (has(self.timeZone) ? 1 : 0) + (has(self.keep) ? 1 : 0) + (has(self.full) ? 1 : 0) + (has(self.share) ? 1 : 0) + (has(self.suspend) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, url, schedule, timeZone, keep, full, share and suspend"}
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the DynamoCluster in the same namespace.}
                url: {type: string, minLength: 1, maxLength: 1000, pattern: "^(file:///|s3://).+$", description: "Folder that all nodes share, as in file:///backups, or S3, as in s3://BUCKET/PREFIX."}
                schedule: {type: string, minLength: 1, maxLength: 200, description: "Times as in a CronJob: minute, hour, day, month and day of the week, or a word such as @daily. 0 2 * * * is every night at two."}
                timeZone: {type: string, maxLength: 100, description: "Time zone of the schedule, such as Europe/Berlin. Defaults to UTC."}
                keep: {type: integer, format: int32, minimum: 0, maximum: 10000, default: 7, description: "Number of this schedule's complete backups that are kept. Its older ones are deleted after a complete backup; 0 deletes none."}
                full: {type: boolean, default: false, description: As in a DynamoBackup.}
                share: {type: boolean, default: false, description: As in a DynamoBackup.}
                suspend: {type: boolean, default: false, description: "If true, no backup is made."}
            status:
              type: object
              description: Most recently observed state.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                lastScheduled: {type: string, format: date-time, description: Time that the last backup was due.}
                lastBackup: {type: string, description: Name of the last DynamoBackup.}
                lastComplete: {type: string, description: Name of the last one that is complete.}
                lastCompleteTime: {type: string, format: date-time, description: Time when that backup ended.}
                lastFailed: {type: string, description: "Name of a later one that has failed, or was deleted before it was complete."}
                lastCleaned: {type: string, description: Name of the one after which old backups were deleted last.}
                next: {type: string, format: date-time, nullable: true, description: Time of the next backup.}
                conditions:
                  type: array
                  description: "Ready (backups are made on time, and the last one is complete)."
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
