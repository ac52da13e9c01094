apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamobackups.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoBackup, listKind: DynamoBackupList, plural: dynamobackups, singular: dynamobackup, shortNames: [dynb], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster, description: Name of the cluster.}
        - {name: State, type: string, jsonPath: .status.state, description: State of the job.}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason', description: Reason of the condition Ready.}
        - {name: Backup, type: string, jsonPath: .status.backup, description: ID of the backup.}
        - {name: Objects, type: integer, jsonPath: .status.objects, description: Number of objects.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
        - {name: Time, type: string, jsonPath: .status.time, description: Time of the tables in the backup.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoBackup makes one backup of a DynamoCluster. Deleting it cancels a running backup, and deletes no files."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoBackup.}
            metadata: {type: object}
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 2 + (has(self.full) ? 1 : 0) + (has(self.share) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, url, full and share"}
                - {rule: "self == oldSelf", message: "a backup cannot be changed; create another resource"}
              description: The backup to make.
              required: [cluster, url]
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the DynamoCluster in the same namespace.}
                url: {type: string, minLength: 1, maxLength: 1000, pattern: "^(file:///|s3://).+$", description: "Folder that all nodes share, as in file:///backups, or S3, as in s3://BUCKET/PREFIX."}
                full: {type: boolean, default: false, description: "If true, all objects are written again, also those that did not change since the last backup."}
                share: {type: boolean, default: false, description: "If true, the folder may hold backups of other clusters."}
            status:
              type: object
              description: Most recently observed state.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                state: {type: string, description: "One of Pending, Running, Complete, Partial (some objects may be missing) and Failed."}
                node: {type: string, description: Pod of the node that runs it.}
                attempts: {type: integer, format: int32, description: Number of nodes that were asked.}
                backup: {type: string, description: ID of the backup.}
                time: {type: string, description: "The backup has all tables as they were at this time. Absent if the tables are not of one time."}
                parts: {type: integer, format: int64, description: Number of parts.}
                partsDone: {type: integer, format: int64, description: Number of parts that are done.}
                objects: {type: integer, format: int64, description: Number of objects.}
                bytesWritten: {type: integer, format: int64, description: Bytes that were written to the backup.}
                kept: {type: integer, format: int64, description: Objects that a restore left as they were.}
                younger: {type: integer, format: int64, description: Objects among them that were written since it began.}
                gaps: {type: array, maxItems: 20, items: {type: string}, description: What may be missing or is damaged.}
                startedAt: {type: string, format: date-time, description: Time when the first node was asked.}
                endedAt: {type: string, format: date-time, description: Time when it ended.}
                silentSince: {type: string, format: date-time, nullable: true, description: Since when the node does not answer.}
                conditions:
                  type: array
                  description: "Ready (the backup is complete, and in its folder) and Stalled (it has failed, or objects may be missing)."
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
