apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamorestores.dynamo.internal
  annotations:
    # Uninstalling the chart deletes no resources.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoRestore, listKind: DynamoRestoreList, plural: dynamorestores, singular: dynamorestore, shortNames: [dynr], categories: [dynamo]}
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
        - {name: Time, type: string, jsonPath: .status.time, description: Time of the restored tables.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoRestore restores a backup, or tables as they were at a time, into a DynamoCluster, which goes on serving. It runs once, also if it is created again. Deleting it cancels it."
          required: [spec]
          # The API server would drop a mistyped field without an error, unless the client asks for one, and Helm 3 does not.
          # So each object preserves such a field, and its first rule counts the fields.
          x-kubernetes-preserve-unknown-fields: true
          x-kubernetes-validations:
            - {rule: "size(dyn(self)) == 4 + (has(self.status) ? 1 : 0)", message: "a field is unknown or has no value; the fields are apiVersion, kind, metadata, spec and status"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoRestore.}
            metadata: {type: object}
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              x-kubernetes-validations:
                - {rule: "size(dyn(self)) == 2 + (has(self.backup) ? 1 : 0) + (has(self.all) ? 1 : 0) + (has(self.time) ? 1 : 0) + (has(self.type) ? 1 : 0) + (has(self.bucket) ? 1 : 0) + (has(self.key) ? 1 : 0) + (has(self.table) ? 1 : 0) + (has(self.newName) ? 1 : 0) + (has(self.replace) ? 1 : 0)", message: "a field is unknown or has no value; the fields are cluster, url, backup, all, time, type, bucket, key, table, newName and replace"}
                # kubectl drops a field that has no value.
                - {rule: "oldSelf.hasValue() || (has(self.all) && self.all) != (has(self.type) || has(self.table))", optionalOldSelf: true, message: "name what to restore: a type, a table, or all: true"}
                - {rule: "self == oldSelf", message: "a restore cannot be changed; create another resource"}
                - {rule: "!has(self.key) || self.key == '' || (has(self.bucket) && self.bucket != '')", message: a key needs its bucket}
                - {rule: "!has(self.bucket) || self.bucket == '' || (has(self.type) && self.type != '')", message: a bucket needs its type}
                - {rule: "!has(self.table) || !has(self.type)", message: a table excludes a type}
                - {rule: "!has(self.newName) || has(self.table)", message: newName needs a table}
                - {rule: "!has(self.time) || !has(self.type)", message: "a time excludes a type, since the log has only tables"}
              description: What to restore.
              required: [cluster, url]
              properties:
                cluster: {type: string, minLength: 1, maxLength: 36, pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$", description: Name of the DynamoCluster in the same namespace.}
                url: {type: string, minLength: 1, maxLength: 1000, pattern: "^(file:///|s3://).+$", description: "Folder that all nodes share, as in file:///backups, or S3, as in s3://BUCKET/PREFIX."}
                backup: {type: string, maxLength: 253, default: "", description: ID of the backup. Defaults to the latest.}
                all: {type: boolean, description: "Restore all that the backup has, or with time all tables. A restore needs this, a type or a table."}
                # Without nullable the API server would drop a field that has no value, and all would be restored.
                time: {type: string, nullable: true, maxLength: 40, pattern: "^(latest|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?(Z|[-+][0-9]{2}:[0-9]{2}))$", description: "Restore tables from the log in url, as they were at this time, such as 2026-01-14T10:18:00Z, or latest. Other bucket types are not restored."}
                type: {type: string, nullable: true, maxLength: 1000, description: Restore only this bucket type. An empty value fails the restore.}
                bucket: {type: string, nullable: true, maxLength: 10000, description: Restore only this bucket. An empty value fails the restore.}
                key: {type: string, nullable: true, maxLength: 10000, description: Restore only this key. An empty value fails the restore.}
                table: {type: string, nullable: true, maxLength: 255, description: Restore only this table of the DynamoDB API. An empty value fails the restore.}
                newName: {type: string, nullable: true, maxLength: 255, description: Name of the restored table. Defaults to its name in the backup.}
                replace: {type: boolean, default: false, description: "If true, objects return to their state in the backup. Otherwise those that exist stay as they are."}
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
                time: {type: string, description: "The restored tables are as they were at this time, which all attempts use."}
                otherTypes:
                  type: object
                  description: "What the initial restore with a time has taken from its backup, before it restores the tables."
                  properties:
                    objects: {type: integer, format: int64, description: Number of objects.}
                    gaps: {type: array, maxItems: 20, items: {type: string}, description: What may be missing or is damaged.}
                clusterID: {type: string, description: ID of the cluster whose data it changes.}
                parts: {type: integer, format: int64, description: Number of parts.}
                partsDone: {type: integer, format: int64, description: Number of parts that are done.}
                objects: {type: integer, format: int64, description: Number of objects.}
                bytesWritten: {type: integer, format: int64, description: Bytes that were written to the backup.}
                kept: {type: integer, format: int64, description: Objects that a restore left as they were.}
                younger: {type: integer, format: int64, description: Objects among them that were written since it began.}
                expired: {type: integer, format: int64, description: Keys of Redis that were left out because they have expired since the backup.}
                gaps: {type: array, maxItems: 20, items: {type: string}, description: What may be missing or is damaged.}
                startedAt: {type: string, format: date-time, description: Time when the first node was asked.}
                endedAt: {type: string, format: date-time, description: Time when it ended.}
                silentSince: {type: string, format: date-time, nullable: true, description: Since when the node does not answer.}
                conditions:
                  type: array
                  description: "Ready (everything is restored) and Stalled (it has failed, or objects may be missing)."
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
