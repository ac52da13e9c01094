apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynamoclusters.dynamo.internal
  annotations:
    # Uninstalling the chart must not delete every cluster.
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dynamo-operator
    app.kubernetes.io/component: crd
    servicebinding.io/provisioned-service: "true"
spec:
  group: dynamo.internal
  scope: Namespaced
  names: {kind: DynamoCluster, listKind: DynamoClusterList, plural: dynamoclusters, singular: dynamocluster, shortNames: [dyn], categories: [dynamo]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.selector}
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: All nodes are ready and agree on one ring.}
        - {name: Available, type: string, jsonPath: '.status.conditions[?(@.type=="Available")].status', description: Every key has its quorum of ready replicas.}
        - {name: Secure, type: string, jsonPath: '.status.conditions[?(@.type=="Secure")].status', description: Each port needs credentials.}
        - {name: Progressing, type: string, jsonPath: '.status.conditions[?(@.type=="Progressing")].reason', description: Reason of the Progressing condition.}
        - {name: Degraded, type: string, jsonPath: '.status.conditions[?(@.type=="Degraded")].status', description: The cluster needs manual intervention.}
        - {name: Operation, type: string, jsonPath: .status.operation.type, description: Type of the running operation.}
        - {name: Version, type: string, jsonPath: .spec.version, description: Requested version.}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation.}
        - {name: Lag, type: string, jsonPath: .status.sites.lag, description: What this site has acknowledged longer ago is at all other sites.}
        - {name: Step, type: string, priority: 1, jsonPath: .status.operation.step, description: Current step of the running operation.}
        - {name: Ring, type: integer, priority: 1, jsonPath: .status.ring.epoch, description: Epoch of the ring.}
        - {name: UnderReplicated, type: integer, priority: 1, jsonPath: .status.ring.underReplicated, description: Number of partitions with fewer replicas than the replication factor.}
        - {name: Endpoint, type: string, priority: 1, jsonPath: .status.endpoint.host, description: Host name that clients connect to.}
      schema:
        openAPIV3Schema:
          type: object
          description: "DynamoCluster is a replicated, always writable key-value store of the Dynamo design, run as a ring of nodes."
          required: [spec]
          x-kubernetes-validations:
            - {rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 36", message: "the name must begin with a letter and have at most 36 characters, because Services and pods are named after it"}
            - {rule: "self.spec.racks.all(r, size(self.metadata.name) + size(r.name) <= 51)", message: "the names of the cluster and of a rack may have at most 51 characters together, because they are used as pod labels"}
          properties:
            apiVersion: {type: string, description: APIVersion defines the versioned schema of this representation of an object.}
            kind: {type: string, description: Kind is DynamoCluster.}
            metadata: {type: object}
            spec:
              type: object
              description: Desired state of the cluster.
              x-kubernetes-validations:
                - {rule: "self.replicas >= self.replication.factor", message: replicas must be at least replication.factor}
                - {rule: "self.ring.partitions >= self.replicas", message: ring.partitions must be at least replicas}
                - {rule: "self.racks.exists(r, !has(r.replicas)) || self.racks.map(r, r.replicas).sum() == self.replicas", message: the replicas of the racks must add up to replicas}
                - {rule: "self.racks.map(r, has(r.replicas) ? r.replicas : 1).sum() <= self.replicas", message: "there must not be more racks than replicas, or more replicas in them"}
                - {rule: "has(self.sites) || !has(oldSelf.sites) || !has(oldSelf.sites.peers) || size(oldSelf.sites.peers) == 0", message: "sites cannot be dropped while it has peers: first move their names to sites.removed"}
              properties:
                replicas: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 3, description: "Number of nodes, across all racks. `kubectl scale` and autoscalers change it. Nodes join and leave together, in one change of the ring."}
                version: {type: string, minLength: 1, maxLength: 255, default: "0.4.0", description: Version of the nodes. It is the tag of the operator's default image.}
                image: {type: string, maxLength: 500, description: "Container image of the nodes, with its tag. Overrides version."}
                paused: {type: boolean, default: false, description: "If true, the operator changes no pods, volumes or members. It still renews certificates and keeps the disruption budget. Restores and changes of bucket types wait; backups and users go on."}
                hibernated: {type: boolean, default: false, description: "If true, all pods are stopped and their volumes kept. A running change of the ring is completed first. false starts the same nodes again."}
                restartToken: {x-kubernetes-int-or-string: true, maxLength: 253, default: "", description: Any change of this value triggers a rolling restart.}
                ring:
                  type: object
                  description: The ring that keys are placed on.
                  default: {partitions: 256}
                  x-kubernetes-validations:
                    - {rule: "self.partitions == oldSelf.partitions", message: ring.partitions cannot be changed}
                  properties:
                    partitions: {type: integer, format: int32, enum: [8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096], default: 256, description: Number of partitions of the key space. It cannot be changed later; choose at least ten for each node that the cluster may ever have.}
                replication:
                  type: object
                  description: "Number of replicas of each key, and number of replies that a request waits for."
                  default: {factor: 3, sloppyQuorum: true, hintedHandoff: true}
                  x-kubernetes-validations:
                    - {rule: "!has(self.readQuorum) || self.readQuorum == self.factor / 2 + 1", message: "readQuorum must be the majority of factor; set other quorums in a bucket or a request"}
                    - {rule: "!has(self.writeQuorum) || self.writeQuorum == self.factor / 2 + 1", message: "writeQuorum must be the majority of factor; set other quorums in a bucket or a request"}
                    - {rule: "self.factor == oldSelf.factor", message: "factor cannot be changed in this version"}
                  properties:
                    factor: {type: integer, format: int32, minimum: 1, maximum: 16, default: 3, description: "Replication factor (N), the number of nodes that store each key. It cannot be changed."}
                    readQuorum: {type: integer, format: int32, minimum: 1, maximum: 16, description: "Default read quorum (R), the number of replies that a read waits for unless the request sets its own. Defaults to the majority of factor, the only value that this version supports."}
                    writeQuorum: {type: integer, format: int32, minimum: 1, maximum: 16, description: "Default write quorum (W), the number of replies that a write waits for unless the request sets its own. Defaults to the majority of factor, the only value that this version supports."}
                    sloppyQuorum: {type: boolean, default: true, x-kubernetes-validations: [{rule: self, message: "only true is supported; requests that need owners set pr or pw"}], description: "If true, fallback nodes accept requests for owners that are down. This version supports only true."}
                    hintedHandoff: {type: boolean, default: true, x-kubernetes-validations: [{rule: self, message: "only true is supported"}], description: "If true, fallback nodes deliver the writes that they keep (hints) once the owner is up again. This version supports only true."}
                racks:
                  type: array
                  description: "Failure zones. Each rack is a StatefulSet. Racks can be added, but not removed; replicas 0 empties one."
                  default: [{name: default}]
                  minItems: 1
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - {rule: "oldSelf.all(o, self.exists(n, n.name == o.name))", message: a rack cannot be removed or renamed}
                  items:
                    type: object
                    description: One failure zone.
                    required: [name]
                    x-kubernetes-validations:
                      - {rule: "has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)", message: "the storageClassName of a rack cannot be changed; add a rack, and set the replicas of this one to 0"}
                    properties:
                      name: {type: string, minLength: 1, maxLength: 16, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", description: Name of the rack. Its StatefulSet is named CLUSTER-RACK.}
                      zone: {x-kubernetes-int-or-string: true, maxLength: 63, description: "Value of the label topology.kubernetes.io/zone that the Kubernetes nodes of this rack's pods must have. If not set, the pods run in any zone."}
                      capacity: {type: integer, format: int32, minimum: 1, maximum: 1000000, description: Capacity of the nodes of this rack. Defaults to spec.capacity.}
                      replicas: {type: integer, format: int32, minimum: 0, maximum: 1000, description: "Number of nodes of this rack. If not set, it has an equal share of what the others leave."}
                      storageClassName: {type: string, maxLength: 253, description: "Storage class of this rack's volumes. Defaults to storage.storageClassName. It cannot be changed: to move data to other storage, add a rack and empty this one."}
                capacity: {type: integer, format: int32, minimum: 1, maximum: 1000000, default: 1, description: "Relative weight of a node, which determines its share of the data."}
                storage:
                  type: object
                  description: Persistent volume of each node.
                  default: {size: 10Gi, retention: {whenDeleted: Retain, whenScaled: Delete}}
                  x-kubernetes-validations:
                    - {rule: "has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)", message: storage.storageClassName cannot be changed}
                  properties:
                    size:
                      x-kubernetes-int-or-string: true
                      anyOf: [{type: integer}, {type: string}]
                      maxLength: 20
                      pattern: "^[0-9]+(\\.[0-9]+)?([EPTGMk]i?)?$"
                      x-kubernetes-validations:
                        - {rule: "isQuantity(string(self)) && quantity(string(self)).compareTo(quantity('1Mi')) >= 0", message: "too small for a node; add a unit, as in 10Gi"}
                      default: 10Gi
                      description: "Size of each volume. If the storage class allows expansion (allowVolumeExpansion), the operator expands one claim after the other while the pods run. Volumes cannot shrink, but the request of a claim that has not been expanded yet can be lowered again."
                    storageClassName: {type: string, maxLength: 253, description: Name of the storage class. Defaults to the default storage class. It cannot be changed.}
                    retention:
                      type: object
                      description: Whether volumes are kept or deleted.
                      default: {whenDeleted: Retain, whenScaled: Delete}
                      properties:
                        whenDeleted: {type: string, enum: [Retain, Delete], default: Retain, description: "What happens to the volumes when the cluster is deleted, and to the Secrets with its certificate authority, token and users."}
                        whenScaled: {type: string, enum: [Retain, Delete], default: Delete, description: What happens to the volume of a node that has left the ring. Delete removes it once all members agree that the node has left.}
                update:
                  type: object
                  description: "Rolling updates after a change of version, image, settings or resources."
                  default: {maxUnavailable: 1, partition: 0, minReadySeconds: 10, progressDeadline: 30m, gate: QuorumPlusOne}
                  properties:
                    maxUnavailable: {type: integer, format: int32, minimum: 1, maximum: 100, default: 1, description: "Maximum number of nodes that restart at the same time. They are of one rack, and only if the gate allows it for all of them together; otherwise one restarts alone."}
                    partition: {type: integer, format: int32, minimum: 0, maximum: 1000, default: 0, description: "Number of nodes that keep the old pod template, for canary updates. Nodes are counted across all racks, first the first node of each rack, then the second of each."}
                    minReadySeconds: {type: integer, format: int32, minimum: 0, maximum: 3600, default: 10, description: Number of seconds that a restarted node must be ready before the next one is restarted.}
                    progressDeadline: {type: string, x-kubernetes-validations: [{rule: "duration(self) > duration('0s')", message: must be above 0}], maxLength: 20, pattern: "^([0-9]+(ms|s|m|h))+$", default: 30m, description: Time without progress after which the cluster is reported as Degraded. Nothing is forced.}
                    gate: {type: string, enum: [Quorum, QuorumPlusOne], default: QuorumPlusOne, description: "Number of owners of every partition that must be ready without the restarted node. Quorum requires a quorum, QuorumPlusOne one more where there are enough owners."}
                transfer:
                  type: object
                  description: "Limits for moving partitions between nodes. A change restarts the nodes, after a running move has ended."
                  properties:
                    maxConcurrent: {type: integer, format: int32, minimum: 1, maximum: 64, description: "Maximum number of partitions that each shard of a node receives at the same time. Default: that of the nodes."}
                    bandwidth: {type: string, x-kubernetes-validations: [{rule: "isQuantity(self) && quantity(self).compareTo(quantity('1Ki')) >= 0", message: "too slow; add a unit, as in 32Mi"}], maxLength: 20, pattern: "^[1-9][0-9]*([kMGTPE]|[KMGTPE]i)?$", description: "Maximum number of bytes per second that each shard of a node receives, and sends. Default: no limit but the latency of clients."}
                replacement:
                  type: object
                  description: Replacement of nodes whose volume is lost.
                  default: {policy: Automatic, failureDetectionDelay: 10m, maxConcurrent: 1}
                  properties:
                    policy: {type: string, enum: [Automatic, Manual], default: Automatic, description: Automatic replaces a node whose volume is lost without manual intervention. Manual reports a condition with the commands to run.}
                    failureDetectionDelay: {type: string, maxLength: 20, pattern: "^([0-9]+(ms|s|m|h))+$", default: 10m, description: "Time after which a local volume counts as lost if its Kubernetes node was deleted or reinstalled, 8760h at most. A Kubernetes node that is only down is reported as MachineAway, and nothing is replaced."}
                    maxConcurrent: {type: integer, format: int32, minimum: 1, maximum: 100, default: 1, description: Maximum number of nodes that are rebuilt at the same time. This version never rebuilds more than one.}
                antiEntropy:
                  type: object
                  description: "Background comparison and repair of replicas. A change of the mode Continuous or of its interval restarts the nodes."
                  default: {mode: Continuous, afterReplacement: true}
                  properties:
                    mode:
                      # Off is an alias of Disabled. Unquoted, YAML reads it as false.
                      x-kubernetes-preserve-unknown-fields: true
                      enum: [Continuous, Scheduled, Disabled, "Off", false]
                      default: Continuous
                      description: "When replicas are compared. Continuous runs on each node independently, Scheduled is started by the operator on one node after the other, Disabled runs only on request. Tombstones are removed from disk only with Continuous."
                    interval: {type: string, x-kubernetes-validations: [{rule: "duration(self) > duration('0s')", message: must be above 0}], maxLength: 20, pattern: "^([0-9]+(ms|s|m|h))+$", description: "Time between two comparisons of a node with the other owners (Continuous, 5m by default), or between two runs over all nodes (Scheduled, 24h by default)."}
                    requestToken: {x-kubernetes-int-or-string: true, maxLength: 253, default: "", description: Any change of this value makes every node compare all data that it owns.}
                    afterReplacement: {type: boolean, default: true, description: "If true, a node is also compared right after it was rebuilt."}
                insecure: {type: boolean, description: "If true, the cluster has only the TLS, logins and admin token that tls, auth and admin name. Otherwise it has all three, and those fields can only ask for more."}
                clientGracePeriod: {type: string, maxLength: 20, pattern: "^([0-9]+(ms|s|m|h))+$", description: "Time without an anonymous or plaintext client after which a running cluster requires logins or TLS, and time that clients get to load a new certificate authority. Defaults to 24h."}
                tls:
                  type: object
                  description: Encryption and authentication of connections.
                  x-kubernetes-validations:
                    - {rule: "!has(self.peers) || self.peers != 'SecretRef' || (has(self.peersSecret) && size(self.peersSecret) > 0)", message: "tls.peersSecret is needed with peers: SecretRef"}
                    - {rule: "!has(self.peers) || self.peers != 'CertManager' || has(self.issuerRef)", message: "tls.issuerRef is needed with peers: CertManager"}
                  properties:
                    peers: {type: string, enum: [OperatorManaged, SecretRef, CertManager, Disabled], description: "TLS between nodes. OperatorManaged, the default, uses a certificate authority of the operator, CertManager certificates issued by cert-manager, SecretRef certificates that you provide. Disabled has an effect only with insecure."}
                    clients: {type: string, enum: [Required, Optional, Disabled], description: "TLS of client connections. Required accepts TLS only. Optional, the default, also accepts signed DynamoDB requests in plaintext, unless the Service is a LoadBalancer or NodePort. Disabled has an effect only with insecure."}
                    peersSecret: {type: string, maxLength: 253, description: "Name of a Secret with tls.crt, tls.key and ca.crt, used with peers SecretRef. The certificate must have the URI dynamo://CLUSTER; see docs/reference/security.md."}
                    issuerRef:
                      type: object
                      description: "The cert-manager issuer of the certificates, used with peers CertManager. It must write its CA certificate (ca.crt) to the Secret."
                      required: [name]
                      x-kubernetes-validations:
                        - {rule: "self.group != 'cert-manager.io' || self.kind in ['Issuer', 'ClusterIssuer']", message: "tls.issuerRef.kind must be Issuer or ClusterIssuer"}
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253, description: Name of the issuer. An Issuer must be in the namespace of the cluster.}
                        kind: {type: string, minLength: 1, maxLength: 63, default: Issuer, description: "Kind of the issuer, which is Issuer or ClusterIssuer, or a kind of another API group."}
                        group: {type: string, minLength: 1, maxLength: 253, default: cert-manager.io, description: API group of the issuer.}
                    clientsSecret: {type: string, maxLength: 253, description: "Name of a Secret with tls.crt and tls.key for client connections. If not set, the operator's certificate authority issues the certificate, or with peers CertManager the same issuer."}
                    extraNames: {type: array, maxItems: 50, items: {type: string, maxLength: 253, pattern: "^(\\*\\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"}, description: "Further DNS names of the certificate for client connections, such as that of a load balancer."}
                    rotateToken: {x-kubernetes-int-or-string: true, maxLength: 253, default: "", description: Any change of this value replaces the operator's certificate authority. Without a change it is replaced after two thirds of its ten years.}
                auth:
                  type: object
                  description: Authentication and authorization of clients.
                  properties:
                    enabled: {type: boolean, description: "Clients must log in unless insecure is set; see docs/security.md. If true, they must do so also with insecure, and a running cluster does not wait for its anonymous clients."}
                    usersSecret: {type: string, maxLength: 253, description: "Name of a Secret whose key users.yaml lists the users and their grants. If not set, DynamoUsers do. Nodes reload it when it changes."}
                admin:
                  type: object
                  description: The nodes' admin port.
                  properties:
                    authentication: {type: string, enum: [None, Token], description: "Token, the default: nodes refuse administrators without the token in the Secret CLUSTER-admin, which the operator makes and dynamoctl in the pods uses. Health checks and metrics stay open. None has an effect only with insecure, and without logins."}
                backup:
                  type: object
                  description: Access of the nodes to the places of their backups; see docs/backup.md.
                  properties:
                    credentialsSecret: {type: string, maxLength: 253, description: "Name of a Secret with access-key-id, secret-access-key and, if they expire, session-token for backups in S3, and ca.crt if the authority of its certificate is a private one. Nodes read it again when it changes, and run without it."}
                    volumeClaim: {type: string, maxLength: 253, description: "Name of a PersistentVolumeClaim with access mode ReadWriteMany. All nodes mount it at /backups, for backups in file:///backups."}
                    allowedUrls: {type: array, maxItems: 32, items: {type: string, minLength: 1, maxLength: 1000}, description: "Prefixes that the url of the log, and of a DynamoBackup, DynamoBackupSchedule or DynamoRestore of this cluster must have, and the destination of an export of a table. A change restarts the nodes. Without the field every url is allowed."}
                    log:
                      type: object
                      description: "The log of all tables, from which they can be restored to any time. Removing the field stops the log, and keeps its files."
                      # The API server would drop a mistyped field, and the log would keep the default number of days.
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-validations:
                        - {rule: "size(dyn(self)) == 1 + (has(self.days) ? 1 : 0) + (has(self.whenFound) ? 1 : 0) + (has(self.takeOver) ? 1 : 0)", message: "a field is unknown or has no value; the fields are url, days, whenFound and takeOver"}
                      required: [url]
                      properties:
                        url: {type: string, minLength: 1, maxLength: 1000, pattern: "^(file:///|s3://).+$", description: "Folder of backups, as in s3://BUCKET/PREFIX. The log is written to log/ in that folder."}
                        days: {type: integer, format: int32, minimum: 1, maximum: 3650, default: 35, description: Number of days for which a time stays restorable.}
                        whenFound: {type: string, enum: [Wait, Restore], description: "What a new cluster without restoreFrom does if url has the log of another cluster. With Wait, the default, it admits no clients. With Restore, it restores and continues that log if the log stands still for two minutes, and otherwise waits."}
                        takeOver: {type: boolean, default: false, description: "If true when the log starts, it continues the log of another cluster in that folder, even of one that runs. That cluster can then write neither its log nor backups there. The tables of the log must have been restored."}
                sites:
                  type: object
                  description: Replication of bucket types between this cluster and clusters in other regions.
                  required: [name]
                  x-kubernetes-validations:
                    - {rule: "self.name == oldSelf.name", message: sites.name cannot be changed}
                  properties:
                    name: {type: string, maxLength: 32, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", description: "Name of this site, as in its certificate."}
                    tlsSecret: {type: string, minLength: 1, maxLength: 253, default: sites, description: "Secret with tls.crt, tls.key and ca.crt of this site."}
                    peers: {type: object, maxProperties: 32, additionalProperties: {type: string, maxLength: 1024}, description: "Address of each other site's Service CLUSTER-sites, as HOST:PORT, by the name of the site."}
                    types: {type: object, maxProperties: 256, additionalProperties: {type: array, maxItems: 32, items: {type: string, maxLength: 32}}, description: "All sites that share a bucket type, this one included, by the name of the type. Each of them needs the same list. The list of the type tables names the sites that may have replicas of global tables."}
                    like: {type: string, maxLength: 32, description: "The peer whose ring a new cluster copies. All sites but the first need it at their creation; later it has no effect."}
                    drained: {type: boolean, description: "If true, the site refuses writes to shared types, and false admits them again. Without the field, the operator changes neither."}
                    removed: {type: array, maxItems: 256, items: {type: string, maxLength: 300}, description: "Sites that are removed for good, as SITE or as SITE/TYPE."}
                    service:
                      type: object
                      description: The Service that the other sites connect to.
                      properties:
                        type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer], default: LoadBalancer, description: Type of the Service.}
                        annotations: {type: object, maxProperties: 100, additionalProperties: {type: string}, description: "Annotations, for example those of an internal load balancer."}
                        loadBalancerSourceRanges: {type: array, maxItems: 100, items: {type: string, maxLength: 64}, description: "Networks of the other sites, as in 203.0.113.0/24. The load balancer admits no others."}
                restoreFrom:
                  type: object
                  description: "The backup that a new cluster begins with. It has an effect only if the cluster is created with it; the DynamoRestore CLUSTER-initial shows its progress. If that ends as Partial or Failed, delete it to try again, or remove this field to go on."
                  # The API server would drop a time that is mistyped or has no value, and the latest backup would be restored.
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - {rule: "size(dyn(self)) == 1 + (has(self.backup) ? 1 : 0) + (has(self.time) ? 1 : 0)", message: "a field is unknown or has no value; the fields are url, backup and time"}
                  required: [url]
                  properties:
                    url: {type: string, minLength: 1, maxLength: 1000, pattern: "^(file:///|s3://).+$", description: "Where the backup is, as in s3://BUCKET/PREFIX."}
                    backup: {type: string, maxLength: 253, default: "", description: "ID of the backup. Defaults to the latest, or to the last one before time."}
                    time: {type: string, nullable: true, maxLength: 40, pattern: "^(latest|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?(Z|[-+][0-9]{2}:[0-9]{2}))$", description: "Take the tables from the log in url, as they were at this time, such as 2026-01-14T10:18:00Z, or latest."}
                service:
                  type: object
                  description: The Service that clients connect to.
                  default: {type: ClusterIP}
                  properties:
                    type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer], default: ClusterIP, description: Type of the Service.}
                serviceTemplate:
                  type: object
                  description: "Merged over the Service that clients connect to, for example annotations of a load balancer. Its selector and ports stay, and externalIPs is refused."
                  properties:
                    metadata:
                      type: object
                      description: Labels and annotations of the Service.
                      properties:
                        labels: {type: object, maxProperties: 100, additionalProperties: {type: string}, description: Labels.}
                        annotations: {type: object, maxProperties: 100, additionalProperties: {type: string}, description: Annotations.}
                    spec: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "Fields of a Service's spec, such as loadBalancerClass, loadBalancerSourceRanges, externalTrafficPolicy, ipFamilyPolicy, and nodePort of the ports http and pb."}
                serviceAccount:
                  type: object
                  description: "The service account of the nodes, CLUSTER-nodes."
                  properties:
                    annotations: {type: object, maxProperties: 100, additionalProperties: {type: string}, description: "Annotations, such as the role that a cloud gives to the nodes for backups. A change restarts the nodes."}
                disruptionBudget:
                  type: object
                  description: The PodDisruptionBudget of the cluster.
                  default: {enabled: true}
                  properties:
                    enabled: {type: boolean, default: true, description: "If true, draining Kubernetes nodes evicts only as many pods at a time as reads and writes tolerate."}
                monitoring:
                  type: object
                  description: Resources for the Prometheus Operator.
                  default: {podMonitor: false, rules: false, dashboard: false}
                  properties:
                    podMonitor: {type: boolean, default: false, description: "If true, the operator creates a PodMonitor for this cluster. It requires the Prometheus Operator; the condition Monitored reports if that is not installed. The operator's Helm chart can create one PodMonitor for all clusters instead."}
                    labels: {type: object, maxProperties: 20, additionalProperties: {x-kubernetes-int-or-string: true, maxLength: 63}, description: "Labels of the PodMonitor, for the podMonitorSelector of a Prometheus."}
                    rules: {type: boolean, default: false, x-kubernetes-validations: [{rule: "!self", message: "not supported; the operator's Helm chart has alert rules for all clusters"}], description: Alert rules. Not supported by this version; use those of the operator's Helm chart.}
                    dashboard: {type: boolean, default: false, x-kubernetes-validations: [{rule: "!self", message: "not supported; the operator's Helm chart has dashboards for all clusters"}], description: Grafana dashboard. Not supported by this version; use those of the operator's Helm chart.}
                networkPolicy:
                  type: object
                  description: The NetworkPolicy of the cluster.
                  default: {enabled: true}
                  properties:
                    enabled: {type: boolean, default: true, description: "If true, only nodes can reach the peer port, and only nodes and the namespaces of the operator and of Prometheus the admin port. With admin.authentication Token, all pods can reach the admin port."}
                config:
                  type: object
                  description: "Settings of the nodes by name, as listed by `dynamo-node --help-all`. Sizes and durations may have units, such as 10Gi or 90s. The operator decides some of them."
                  maxProperties: 100
                  default: {}
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    # A rule sees only declared fields, but can count all. An update may keep as many unknown ones as there were.
                    # tests/manual/settings.py writes the list.
                    - optionalOldSelf: true
                      message: "a setting is unknown; docs/reference/settings.md and `kubectl explain dyn.spec.config` list all"
                      rule: >-
                        [[dyn(self), dyn(oldSelf.orValue(self))].map(c, size(c) - [
                        'admin-port', 'admin-token-file', 'advertise-address', 'allowed-hosts', 'anti-entropy-bytes-per-second', 'anti-entropy-interval-ms',
                        'anti-entropy-rescan-ms', 'audit', 'audit-tables', 'auth-allow-plaintext', 'auth-optional', 'auth-users-file', 'background-bytes-per-second-min',
                        'backup-bytes-per-second', 'backup-credentials-folder', 'backup-log-backlog-bytes', 'backup-s3-ca-file', 'backup-s3-encryption',
                        'backup-s3-endpoint', 'backup-s3-region', 'capacity', 'clock-ahead-max-ms', 'clock-cache-entries', 'closing', 'config', 'create-timeout-ms',
                        'data-dir', 'departure-grace-ms', 'drain-timeout-ms', 'dynamodb-allowed-origins', 'dynamodb-enforce-throughput', 'dynamodb-port',
                        'export-allowed-urls', 'gossip-interval-ms', 'gossip-timeout-ms', 'hedge-after-min-ms', 'hint-bytes-max', 'hint-retry-ms', 'http-port',
                        'insecure', 'listen-address', 'log-level', 'memory-budget-bytes', 'name', 'object-bytes-max', 'pb-port', 'peer-port', 'probe-interval-ms',
                        'probe-timeout-ms', 'reap-age-min-ms', 'reap-bytes-per-second', 'reap-clock-entries-max', 'reap-interval-ms', 'redis-cluster',
                        'redis-cluster-host', 'redis-port', 'replica-timeout-ms', 'request-timeout-max-ms', 'request-timeout-ms', 'requests-in-flight-max', 'secrets',
                        'secure-referer-check', 'seed-retry-max-ms', 'seed-retry-min-ms', 'seeds', 'seeds-dns', 'seeds-kubernetes', 'shards', 'siblings-max',
                        'site-compare-interval-ms', 'site-member-wait-ms', 'site-port', 'site-queue-bytes-max', 'slow-request-ms', 'sst-file-bytes',
                        'stream-retention-ms', 'stream-split-bytes', 'stream-split-records-per-second', 'suspicion-timeout-ms', 'sync-interval-ms', 'tls-admin',
                        'tls-admin-folder', 'tls-client', 'tls-client-folder', 'tls-peer', 'tls-peer-folder', 'tls-reload-interval-ms', 'tls-site-folder',
                        'transfer-bytes-per-second', 'transfer-max-concurrent', 'upgrade-final-after-ms', 'volumes-encrypted', 'zone'
                        ].filter(name, c[?name].hasValue()).size())].all(unknown, unknown[0] <= (oldSelf.hasValue() ? unknown[1] : 0))
                  properties:
                    http-port: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Port of the HTTP API.", x-kubernetes-validations: [{rule: "string(self) == '8098'", message: "must be 8098; for another port, create a Service with targetPort http"}]}
                    pb-port: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Port of the Protocol Buffers API.", x-kubernetes-validations: [{rule: "string(self) == '8087'", message: "must be 8087; for another port, create a Service with targetPort pb"}]}
                    peer-port: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Port for other nodes.", x-kubernetes-validations: [{rule: "string(self) == '8099'", message: "must be 8099, where the nodes reach each other"}]}
                    admin-port: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Port for administration.", x-kubernetes-validations: [{rule: "string(self) == '8091'", message: "must be 8091, which the operator and the probes use"}]}
                    tls-admin: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "TLS of the admin port.", x-kubernetes-validations: [{rule: "string(self) == 'off'", message: "must be off; the operator and the probes use the admin port without TLS"}]}
                    tls-admin-folder: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Certificate of the admin port.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; the operator and the probes use the admin port without TLS"}]}
                    admin-token-file: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Token of administrators.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.admin.authentication"}]}
                    insecure: {type: boolean, description: "Whether ports may be open.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.insecure"}]}
                    auth-optional: {type: boolean, description: "Whether anonymous clients are served.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; the operator closes the cluster unless spec.insecure is set"}]}
                    closing: {type: boolean, description: "Whether the cluster is being closed.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; the operator closes the cluster unless spec.insecure is set"}]}
                    secrets: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Folder of certificates, token and users.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.tls and spec.auth"}]}
                    listen-address: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Address that the ports listen on.", x-kubernetes-validations: [{rule: "self in ['::', '0.0.0.0']", message: "must be :: or, for Kubernetes nodes without IPv6, 0.0.0.0"}]}
                    advertise-address: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Address of the node.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; it is the address of the pod"}]}
                    name: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Name of the node.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; it is the name of the pod"}]}
                    data-dir: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Directory of the data.", x-kubernetes-validations: [{rule: "self == '/var/lib/dynamo'", message: "must be /var/lib/dynamo, where the volume is mounted"}]}
                    seeds-kubernetes: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Service of the other nodes.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; add other nodes with seeds or seeds-dns"}]}
                    zone: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Failure zone.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.racks"}]}
                    capacity: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Share of the data.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.capacity or spec.racks"}]}
                    transfer-max-concurrent: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Limit for moving partitions.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.transfer.maxConcurrent"}]}
                    transfer-bytes-per-second: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Limit for moving partitions.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.transfer.bandwidth"}]}
                    anti-entropy-interval-ms: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "Time between comparisons.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; use spec.antiEntropy.interval"}]}
                    config: {x-kubernetes-int-or-string: true, maxLength: 1000, description: "File with settings.", x-kubernetes-validations: [{rule: "false", message: "cannot be set; write the settings of the file into spec.config"}]}
                    # All other settings. tests/manual/settings.py writes them.
                    log-level: {x-kubernetes-int-or-string: true, pattern: "^(?i:debug|info|warn|warning|error)$|[$][(]", description: See docs/reference/settings.md.}
                    slow-request-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    drain-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    redis-port: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    redis-cluster: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:true|false)$|[$][(]", description: See docs/reference/settings.md.}
                    redis-cluster-host: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    dynamodb-port: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    site-port: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    seeds: {x-kubernetes-preserve-unknown-fields: true, description: See docs/reference/settings.md.}
                    seeds-dns: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    probe-interval-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    probe-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    suspicion-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    clock-ahead-max-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    shards: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    memory-budget-bytes: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    background-bytes-per-second-min: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    sync-interval-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    sst-file-bytes: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    request-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    object-bytes-max: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    siblings-max: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    request-timeout-max-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    replica-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    requests-in-flight-max: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    hint-bytes-max: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    hint-retry-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    anti-entropy-bytes-per-second: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    anti-entropy-rescan-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    departure-grace-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    reap-interval-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    reap-age-min-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    stream-retention-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    stream-split-records-per-second: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    stream-split-bytes: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    export-allowed-urls: {x-kubernetes-preserve-unknown-fields: true, description: See docs/reference/settings.md.}
                    upgrade-final-after-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    dynamodb-enforce-throughput: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:true|false)$|[$][(]", description: See docs/reference/settings.md.}
                    site-queue-bytes-max: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    site-member-wait-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    backup-credentials-folder: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    backup-s3-endpoint: {x-kubernetes-int-or-string: true, pattern: "^$|^(?i:https?)://|[$][(]", description: See docs/reference/settings.md.}
                    backup-s3-region: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    backup-s3-ca-file: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    backup-s3-encryption: {x-kubernetes-int-or-string: true, pattern: "^($|AES256$|aws:kms$|arn:)|[$][(]", description: See docs/reference/settings.md.}
                    backup-log-backlog-bytes: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    backup-bytes-per-second: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    tls-client: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:off|no|false|optional|required)$|[$][(]", description: See docs/reference/settings.md.}
                    tls-client-folder: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    tls-site-folder: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    tls-peer: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:off|no|false|optional|required)$|[$][(]", description: See docs/reference/settings.md.}
                    tls-peer-folder: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    auth-users-file: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    auth-allow-plaintext: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:true|false)$|[$][(]", description: See docs/reference/settings.md.}
                    audit: {x-kubernetes-int-or-string: true, pattern: "^(?i:debug|info|warn|warning|error)$|[$][(]", description: See docs/reference/settings.md.}
                    audit-tables: {x-kubernetes-preserve-unknown-fields: true, description: See docs/reference/settings.md.}
                    secure-referer-check: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:true|false)$|[$][(]", description: See docs/reference/settings.md.}
                    allowed-hosts: {x-kubernetes-preserve-unknown-fields: true, description: See docs/reference/settings.md.}
                    dynamodb-allowed-origins: {x-kubernetes-preserve-unknown-fields: true, pattern: "^$|^[*]$|://|[$][(]", description: See docs/reference/settings.md.}
                    volumes-encrypted: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(?i:true|false)$|[$][(]", description: See docs/reference/settings.md.}
                    tls-reload-interval-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    seed-retry-min-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    seed-retry-max-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    gossip-interval-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    gossip-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    create-timeout-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    clock-cache-entries: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    hedge-after-min-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    reap-clock-entries-max: {x-kubernetes-int-or-string: true, pattern: "^[0-9]|[$][(]", description: See docs/reference/settings.md.}
                    reap-bytes-per-second: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    site-compare-interval-ms: {x-kubernetes-int-or-string: true, description: See docs/reference/settings.md.}
                    # End of the settings.
                pod:
                  type: object
                  description: Pods of the nodes.
                  default: {antiAffinity: Preferred, terminationGracePeriodSeconds: 120}
                  properties:
                    resources:
                      type: object
                      description: Compute resources (requests and limits) of the container.
                      default: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 1Gi}}
                      x-kubernetes-preserve-unknown-fields: true
                      # A rule cannot read a value that may be a fraction or a text. These patterns refuse a size in m, which is a
                      # thousandth of a byte, and a short number without Mi or Gi. The operator checks the amounts.
                      allOf:
                        - properties:
                            limits:
                              properties:
                                memory: {minimum: 1048576, pattern: "([MGTPE]i?|[0-9]{4}(k|Ki)|[0-9]{7}|[0-9]{10}m|[eE][+]?[0-9]+)$"}
                        - properties:
                            limits:
                              properties:
                                ephemeral-storage: {minimum: 1048576, pattern: "([MGTPE]i?|[0-9]{4}(k|Ki)|[0-9]{7}|[0-9]{10}m|[eE][+]?[0-9]+)$"}
                      properties:
                        requests: {type: object, additionalProperties: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?[0-9]+))?$"}, description: Minimum amount of each resource.}
                        limits: {type: object, additionalProperties: {x-kubernetes-preserve-unknown-fields: true, pattern: "^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?[0-9]+))?$"}, description: Maximum amount of each resource.}
                    imagePullSecrets:
                      type: array
                      maxItems: 20
                      description: Secrets with credentials for the image registry.
                      items:
                        type: object
                        description: Reference to a Secret of type kubernetes.io/dockerconfigjson in the cluster's namespace.
                        required: [name]
                        properties:
                          name: {type: string, minLength: 1, maxLength: 253, description: Name of the Secret.}
                    affinity: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Affinity of the pods. Replaces the operator's pod anti-affinity. The zone of a rack is added to every required term of nodeAffinity.}
                    tolerations: {type: array, maxItems: 50, items: {type: object, x-kubernetes-preserve-unknown-fields: true}, description: Tolerations of the pods.}
                    topologySpreadConstraints: {type: array, maxItems: 20, items: {type: object, x-kubernetes-preserve-unknown-fields: true}, description: Topology spread constraints of the pods. Replaces the operator's constraint.}
                    antiAffinity: {type: string, enum: [Preferred, Required], default: Preferred, description: "Whether pods of the cluster may run on the same Kubernetes node. Preferred gives the first pods, one for each copy, a Kubernetes node each as far as there are any, and lets the others share. Required never lets pods share."}
                    terminationGracePeriodSeconds: {type: integer, format: int64, minimum: 1, maximum: 3600, default: 120, description: Number of seconds that a node has to shut down cleanly.}
                podTemplate:
                  type: object
                  description: "Merged over the pods of the nodes. Objects are merged, and so are lists with names: containers, initContainers, env, volumes, volumeMounts. Tolerations, affinities and spread constraints are added to those of the pods, and racks stay in their zones. The container of the node is called node. What the operator decides, such as its arguments and ports, is refused."
                  properties:
                    metadata:
                      type: object
                      description: Labels and annotations of the pods.
                      properties:
                        labels: {type: object, maxProperties: 100, additionalProperties: {type: string}, description: Labels.}
                        annotations: {type: object, maxProperties: 100, additionalProperties: {type: string}, description: Annotations.}
                    spec: {type: object, x-kubernetes-preserve-unknown-fields: true, description: "Fields of a pod's spec, such as priorityClassName, containers (sidecars), initContainers and volumes."}
            status:
              type: object
              description: Most recently observed state of the cluster.
              # Tools that wait for readiness treat a resource without conditions as ready.
              default: {conditions: [{type: Ready, status: Unknown, reason: Pending, message: Waiting for the operator, lastTransitionTime: "1970-01-01T00:00:00Z"}]}
              properties:
                observedGeneration: {type: integer, format: int64, description: The metadata.generation that this status is based on.}
                clusterID: {type: string, description: "Unique ID of the cluster, generated once and stored on every volume."}
                adopted: {type: boolean, description: The ID was adopted from the volumes of an earlier cluster.}
                replicas: {type: integer, format: int32, description: Number of nodes in all StatefulSets.}
                readyReplicas: {type: integer, format: int32, description: Number of nodes that are ready.}
                updatedReplicas: {type: integer, format: int32, description: Number of nodes with the current pod template.}
                availableReplicas: {type: integer, format: int32, description: Number of nodes that are ready.}
                selector: {type: string, description: Label selector of the pods.}
                ring:
                  type: object
                  description: "The ring, as reported by most of its members."
                  properties:
                    epoch: {type: integer, format: int64, description: "Number of the ring's current topology, incremented by every change. 0 until the ring is created."}
                    partitions: {type: integer, format: int32, description: Number of partitions.}
                    underReplicated: {type: integer, format: int32, description: Number of partitions with fewer replicas than the replication factor.}
                    unavailable: {type: integer, format: int32, description: Number of partitions without a quorum.}
                    pendingTransfers: {type: integer, format: int32, description: Number of partitions that are being transferred.}
                    pendingHints: {type: integer, format: int64, description: Number of writes that fallback nodes keep for other nodes (hints).}
                    converged: {type: boolean, description: "All members agree on the ring, and none is joining or leaving."}
                operation:
                  type: object
                  nullable: true
                  description: "The running operation, recorded before its first change."
                  properties:
                    id: {type: string, description: Random ID of the operation. The nodes know the operation by the same ID.}
                    type: {type: string, description: "One of Create, ScaleUp, ScaleDown, Replace, Rollout, AntiEntropy, Hibernate, Wake and GrowVolumes."}
                    step: {type: string, description: Current step of the operation.}
                    rack: {type: string, description: Rack that the operation changes.}
                    node: {type: string, description: Pod that the operation works on.}
                    nodeID: {type: string, description: ID of the node on that pod's volume.}
                    podUID: {type: string, description: UID of that pod.}
                    volumeUID: {type: string, description: UID of that pod's volume claim.}
                    ringEpoch: {type: integer, format: int64, description: Epoch of the ring when the operation began.}
                    startedAt: {type: string, format: date-time, description: Time when the operation began.}
                    message: {type: string, description: Human-readable state of the operation.}
                    cancellable: {type: boolean, description: The operation ends early if the spec is set back.}
                    lostNodeID: {type: string, description: ID of the node whose volume is lost (Replace).}
                    lostVolumeUID: {type: string, description: UID of the lost volume claim (Replace).}
                    machine: {type: string, description: Kubernetes node that was lost with the volume (Replace). Empty if only the volume was lost.}
                    attempts: {type: integer, format: int32, description: Number of repairs of this node that were started (Replace and AntiEntropy).}
                    token: {type: string, description: The requestToken that started the operation (AntiEntropy).}
                    keysRepaired: {type: integer, format: int64, description: Number of keys repaired so far (AntiEntropy).}
                    replicas: {type: integer, format: int32, description: Number of replicas of the StatefulSet that is being recreated (GrowVolumes).}
                    progress: {type: string, description: Progress within the current step.}
                    progressedAt: {type: string, format: date-time, description: Time of the last progress.}
                    also:
                      type: array
                      description: Further pods that take the same steps at the same time.
                      items:
                        type: object
                        description: One pod.
                        properties:
                          rack: {type: string, description: Its rack.}
                          node: {type: string, description: Its name.}
                          nodeID: {type: string, description: ID of the node on its volume.}
                          podUID: {type: string, description: Its UID.}
                          volumeUID: {type: string, description: UID of its volume claim.}
                progress:
                  type: object
                  nullable: true
                  description: "What a cluster without an operation waits for. If it lasts for update.progressDeadline, the cluster is reported as Degraded."
                  properties:
                    text: {type: string, description: The text changes with every progress.}
                    since: {type: string, format: date-time, description: Time of the last progress.}
                antiEntropy:
                  type: object
                  description: "The last completed comparison of all nodes, on request or by schedule, and the last one of a rebuilt node."
                  properties:
                    lastCompleted: {type: string, format: date-time, description: Time when the comparison completed.}
                    keysRepaired: {type: integer, format: int64, description: Number of keys that were repaired.}
                    token: {type: string, description: The requestToken that started the comparison.}
                    lastReplacement:
                      type: object
                      description: Comparison of the node that was rebuilt last.
                      properties:
                        completed: {type: string, format: date-time, description: Time when the comparison completed.}
                        node: {type: string, description: Name of the pod.}
                        nodeID: {type: string, description: ID of the node.}
                        keysRepaired: {type: integer, format: int64, description: Number of keys that were repaired.}
                        comparisonsFailed: {type: integer, format: int64, description: Number of comparisons that failed and are left to later runs.}
                    nextScheduled: {type: string, format: date-time, nullable: true, description: Time of the next scheduled comparison.}
                hibernation:
                  type: object
                  nullable: true
                  description: "Size of a hibernated cluster before hibernation, which it is restored to."
                  properties:
                    since: {type: string, format: date-time, description: Time when hibernation began.}
                    racks:
                      type: array
                      description: Sizes of the racks.
                      items:
                        type: object
                        description: Size of one rack.
                        properties:
                          name: {type: string, description: Name of the rack.}
                          replicas: {type: integer, format: int32, description: Number of nodes before hibernation.}
                restore:
                  type: object
                  description: The backup that the cluster began with.
                  properties:
                    state: {type: string, description: "Pending, Complete, Partial or Failed."}
                    url: {type: string, description: "Where the backup is. Empty while a new cluster looks for the log of a lost one."}
                    backup: {type: string, description: ID of the backup. Empty if it was the latest.}
                    time: {type: string, description: "Time of the tables, as it was asked for."}
                    endedAt: {type: string, format: date-time, description: Time when the restore ended. A DynamoRestore that was created earlier does not run.}
                predecessor:
                  type: object
                  description: The cluster whose log this one has found at its creation.
                  properties:
                    state: {type: string, description: "Silent while the log stands still, Running once that cluster was seen to run, Lost once this cluster replaces it."}
                    url: {type: string, description: Where the log is.}
                    clusterID: {type: string, description: ID of that cluster.}
                    rounds: {type: integer, format: int64, description: Number of rounds that the log had when it was found.}
                    silentSince: {type: string, format: date-time, description: Since when the log is known to stand still.}
                log:
                  type: object
                  description: The log of tables.
                  properties:
                    url: {type: string, description: Where the nodes write the log. Empty if they write none.}
                    window:
                      type: array
                      maxItems: 32
                      description: "The times that can be restored, oldest first. Between two intervals is a hole. The ends are up to five minutes old."
                      items:
                        type: object
                        description: One interval.
                        properties:
                          earliest: {type: string, description: Its first time.}
                          latest: {type: string, description: Its last time.}
                    lastHole: {type: string, description: Beginning of the latest hole.}
                    managedUrls: {type: array, items: {type: string}, description: "The urls from spec.backup.log where the log may be. The operator stops no other log."}
                sites:
                  type: object
                  description: Replication to the other sites.
                  properties:
                    lag: {type: string, description: "The highest lag toward any site, rounded up to at least a second."}
                    seeded: {type: boolean, description: The cluster has received the data of the other sites once.}
                suspicion:
                  type: object
                  nullable: true
                  description: A volume that appears to be lost. The operator acts on it only when it is observed again later.
                  properties:
                    node: {type: string, description: Name of the pod.}
                    nodeID: {type: string, description: ID of the node that was on the volume.}
                    volumeUID: {type: string, description: UID of the volume claim that appears to be lost.}
                    newNodeID: {type: string, description: "ID of the new, empty node of that pod."}
                    newVolumeUID: {type: string, description: UID of the new node's volume claim.}
                    machine: {type: string, description: "Kubernetes node that is unavailable, with the volume on it."}
                    since: {type: string, format: date-time, description: Time of the first observation.}
                racks:
                  type: array
                  description: State of the StatefulSets.
                  items:
                    type: object
                    description: State of one StatefulSet.
                    properties:
                      name: {type: string, description: Name of the rack.}
                      statefulSet: {type: string, description: Name of the StatefulSet.}
                      replicas: {type: integer, format: int32, description: Number of nodes.}
                      readyReplicas: {type: integer, format: int32, description: Number of nodes that are ready.}
                      updatedReplicas: {type: integer, format: int32, description: Number of nodes with the current pod template.}
                      template: {type: string, description: Hash of the pod template that is assumed for pods without a hash annotation.}
                nodes:
                  type: array
                  description: State of the nodes.
                  items:
                    type: object
                    description: State of one node.
                    properties:
                      name: {type: string, description: Name of the pod.}
                      nodeID: {type: string, description: "ID of the member that this pod runs, stored on its volume. Empty if unknown."}
                      rack: {type: string, description: Name of the rack.}
                      zone: {type: string, description: Zone of the node in the ring.}
                      state: {type: string, description: "One of Empty, Joining, Normal, Leaving, Left, Lost (the pod runs a new, empty node), Asleep (hibernated) and Unknown."}
                      podUID: {type: string, description: UID of the pod.}
                      volumeUID: {type: string, description: UID of the volume claim that the node was last observed on.}
                      machineID: {type: string, description: The /etc/machine-id of the Kubernetes node that the pod was last observed on.}
                      machine: {type: string, description: The name of that Kubernetes node.}
                      volumeSize: {type: string, description: Capacity of the volume.}
                      vnodes: {type: integer, format: int32, description: Number of partitions that the node owns.}
                      capacity: {type: integer, format: int64, description: The last capacity of the spec that the node has had in the ring.}
                      ready: {type: boolean, description: The node is ready.}
                security:
                  type: object
                  description: How far the cluster is closed. The condition Secure says what the next step waits for.
                  properties:
                    defaults: {type: boolean, description: The defaults apply to what the spec does not name.}
                    logins: {type: string, description: "Whether clients log in, which is off, optional or required."}
                    clientTLS: {type: string, description: "Whether clients use TLS, which is off, optional or required."}
                    token: {type: boolean, description: Administrators need the token.}
                tls:
                  type: object
                  description: "TLS mode of the nodes, and expiration of the certificates that the operator manages."
                  properties:
                    peers: {type: string, description: "TLS mode of connections between nodes, which is off, optional or required."}
                    authorityEnds: {type: string, format: date-time, nullable: true, description: Expiration of the certificate authority. It is replaced long before.}
                    certificatesEnd: {type: string, format: date-time, nullable: true, description: Expiration of the first certificate to expire. It is renewed long before.}
                endpoint:
                  type: object
                  description: Address that clients connect to.
                  properties:
                    host: {type: string, description: DNS name of the Service.}
                    port: {type: integer, format: int32, description: HTTP port of the Service.}
                binding:
                  type: object
                  description: The Secret of the Service Binding specification.
                  properties:
                    name: {type: string, description: Name of the Secret.}
                conditions:
                  type: array
                  description: "Ready, Available, Progressing, Degraded, Stalled, RingConverged, VolumesReady, ClusterIDMatched, Paused, Hibernated, Monitored, CertificatesReady, Secure, Spread, LogCurrent and UpdatePending."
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
